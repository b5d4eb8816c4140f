// Test support: metadata directories written by Apache Kafka (tests/data/vectors/metadata), and directory ids.
#pragma once

#include <string>

#include "base/uuid.h"
#include "quorum/raft/snapshot_file.h"

namespace moldau::raft {

std::string read_test_vector(const std::string& name);
Snapshot snapshot_of(const std::string& name);

inline constexpr auto bootstrap_snapshot_name = "00000000000000000000-0000000000.checkpoint";
inline constexpr auto first_segment = "00000000000000000000.log";

inline Uuid id(std::string_view text) { return Uuid::parse(text).value(); }
inline constexpr auto directory_id_1 = "AAAAAAAAAAEAAAAAAAAAAQ";
inline constexpr auto directory_id_2 = "AAAAAAAAAAIAAAAAAAAAAg";

}  // namespace moldau::raft
