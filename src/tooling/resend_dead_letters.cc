// Share groups default to read_uncommitted, so if a resend transaction aborts and is retried, they receive its records
// twice. To limit such duplicates, transactions are kept small, and each record is validated before it is produced.
#include "tooling/resend_dead_letters.h"

#include <fmt/format.h>

#include <algorithm>

#include "client/admin/configs.h"
#include "client/transactional_producer.h"
#include "tooling/dead_letters.h"

namespace moldau::tooling {

namespace {

using client::client_result;
using client::DeadLetter;
using client::Error;
using client::OutgoingRecord;
using client::task;

constexpr int max_record_fetch_attempts = 20;
constexpr int64_t max_records_per_transaction = 500;

// Returns fetch options that reject oversized fields instead of truncating them, so that a truncated record is never
// resent.
client::FetchOptions untruncated_fetch_options(client::FetchOptions options, size_t field_max_bytes) {
  options = client::for_preview(options, field_max_bytes);
  options.truncate_fields = false;
  return options;
}

// Fetches the source record for a dead letter that does not contain a copy of it. Returns nullopt if the source record
// has been deleted or has expired.
task<client_result<std::optional<OutgoingRecord>>> fetch_source_record(client::Cluster& cluster,
                                                                       const DeadLetter& dead_letter,
                                                                       size_t field_max_bytes) {
  std::optional<OutgoingRecord> none;
  // A 1-byte limit fetches just one batch: the broker returns the first batch even if it exceeds the limit (KIP-74).
  client::Fetcher fetcher(
      cluster, untruncated_fetch_options({.partition_max_bytes = 1, .first_record_only = true}, field_max_bytes));
  fetcher.assign(dead_letter.source, dead_letter.source_offset);
  for (int round = 0; round < max_record_fetch_attempts; ++round) {
    MOLDAU_CO_TRY(auto fetched, co_await fetcher.poll(500));
    for (client::FetchedPartition& entry : fetched) {
      if (entry.error && entry.error->code == protocol::ErrorCode::offset_out_of_range) co_return none;
      if (entry.error && !client::should_retry(*entry.error)) co_return fail(*entry.error);
      if (entry.next_offset <= dead_letter.source_offset) continue;
      if (entry.records.empty() || entry.records.front().offset != dead_letter.source_offset) co_return none;
      client::FetchedRecord& record = entry.records.front();
      OutgoingRecord found = dead_letter.record;
      found.key = std::move(record.key);
      found.value = std::move(record.value);
      found.headers = std::move(record.headers);
      co_return found;
    }
  }
  co_return fail(Error{.kind = Error::Kind::timed_out,
                       .message = fmt::format("cannot read offset {} of {}-{}", dead_letter.source_offset,
                                              dead_letter.source.topic, dead_letter.source.partition)});
}

// Returns the size of a batch that holds only this record.
int64_t batch_bytes_of(const OutgoingRecord& record) {
  const auto view_of = [](const std::optional<Bytes>& bytes) {
    return bytes ? std::optional<ByteView>(*bytes) : std::nullopt;
  };
  std::vector<protocol::RecordHeader> headers;
  for (const auto& [name, value] : record.headers) headers.push_back({name, view_of(value)});
  protocol::BatchBuilder batch({});
  batch.append(0, view_of(record.key), view_of(record.value), headers);
  return std::ssize(batch.finish());
}

// A source topic to which records are resent.
struct ResendTarget {
  client::TopicPtr metadata;              // null if the topic does not exist
  int64_t max_message_bytes = INT64_MAX;  // unlimited if the config cannot be read
};

task<client_result<ResendTarget>> look_up_topic(client::Cluster& cluster, std::string name) {
  ResendTarget topic;
  auto found = co_await cluster.topic(name);
  if (!found) {
    using enum protocol::ErrorCode;
    if (found.error().code == unknown_topic_or_partition || found.error().code == invalid_topic_exception)
      co_return topic;
    co_return fail(std::move(found).error());
  }
  topic.metadata = *std::move(found);
  const std::string config_name = "max.message.bytes";
  if (auto configs = co_await client::describe_topic_configs(cluster, {name}, {config_name}))
    topic.max_message_bytes = client::config_as_number((*configs)[name], config_name).value_or(INT64_MAX);
  co_return topic;
}

class Resender {
 public:
  Resender(client::Cluster& cluster, std::string topic, ResendOptions options)
      : cluster_(cluster),
        topic_(std::move(topic)),
        options_(std::move(options)),
        producer_(cluster, {.transactional_id = fmt::format("{}.{}", client::resend_group_id, topic_),
                            .producer_options = {.buffer_max_bytes = 2 << 20, .allow_auto_create = false}}) {}

  task<ResendResult> run() {
    const auto status = co_await send_all();
    if (!status) committed_totals_.error = status.error();
    if (!status && producer_.is_open()) (void)co_await producer_.abort();
    co_await producer_.close();
    co_return committed_totals_;
  }

 private:
  task<client_result<>> send_all() {
    const int64_t start_ms = cluster_.environment().uptime_ms();
    const int64_t deadline_ms = start_ms + std::min(options_.time_limit_ms, INT64_MAX - start_ms);
    // Initialize the producer before reading the committed offsets. InitProducerId fences any concurrent resend and
    // completes its transaction; otherwise, the offsets could be stale and records would be resent twice.
    MOLDAU_CO_CHECK(co_await producer_.init());
    DeadLetterReader reader(cluster_, topic_, untruncated_fetch_options({}, options_.field_max_bytes));
    MOLDAU_CO_CHECK(co_await reader.begin(false));
    while (true) {
      MOLDAU_CO_TRY(auto dead_letters, co_await reader.read(deadline_ms));
      if (dead_letters.empty()) {
        MOLDAU_CO_CHECK(co_await commit());
        committed_totals_.has_more = reader.remaining_offsets() > 0;
        co_return client_result<>{};
      }
      for (DeadLetter& dead_letter : dead_letters) {
        const bool is_past_deadline = cluster_.environment().uptime_ms() >= deadline_ms;
        if (is_past_deadline || uncommitted_count_ == max_records_per_transaction) MOLDAU_CO_CHECK(co_await commit());
        committed_totals_.has_more = is_past_deadline;
        if (is_past_deadline) co_return client_result<>{};
        MOLDAU_CO_CHECK(co_await resend_one(dead_letter));
      }
    }
  }

