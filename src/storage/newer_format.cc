#include "storage/newer_format.h"

namespace moldau::storage {

std::string describe_newer_magic(int8_t magic) {
  return fmt::format(
      "magic {} (this release supports 0 to {}; unless the batch is corrupt, a newer Apache Kafka wrote it)", magic,
      max_supported_magic);
}

std::string describe_newer_batch(std::string_view file, const NewerBatch& batch) {
  return fmt::format("{} contains a complete batch at position {} with offset {} and {}", file, batch.position,
                     batch.offset, describe_newer_magic(batch.magic));
}

Error newer_format_error(std::string_view file, const NewerBatch& batch) {
  return {protocol::ErrorCode::kafka_storage_error,
          fmt::format("{}. Nothing was truncated, and the partition is not served. Start the release that wrote it on "
                      "this directory; or delete the topic; or stop this node, copy the readable records with `moldau "
                      "log salvage`, and replace the partition directory with the copy",
                      describe_newer_batch(file, batch))};
}

}  // namespace moldau::storage
