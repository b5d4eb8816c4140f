#include <fmt/format.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <filesystem>
#include <map>
#include <memory>
#include <set>

#include "cli/commands.h"
#include "cli/context.h"
#include "cli/log/check.h"
#include "cli/log/files.h"
#include "cli/progress.h"
#include "cli/units.h"
#include "storage/checkpoints.h"
#include "storage/journal/journal_format.h"
#include "storage/producers/producer_snapshot.h"
#include "storage/segment/index_verifier.h"
#include "storage/segment/offset_index.h"
#include "storage/segment/time_index.h"

namespace moldau::cli {

namespace {

struct VerifyStats {
  int64_t files = 0;
  int64_t segments = 0;
  int64_t batches = 0;
  int64_t records = 0;
  uint64_t bytes = 0;
  std::vector<Corruption> corruptions;
};

// Returns the contents of the segment's index file of the given kind. The result is empty if that index is not in
// `files` or cannot be read.
Bytes read_index_file(const std::vector<LogFile>& files, const LogFile& segment, LogFile::Kind kind,
                      size_t entry_bytes) {
  for (const LogFile& file : files) {
    if (file.kind != kind || file.base_offset != segment.base_offset) continue;
    const auto mapped = MappedFile::open(file.path);
    return mapped ? to_bytes(storage::without_preallocation(mapped->bytes(), entry_bytes)) : Bytes();
  }
  return {};
}

// Checks a segment with its offset index and time index. Returns the segment's end offset.
int64_t check_segment_and_indexes(const std::vector<LogFile>& files, const LogFile& file, ByteView bytes,
                                  int64_t previous_end_offset, VerifyStats& stats) {
  const bool is_snapshot = file.path.ends_with(".checkpoint");  // metadata snapshots have no indexes
  storage::IndexVerifier indexes(
      Offset(file.base_offset),
      read_index_file(files, file, LogFile::Kind::offset_index, storage::OffsetIndex::entry_size),
      read_index_file(files, file, LogFile::Kind::time_index, storage::TimeIndex::entry_size));
  const SegmentCheckResult checked =
      check_segment(file.path, bytes, is_snapshot ? -1 : file.base_offset, is_snapshot ? -1 : previous_end_offset,
                    is_snapshot ? nullptr : &indexes, stats.corruptions);
  ++stats.segments;
  stats.batches += checked.batches;
  stats.records += checked.records;
  if (is_snapshot) return previous_end_offset;
  const Offset end(std::max(checked.end_offset, file.base_offset));
  std::vector<storage::CorruptRange> unreadable_ranges;
  if (checked.valid_bytes < bytes.size())
    unreadable_ranges.push_back(
        {static_cast<uint32_t>(checked.valid_bytes), static_cast<uint32_t>(bytes.size()), end, Offset(INT64_MAX), {}});
  indexes.finish(unreadable_ranges, end, Offset(INT64_MAX));
  const auto add_index_error = [&](const char* extension, const std::string& error) {
    if (error.empty()) return;
    stats.corruptions.push_back({std::filesystem::path(file.path).replace_extension(extension).string(), 0, error});
  };
  add_index_error(".index", indexes.offset_index_error());
  add_index_error(".timeindex", indexes.time_index_error());
  return checked.end_offset >= 0 ? checked.end_offset : previous_end_offset;
}

// Checks a transaction index, producer snapshot or checkpoint file using the decoders in storage/. Returns the error,
// or an empty string if there is none.
std::string verify_other_file(const LogFile& file, ByteView bytes) {
  if (file.kind == LogFile::Kind::transaction_index)
    return storage::transaction_index_error(bytes, Offset(file.base_offset), Offset(INT64_MAX));
  if (file.kind == LogFile::Kind::producer_snapshot) {
    const auto producers = storage::decode_snapshot(bytes);
    return producers ? "" : producers.error();
  }
  if (file.path.ends_with(storage::leader_epoch_file)) {
    const auto epochs = storage::decode_leader_epochs(bytes);
    return epochs ? "" : epochs.error();
  }
  if (file.kind != LogFile::Kind::text || !file.path.ends_with("-checkpoint")) return "";
  const auto offsets = storage::decode_partition_offsets(bytes);
  return offsets ? "" : offsets.error();
}

// Checks the files of one directory. `files` must be ordered by base offset, each segment before its indexes.
void verify_directory(const std::vector<LogFile>& files, VerifyStats& stats, Progress& progress) {
  int64_t segment_base_offset = -1;
  int64_t previous_end_offset = -1;
  for (const LogFile& file : files) {
    const auto mapped = MappedFile::open(file.path);
    if (!mapped) {
      stats.corruptions.push_back({file.path, 0, mapped.error()});
      continue;
    }
    const ByteView bytes = mapped->bytes();
    if (file.kind == LogFile::Kind::segment) {
      previous_end_offset = check_segment_and_indexes(files, file, bytes, previous_end_offset, stats);
      segment_base_offset = file.base_offset;
    } else if (file.kind == LogFile::Kind::offset_index && segment_base_offset != file.base_offset) {
      stats.corruptions.push_back({file.path, 0, "the index has no segment (.log file)"});
    } else if (const std::string error = verify_other_file(file, bytes); !error.empty()) {
      stats.corruptions.push_back({file.path, 0, error});
    }
    ++stats.files;
    stats.bytes += bytes.size();
    if (progress.is_due())
      progress.show(fmt::format("{} files, {}: {}", format_count(stats.files), format_size(stats.bytes), file.path));
  }
}

// If `files` consists of a single index, adds the matching segment, because an index can only be verified against its
// segment.
std::vector<LogFile> with_segment(std::vector<LogFile> files) {
  if (files.size() != 1 || (files[0].kind != LogFile::Kind::offset_index && files[0].kind != LogFile::Kind::time_index))
    return files;
  const std::filesystem::path segment = std::filesystem::path(files[0].path).replace_extension(".log");
  if (auto file = log_file_of(segment.string()); file && std::filesystem::exists(segment))
    files.insert(files.begin(), *file);
  return files;
}

ExitCode verify(const Context& context, const std::vector<std::string>& paths) {
  VerifyStats stats;
  std::set<std::string> with_journal;
  Progress progress(!context.is_json);
  for (const std::string& path : paths) {
    auto found = find_log_files(path);
    if (!found) {
      print_error(context, found.error(), "Specify a segment, an index, a partition directory or a log directory");
      return ExitCode::usage;
    }
    if (found->empty()) {
      print_error(context, fmt::format("{} contains no log files", path),
                  "Specify a directory from log.dirs, or a partition directory inside one");
      return ExitCode::usage;
    }
    std::map<std::string, std::vector<LogFile>> directories;
    for (LogFile& file : with_segment(std::move(*found)))
      directories[std::filesystem::path(file.path).parent_path().string()].push_back(std::move(file));
    for (const auto& [directory, files] : directories) {
      verify_directory(files, stats, progress);
      const auto log_dir = std::filesystem::absolute(directory).lexically_normal().parent_path();
      std::error_code error;
      const auto size_bytes = std::filesystem::file_size(log_dir / storage::journal_file, error);
      if (!error && size_bytes != storage::journal_format::block_bytes) with_journal.insert(log_dir.string());
    }
  }
  progress.clear();
  for (const std::string& log_dir : with_journal)
    fmt::print(stderr,
               "Note: the latest records may be only in the journal. Unless the node is running, first run: moldau log "
               "replay {}\n",
               log_dir);
  if (context.is_json) {
    boost::json::array corruptions;
    for (const Corruption& entry : stats.corruptions)
      corruptions.push_back(
          boost::json::object{{"file", entry.path}, {"position", entry.position}, {"what", entry.reason}});
    print_json(boost::json::object{{"files", stats.files},
                                   {"segments", stats.segments},
                                   {"batches", stats.batches},
                                   {"records", stats.records},
                                   {"bytes", stats.bytes},
                                   {"damage", std::move(corruptions)}});
  } else {
    for (const Corruption& entry : stats.corruptions)
      print(fmt::format("{}:{}: {}\n", entry.path, entry.position, entry.reason));
    print(fmt::format("Checked {} files ({}): {} segments, {} batches, {} records. ", format_count(stats.files),
                      format_size(stats.bytes), format_count(stats.segments), format_count(stats.batches),
                      format_count(stats.records)));
    print(stats.corruptions.empty()
              ? std::string("No corruption found.\n")
              : fmt::format("Found {} error{}.\n", stats.corruptions.size(), stats.corruptions.size() == 1 ? "" : "s"));
  }
  return stats.corruptions.empty() ? ExitCode::ok : ExitCode::corrupt;
}

}  // namespace

void add_log_verify(Command log, Context& context) {
  auto paths = std::make_shared<std::vector<std::string>>();
  Command command = log.add_command(
      "verify", "Verify files, partitions or entire log directories; exit code 4 if corruption is found");
  command.add_option("path", *paths, "Files, partition directories or log directories").required();
  command.set_handler([paths, &context] { return verify(context, *paths); });
}

}  // namespace moldau::cli
