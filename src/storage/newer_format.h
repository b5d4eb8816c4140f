// Handles complete batches in an unknown format (magic 3 to 9), as a newer Apache Kafka release might write. They must
// not be mistaken for a torn tail, because truncating there would lose valid records.
#pragma once

#include <string>
#include <string_view>

#include "base/ids.h"
#include "storage/error.h"

namespace moldau::storage {

inline constexpr int8_t max_supported_magic = 2;
// Kafka adds a message format about once a decade, so a magic above this value is treated as garbage left by a power
// loss.
inline constexpr int8_t max_plausible_magic = 9;

struct NewerBatch {
  uint64_t position = 0;
  Offset offset;  // read from the batch's first eight bytes, as in all formats so far
  int8_t magic = 0;
};

// Returns a fragment for error messages: "magic 3 (...)".
[[nodiscard]] std::string describe_newer_magic(int8_t magic);
[[nodiscard]] std::string describe_newer_batch(std::string_view file, const NewerBatch& batch);
// Returns an error that explains why the log in `file` cannot be opened and what to do about it.
[[nodiscard]] Error newer_format_error(std::string_view file, const NewerBatch& batch);

}  // namespace moldau::storage
