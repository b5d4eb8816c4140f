// The default partitioners of common client libraries. The log does not record which library wrote a record, but the
// partition chosen for the record's key reveals the partitioner.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "base/bytes.h"

namespace moldau::doctor {

struct Partitioner {
  std::string_view clients;  // the client libraries that use this partitioner by default
  int32_t (*partition_of)(ByteView key, int32_t partition_count);
};

extern const std::array<Partitioner, 4> partitioners;

}  // namespace moldau::doctor
