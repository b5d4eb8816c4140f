#include <fmt/format.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <utility>

#include "cli/consume/consume.h"
#include "cli/units.h"
#include "tooling/internal_records.h"

namespace moldau::cli {

static constexpr int64_t max_explained_records = 10;

RecordOutput::RecordOutput(const Context& context, const ConsumeOptions& options, tooling::RecordFormat format,
                           std::unique_ptr<serde::RecordCodec> codec, bool show_progress)
    : context_(context),
      options_(options),
      format_(std::move(format)),
      codec_(std::move(codec)),
      is_terminal_(is_output_terminal()),
      progress_(show_progress) {}

// Says why a key or value is printed as bytes.
void RecordOutput::explain(const client::TopicPartition& partition, int64_t offset, std::string_view part,
                           const serde::Decoded& decoded) {
  if (!decoded.error.empty() && ++undecoded_count_ <= max_explained_records) {
    progress_.clear();
    warn(context_, fmt::format("cannot decode the {} of {}-{}@{}: {}", part, partition.topic, partition.partition,
                               offset, decoded.error));
    if (undecoded_count_ == max_explained_records)
      warn(context_, "further decoding errors are only counted; --format json shows each");
  }
  if (is_terminal_ && decoded.id && !codec_->options().has_schemas() && !std::exchange(has_suggested_registry_, true))
    warn(context_, "these records seem to have schema ids; to decode them, add --schema-registry URL");
}

// Only this end of a pipe can tell a record's newline from the one that follows it.
void RecordOutput::write(const client::TopicPartition& partition, int64_t offset, std::string_view text) {
  print(text);
  if (is_terminal_ || has_warned_of_newline_ || !format_.is_split(text)) return;
  has_warned_of_newline_ = true;
  progress_.clear();
  warn(context_, fmt::format("{}-{}@{} contains a newline, so a reader of lines, such as moldau produce, takes it for "
                             "several records; later ones are not reported. To copy records exactly, use: "
                             "moldau consume TOPIC --raw -f json | moldau produce COPY -f json",
                             partition.topic, partition.partition, offset));
}

bool RecordOutput::print_record(const client::TopicPartition& partition, const client::FetchedRecord& record) {
  tooling::DecodedRecord decoded;
  // Unless the user names schemas, a pipe gets exactly the record's bytes.
  const bool may_replace =
      codec_ != nullptr && (is_terminal_ || codec_->options().has_schemas() || !options_.types.headers.empty() ||
                            tooling::decoder_for(partition.topic) != tooling::RecordDecoder::none);
  const bool shows_decoded = may_replace || (codec_ != nullptr && format_.is_json());
  if (shows_decoded || (codec_ != nullptr && !options_.filter.is_empty()))
    decoded = tooling::decode_record(*codec_, partition.topic, record, options_.types);
  if (!options_.filter.matches(record, decoded)) {
    explain(partition, record.offset, "value", decoded.value);
    return true;
  }
  if (!shows_decoded) {
    decoded = {};
  } else {
    if (!may_replace && !decoded.key.json.empty()) decoded.key = {};
    if (!may_replace && !decoded.value.json.empty()) decoded.value = {};
    if (format_.prints('k')) explain(partition, record.offset, "key", decoded.key);
    if (format_.prints('v')) explain(partition, record.offset, "value", decoded.value);
    for (size_t i = 0; i < decoded.headers.size() && format_.prints('h'); ++i)
      explain(partition, record.offset, "header " + printable(record.headers[i].first), decoded.headers[i]);
  }
  if (!options_.is_quiet) write(partition, record.offset, format_(partition, record, decoded, is_terminal_));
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
  if (undecoded_count_ > max_explained_records)
    warn(context_, fmt::format("{} keys and values could not be decoded", format_count(undecoded_count_)));
  if (!options_.is_quiet && (!is_error_terminal() || is_output_terminal())) return;
  fmt::print(stderr, "Read {} record{} ({}) in {}.\n", format_count(record_count_), record_count_ == 1 ? "" : "s",
             format_size(static_cast<uint64_t>(total_bytes_)),
             format_duration(static_cast<int64_t>(progress_.elapsed_seconds() * 1000)));
}

}  // namespace moldau::cli
