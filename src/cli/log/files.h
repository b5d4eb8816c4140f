// Finds the files of Kafka's log directories and opens them read-only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace moldau::cli {

struct LogFile {
  enum class Kind : uint8_t {
    segment,            // record batches: .log files and metadata snapshots (.checkpoint)
    offset_index,       // .index
    time_index,         // .timeindex
    transaction_index,  // .txnindex
    producer_snapshot,  // .snapshot
    text,               // checkpoints, meta.properties, partition.metadata, quorum-state ...
  };
  Kind kind = Kind::text;
  std::string path;
  std::string topic;  // parsed from the directory name; empty outside a partition directory
  int32_t partition = -1;
  int64_t base_offset = -1;  // parsed from the file name
};

// Classifies a file by its path alone, without opening it. Returns nullopt if the name does not match any Kafka log
// file.
[[nodiscard]] std::optional<LogFile> log_file_of(const std::string& path);

// Returns the file at `path`, or every known file below the directory `path`, ordered by partition, then by base
// offset, so that a segment's indexes follow it. The error is a message for the user.
[[nodiscard]] result<std::vector<LogFile>, std::string> find_log_files(const std::string& path);

// Maps a file into memory. If another process truncates the file, reading past its new end kills this process (SIGBUS).
class MappedFile {
 public:
  [[nodiscard]] static result<MappedFile, std::string> open(const std::string& path);
  ~MappedFile();
  MappedFile(MappedFile&& other) noexcept;
  MappedFile& operator=(MappedFile&&) = delete;
  [[nodiscard]] ByteView bytes() const { return bytes_; }

 private:
  explicit MappedFile(ByteView bytes) : bytes_(bytes) {}
  ByteView bytes_;
};

}  // namespace moldau::cli
