#include <fmt/format.h>

#include <cerrno>
#include <cstdio>
#include <cstring>

#include "cli/consume/consume.h"
#include "cli/units.h"

namespace moldau::cli {

bool RecordOutput::print_record(const client::TopicPartition& partition, const client::FetchedRecord& record) {
  const std::string text = format_(partition, record);
  if (!options_.is_quiet) print(text);
  ++record_count_;
  total_bytes_ +=
      static_cast<int64_t>((record.key ? record.key->size() : 0) + (record.value ? record.value->size() : 0));
  if (progress_.is_due()) {
    progress_.show(fmt::format(
        "{} records, {}, {}/s", format_count(record_count_), format_size(static_cast<uint64_t>(total_bytes_)),
        format_count(static_cast<int64_t>(static_cast<double>(record_count_) / progress_.elapsed_seconds()))));
  }
  return is_output_ok() && (!options_.max_records || record_count_ < *options_.max_records);
}

bool RecordOutput::is_output_ok() {
  if (std::ferror(stdout) == 0) return true;
  if (write_error_ == 0) write_error_ = errno;
  return false;
}

bool RecordOutput::flush() {
  (void)std::fflush(stdout);
  return is_output_ok();
}

ExitCode RecordOutput::final_exit_code(const Context& context) const {
  if (write_error_ == EPIPE) return ExitCode::ok;
  if (write_error_ != 0)
    return fail_with(context,
                     {.kind = client::Error::Kind::server,
                      .message = fmt::format("cannot write to standard output: {}", std::strerror(write_error_))});
  return options_.max_records && record_count_ < *options_.max_records ? ExitCode::timed_out : ExitCode::ok;
}

void RecordOutput::print_summary() {
  progress_.clear();
  if (!is_error_terminal() || (is_output_terminal() && !options_.is_quiet)) return;
  fmt::print(stderr, "Read {} record{} ({}) in {}.\n", format_count(record_count_), record_count_ == 1 ? "" : "s",
             format_size(static_cast<uint64_t>(total_bytes_)),
             format_duration(static_cast<int64_t>(progress_.elapsed_seconds() * 1000)));
}

}  // namespace moldau::cli
