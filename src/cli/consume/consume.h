// Options and output that `moldau consume` uses both with and without a consumer group.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/consume/selection.h"
#include "cli/context.h"
#include "cli/progress.h"
#include "cli/session.h"
#include "client/fetcher.h"
#include "tooling/decoded_records.h"
#include "tooling/record_filter.h"
#include "tooling/record_format.h"

namespace moldau::cli {

struct ConsumeOptions {
  Selection selection;
  std::string group;  // if empty, consume without joining a group
  std::optional<int64_t> max_records;
  std::optional<int64_t> idle_ms;
  client::Isolation isolation = client::Isolation::read_uncommitted;
  bool is_quiet = false;
  tooling::RecordTypes types;
  tooling::FieldFilter filter;
};

// Prints records, and tells the caller to stop once --count records have been printed.
class RecordOutput {
 public:
  // Without a `codec`, nothing is decoded.
  RecordOutput(const Context& context, const ConsumeOptions& options, tooling::RecordFormat format,
               std::unique_ptr<serde::RecordCodec> codec, bool show_progress);

  // Prints one record. Returns false if the caller should stop, because --count has been reached or the output cannot
  // be written.
  [[nodiscard]] bool print_record(const client::TopicPartition& partition, const client::FetchedRecord& record);
  // Flushes standard output; call it after each batch of records. Returns false if the output cannot be written.
  [[nodiscard]] bool flush();
  // Returns `failed`, and prints an error, if writing the output failed; `timed_out` if fewer than --count records
  // arrived; and `ok` otherwise. A closed pipe (as with `| head`) always yields `ok`.
  [[nodiscard]] ExitCode final_exit_code(const Context& context) const;
  // Prints the record count to standard error: with --quiet, or if that is a terminal and the records went elsewhere.
  void print_summary();

 private:
  bool is_output_ok();
  void write(const client::TopicPartition& partition, int64_t offset, std::string_view text);
  void explain(const client::TopicPartition& partition, int64_t offset, std::string_view part,
               const serde::Decoded& decoded);

  const Context& context_;
  const ConsumeOptions& options_;
  tooling::RecordFormat format_;
  std::unique_ptr<serde::RecordCodec> codec_;
  bool is_terminal_;
  Progress progress_;
  int64_t undecoded_count_ = 0;
  bool has_suggested_registry_ = false;
  bool has_warned_of_newline_ = false;
  int64_t record_count_ = 0;
  int64_t total_bytes_ = 0;
  int write_error_ = 0;  // errno of the first write that failed
};

// Reads without a group. `partitions` are those that the selection covers at the start.
[[nodiscard]] runtime::task<ExitCode> consume_partitions(const Context& context, const ConsumeOptions& options,
                                                         std::vector<client::TopicPartition> partitions,
                                                         RecordOutput& output, client::Cluster& cluster,
                                                         StopRequest& stop);
// Reads as a member of a group, and commits the offsets of the records that were printed.
[[nodiscard]] runtime::task<ExitCode> consume_as_group(const Context& context, const ConsumeOptions& options,
                                                       std::vector<client::TopicPartition> partitions,
                                                       RecordOutput& output, client::Cluster& cluster,
                                                       StopRequest& stop);

}  // namespace moldau::cli
