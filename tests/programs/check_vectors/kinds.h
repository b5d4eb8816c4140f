// Lists the kinds of golden vectors. To add one, write a CheckFile function in its own source file, and add a line to
// kinds.cc.
#pragma once

#include <filesystem>
#include <span>
#include <string_view>

#include "check_vectors/report.h"

namespace moldau::vectors {

// Checks one file. `file` is its path relative to the vector directory, used in the report.
using CheckFile = void (*)(const std::filesystem::path& path, std::string_view file, Report& report);

struct Kind {
  std::string_view file;  // relative path; a trailing / matches all files in the directory
  CheckFile check;
};

// The first kind whose `file` matches applies.
[[nodiscard]] std::span<const Kind> kinds();

void check_messages(const std::filesystem::path& path, std::string_view file, Report& report);
void check_batches(const std::filesystem::path& path, std::string_view file, Report& report);
void check_logs(const std::filesystem::path& path, std::string_view file, Report& report);
void check_framing(const std::filesystem::path& path, std::string_view file, Report& report);
void check_murmur2(const std::filesystem::path& path, std::string_view file, Report& report);
void check_checksums(const std::filesystem::path& path, std::string_view file, Report& report);
void check_uuids(const std::filesystem::path& path, std::string_view file, Report& report);
void check_varints(const std::filesystem::path& path, std::string_view file, Report& report);
void check_topic_names(const std::filesystem::path& path, std::string_view file, Report& report);
void check_coordinator_partitions(const std::filesystem::path& path, std::string_view file, Report& report);
void check_share_partitions(const std::filesystem::path& path, std::string_view file, Report& report);
void check_range_assignor(const std::filesystem::path& path, std::string_view file, Report& report);
void check_uniform_assignor(const std::filesystem::path& path, std::string_view file, Report& report);
void check_share_assignor(const std::filesystem::path& path, std::string_view file, Report& report);
void check_topic_hashes(const std::filesystem::path& path, std::string_view file, Report& report);
void check_scram(const std::filesystem::path& path, std::string_view file, Report& report);
void check_errors(const std::filesystem::path& path, std::string_view file, Report& report);
void check_api_keys(const std::filesystem::path& path, std::string_view file, Report& report);
void check_api_versions(const std::filesystem::path& path, std::string_view file, Report& report);
void check_config_keys(const std::filesystem::path& path, std::string_view file, Report& report);

}  // namespace moldau::vectors
