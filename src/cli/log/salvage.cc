// `moldau log salvage`, `repair-index` and `replay`: offline recovery. Salvaging copies the valid batches of a corrupt
// partition to a new directory and skips the corrupt ones.
#include "storage/salvage/salvage.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <filesystem>
#include <memory>

#include "base/log.h"
#include "cli/commands.h"
#include "cli/context.h"
#include "cli/progress.h"
#include "cli/units.h"
#include "quorum/raft/format.h"
#include "runtime/real/environment.h"
#include "storage/journal/journal_format.h"
#include "storage/journal/journal_replay.h"

namespace moldau::cli {

using runtime::task;
using storage::QuarantinedRange;

namespace {

constexpr std::string_view partition_advice = "Specify a partition directory, such as moldau-data/TOPIC-0";
constexpr std::string_view log_dir_advice = "Specify an entry of log.dirs, such as moldau-data";

std::string offsets_text(const QuarantinedRange& range) {
  if (range.end_offset == Offset(INT64_MAX)) return fmt::format("offsets from {} onward", range.first_offset);
  if (range.end_offset - range.first_offset <= 1) return fmt::format("offset {}", range.first_offset);
  return fmt::format("offsets {} to {}", range.first_offset, range.end_offset - 1);
}

void print_corrupt_ranges(const std::vector<QuarantinedRange>& ranges) {
  for (const QuarantinedRange& range : ranges)
    print(fmt::format("{}:{}: cannot read {} in {} bytes: {}\n", range.file, range.position, offsets_text(range),
                      range.size_bytes, range.reason));
}

boost::json::array corrupt_ranges_json(const std::vector<QuarantinedRange>& ranges) {
  boost::json::array entries;
  for (const QuarantinedRange& range : ranges) {
    boost::json::object entry{{"file", range.file},
                              {"position", range.position},
                              {"bytes", range.size_bytes},
                              {"first_offset", range.first_offset.value()},
                              {"what", range.reason}};
    if (range.end_offset == Offset(INT64_MAX))
      entry["last_offset"] = nullptr;
    else
      entry["last_offset"] = range.end_offset.value() - 1;
    entries.push_back(std::move(entry));
  }
  return entries;
}

const char* run_outcome_name(storage::RunOutcome outcome) {
  if (outcome == storage::RunOutcome::open) return "open";
  return outcome == storage::RunOutcome::committed ? "committed" : "aborted";
}

void print_affected_transactions(const std::vector<storage::TransactionRun>& runs) {
  for (const storage::TransactionRun& run : runs)
    print(fmt::format("Transaction of producer {} at offsets {} to {}: {} {}\n", run.producer_id, run.first_offset,
                      run.last_offset,
                      run.is_certain ? "its marker is lost; it remains" : "outcome unknown; treated as",
                      run_outcome_name(run.outcome)));
  if (!std::ranges::all_of(runs, &storage::TransactionRun::is_certain))
    print(
        "Where the outcome is unknown, compare the records with the producing application's own data. If a transaction "
        "stays open, run: moldau transaction find-hanging\n");
}

boost::json::array affected_transactions_json(const std::vector<storage::TransactionRun>& runs) {
  boost::json::array entries;
  for (const storage::TransactionRun& run : runs)
    entries.push_back(boost::json::object{{"producer_id", run.producer_id.value()},
                                          {"first_offset", run.first_offset.value()},
                                          {"last_offset", run.last_offset.value()},
                                          {"outcome", run.is_certain ? run_outcome_name(run.outcome) : "unknown"},
                                          {"treated_as", run_outcome_name(run.outcome)}});
  return entries;
}

ExitCode fail_with_storage_error(const Context& context, const storage::Error& error) {
  if (error.code == protocol::ErrorCode::policy_violation) {
    print_error(context, error.message, "First run moldau log replay on that directory");
    return ExitCode::failed;
  }
  if (error.is_disk_full()) {
    print_error(context, error.message, "Free up space on that disk, and run the command again");
    return ExitCode::failed;
  }
  const bool is_usage_error = error.code == protocol::ErrorCode::invalid_request;
  print_error(context, error.message,
              is_usage_error
                  ? "Specify a partition directory, such as TOPIC-0, and a --to path that does not exist yet"
                  : "Stop the node that uses the directory, and check that you have read and write permission");
  return is_usage_error ? ExitCode::usage : ExitCode::failed;
}

storage::SalvageProgress progress_reporter(Progress& progress) {
  return [&progress](const std::string& file, uint64_t bytes) {
    if (progress.is_due()) progress.show(fmt::format("{}: {}", format_size(bytes), file));
  };
}

task<void> salvage(runtime::Environment& environment, const Context& context, std::string from, std::string to,
                   ExitCode& code) {
  const auto lock = co_await storage::lock_parent_log_dir(environment.files(), from);
  if (!lock) {
    code = fail_with_storage_error(context, lock.error());
    co_return;
  }
  Progress progress(!context.is_json);
  const auto salvaged =
      co_await storage::salvage_partition(environment, std::move(from), to, progress_reporter(progress));
  progress.clear();
  if (!salvaged) {
    code = fail_with_storage_error(context, salvaged.error());
    co_return;
  }
  code = salvaged->skipped_ranges.empty() && salvaged->transactions.empty() ? ExitCode::ok : ExitCode::corrupt;
  if (context.is_json) {
    print_json(boost::json::object{{"to", to},
                                   {"segments", salvaged->segments},
                                   {"bytes", salvaged->bytes_copied},
                                   {"first_offset", salvaged->first_offset.value()},
                                   {"end_offset", salvaged->end_offset.value()},
                                   {"left_out", corrupt_ranges_json(salvaged->skipped_ranges)},
                                   {"transactions", affected_transactions_json(salvaged->transactions)}});
    co_return;
  }
  print_corrupt_ranges(salvaged->skipped_ranges);
  print_affected_transactions(salvaged->transactions);
  print(fmt::format("Copied {} segments ({}) to {}; the log end offset is {}. {}\n", salvaged->segments,
                    format_size(salvaged->bytes_copied), to, salvaged->end_offset,
                    salvaged->skipped_ranges.empty()
                        ? (salvaged->transactions.empty() ? "No corruption found." : "Part of the log is missing.")
                        : fmt::format("Skipped {} corrupt range(s), listed above.", salvaged->skipped_ranges.size())));
}

task<void> repair(runtime::Environment& environment, const Context& context, std::string directory, ExitCode& code) {
  const auto lock = co_await storage::lock_parent_log_dir(environment.files(), directory);
  if (!lock) {
    code = fail_with_storage_error(context, lock.error());
    co_return;
  }
  Progress progress(!context.is_json);
  const auto repaired =
      co_await storage::repair_indexes(environment, std::move(directory), progress_reporter(progress));
  progress.clear();
  if (!repaired) {
    code = fail_with_storage_error(context, repaired.error());
    co_return;
  }
  code = repaired->repaired.empty() && repaired->corrupt_ranges.empty() && repaired->transactions.empty()
             ? ExitCode::ok
             : ExitCode::corrupt;
  if (context.is_json) {
    boost::json::array files;
    for (const storage::RepairedIndex& entry : repaired->repaired)
      files.push_back(boost::json::object{{"file", entry.file}, {"what", entry.error}});
    print_json(boost::json::object{{"segments", repaired->segments},
                                   {"repaired", std::move(files)},
                                   {"damage", corrupt_ranges_json(repaired->corrupt_ranges)},
                                   {"transactions", affected_transactions_json(repaired->transactions)}});
    co_return;
  }
  for (const storage::RepairedIndex& entry : repaired->repaired)
    print(fmt::format("{}: rebuilt: {}\n", entry.file, entry.error));
  print_corrupt_ranges(repaired->corrupt_ranges);
  print_affected_transactions(repaired->transactions);
  print(fmt::format("Checked the indexes of {} segments. {}\n", repaired->segments,
                    repaired->repaired.empty() ? std::string("All were correct.")
                                               : fmt::format("Rebuilt {}.", repaired->repaired.size())));
}

task<void> replay(runtime::Environment& environment, const Context& context, std::string log_dir, ExitCode& code) {
  if (!co_await environment.files().status(fmt::format("{}/{}", log_dir, raft::meta_properties_file_name))) {
    print_error(context, fmt::format("{} is not a log directory", log_dir), std::string(log_dir_advice));
    code = ExitCode::usage;
    co_return;
  }
  const auto lock = co_await storage::lock_log_dir(environment.files(), log_dir);
  if (!lock) {
    code = fail_with_storage_error(context, lock.error());
    co_return;
  }
  const auto replayed = co_await storage::replay_journal(environment.files(), log_dir);
  if (!replayed) {
    code = fail_with_storage_error(context, replayed.error());
    co_return;
  }
  const std::string damaged_file = fmt::format("{}/{}.damaged", log_dir, storage::journal_file);
  std::string damage = replayed->damage;
  if (!replayed->is_complete && damage.empty()) {
    if (co_await environment.files().status(damaged_file)) damage = "an earlier replay was not complete";
  }
  code = damage.empty() ? ExitCode::ok : ExitCode::corrupt;
  if (context.is_json) {
    print_json(boost::json::object{{"bytes", replayed->bytes},
                                   {"logs", replayed->end_offsets.size()},
                                   {"skipped_logs", replayed->skipped_logs},
                                   {"damage", damage}});
    co_return;
  }
  if (replayed->end_offsets.empty() && replayed->skipped_logs == 0)
    print(fmt::format("{} has nothing to replay.\n", log_dir));
  else
    print(fmt::format("Replayed {} to {} logs, and skipped {} that were closed or changed since.\n",
                      format_size(replayed->bytes), replayed->end_offsets.size(), replayed->skipped_logs));
  if (!damage.empty())
    print(
        fmt::format("Acknowledged records may be missing: {}. Moldau will look for them on the other replicas; start "
                    "Apache Kafka here only after those. The journal is kept as {}.\n",
                    damage, damaged_file));
}

// The storage layer looks for the lock file in the parent directory, so it needs an absolute path.
std::string absolute_path(const std::string& path) {
  return std::filesystem::absolute(path).lexically_normal().string();
}

// Checks that the directory exists, then runs `work`, a task that stores its exit code in its second
// argument.
template <class Work>
ExitCode run_offline(const Context& context, const std::string& directory, std::string_view advice, Work work) {
  if (std::error_code ignored; !std::filesystem::is_directory(directory, ignored)) {
    print_error(context, fmt::format("{} is not a directory", directory), std::string(advice));
    return ExitCode::usage;
  }
  set_log_level(LogLevel::off);  // avoids duplicates: the command prints storage errors itself
  ExitCode code = ExitCode::failed;
  const auto environment = runtime::make_real_environment({.is_private = raft::may_hold_secrets});
  environment->run([&] { return work(*environment, code); });
  return code;
}

}  // namespace

void add_log_replay(Command log, Context& context) {
  auto directory = std::make_shared<std::string>();
  Command command = log.add_command(
      "replay", "Write the journal that a crash has left to the segments; exit code 4 if records may be missing");
  command.add_option("directory", *directory, "A log directory").required();
  command.set_handler([directory, &context] {
    return run_offline(context, *directory, log_dir_advice, [&](runtime::Environment& environment, ExitCode& code) {
      return replay(environment, context, absolute_path(*directory), code);
    });
  });
}

void add_log_salvage(Command log, Context& context) {
  struct LogSalvageOptions {
    std::string from, to;
  };
  auto options = std::make_shared<LogSalvageOptions>();
  Command command = log.add_command(
      "salvage",
      "Copy the valid batches of a corrupt partition to a new directory; exit code 4 if any batch was corrupt");
  command.add_option("partition", options->from, "The source partition directory, which is not modified").required();
  command.add_option("--to DIRECTORY", options->to, "The directory to create").required();
  command.set_handler([options, &context] {
    return run_offline(
        context, options->from, partition_advice, [&](runtime::Environment& environment, ExitCode& code) {
          return salvage(environment, context, absolute_path(options->from), absolute_path(options->to), code);
        });
  });
}

void add_log_repair_index(Command log, Context& context) {
  auto directory = std::make_shared<std::string>();
  Command command = log.add_command(
      "repair-index",
      "Rebuild a partition's indexes that do not match its segments; exit code 4 if any problem was found");
  command.add_option("partition", *directory, "The partition's directory").required();
  command.set_handler([directory, &context] {
    return run_offline(context, *directory, partition_advice, [&](runtime::Environment& environment, ExitCode& code) {
      return repair(environment, context, absolute_path(*directory), code);
    });
  });
}

}  // namespace moldau::cli