  task<client_result<>> resend_one(DeadLetter& dead_letter) {
    if (!topics_.contains(dead_letter.source.topic)) {
      // Commit first, so that an authorization failure on this topic cannot abort the records sent to other topics.
      MOLDAU_CO_CHECK(co_await commit());
      MOLDAU_CO_TRY(topics_[dead_letter.source.topic], co_await look_up_topic(cluster_, dead_letter.source.topic));
    }
    const ResendTarget& topic = topics_[dead_letter.source.topic];
    if (topic.metadata == nullptr ||
        std::cmp_greater_equal(dead_letter.source.partition, topic.metadata->partitions.size()))
      co_return co_await handle_undeliverable(dead_letter, "that partition does not exist");
    if (topic.metadata->is_internal) co_return co_await handle_undeliverable(dead_letter, "that topic is internal");

    std::optional<OutgoingRecord> record;
    if (dead_letter.has_record_copy()) {
      record = std::move(dead_letter.record);
    } else if (dead_letter.source_topic_id.empty() || dead_letter.source_topic_id == topic.metadata->id.to_string()) {
      MOLDAU_CO_TRY(record, co_await fetch_source_record(cluster_, dead_letter, options_.field_max_bytes));
    }
    if (!record) {
      ++totals_.source_deleted_count;
      skip(dead_letter, "the dead letter has no copy, and the source record has been deleted or has expired");
      co_return client_result<>{};
    }
    const int64_t bytes = batch_bytes_of(*record);
    if (bytes > topic.max_message_bytes)
      co_return co_await handle_undeliverable(
          dead_letter,
          fmt::format("its size is {} bytes, but max.message.bytes is {}", bytes, topic.max_message_bytes));
    // Flush so that the producer cannot build a batch larger than max.message.bytes.
    if (unflushed_bytes_ + bytes > topic.max_message_bytes && producer_.is_open()) {
      MOLDAU_CO_CHECK(co_await producer_.flush());
      unflushed_bytes_ = 0;
    }
    unflushed_bytes_ += bytes;
    ++totals_.resent_count;
    mark_resent(dead_letter);
    co_return co_await producer_.send(*std::move(record));
  }

  static std::string failure_text(const DeadLetter& dead_letter, std::string_view reason) {
    return fmt::format("cannot resend dead letter {}@{} to {}-{}: {}", dead_letter.topic.partition, dead_letter.offset,
                       dead_letter.source.topic, dead_letter.source.partition, reason);
  }

  void skip(const DeadLetter& dead_letter, std::string_view reason) {
    if (options_.on_skipped) options_.on_skipped(failure_text(dead_letter, reason));
    mark_resent(dead_letter);
  }

  // Handles a dead letter that cannot be resent. The cause may be fixable, so the resend fails and the dead letter
  // stays pending, unless `skip_undeliverable` is set.
  task<client_result<>> handle_undeliverable(const DeadLetter& dead_letter, std::string reason) {
    if (options_.skip_undeliverable) {
      ++totals_.undeliverable_count;
      skip(dead_letter, reason);
      co_return client_result<>{};
    }
    MOLDAU_CO_CHECK(co_await commit());
    co_return fail(Error{
        .kind = Error::Kind::invalid,
        .message = failure_text(dead_letter, reason),
        .advice = fmt::format(
            "Fix the cause, or skip the dead letter: moldau dead-letter resend {} --skip-undeliverable", topic_)});
  }

  void mark_resent(const DeadLetter& dead_letter) {
    if (!producer_.is_open()) producer_.begin();
    ++uncommitted_count_;
    next_offsets_[dead_letter.topic] = dead_letter.offset + 1;
  }

  task<client_result<>> commit() {
    if (!producer_.is_open()) co_return client_result<>{};
    std::vector<client::CommittedOffset> offsets;
    for (const auto& [partition, offset] : std::exchange(next_offsets_, {}))
      offsets.push_back({.partition = partition, .offset = offset});
    MOLDAU_CO_CHECK(co_await producer_.commit_offsets(std::string(client::resend_group_id), std::move(offsets)));
    MOLDAU_CO_CHECK(co_await producer_.commit());
    committed_totals_ = totals_;
    uncommitted_count_ = unflushed_bytes_ = 0;
    co_return client_result<>{};
  }

  client::Cluster& cluster_;
  const std::string topic_;
  const ResendOptions options_;
  client::TransactionalProducer producer_;
  std::map<std::string, ResendTarget> topics_;
  ResendResult committed_totals_;
  ResendResult totals_;  // like committed_totals_, but includes the open transaction
  // State of the open transaction:
  std::map<client::TopicPartition, int64_t> next_offsets_;
  int64_t uncommitted_count_ = 0;
  int64_t unflushed_bytes_ = 0;
};

}  // namespace

task<ResendResult> resend_dead_letters(client::Cluster& cluster, std::string topic, ResendOptions options) {
  Resender resender(cluster, std::move(topic), std::move(options));
  co_return co_await resender.run();
}

}  // namespace moldau::tooling
