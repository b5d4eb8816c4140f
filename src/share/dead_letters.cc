#include "share/dead_letters.h"

#include <fmt/format.h>

#include "protocol/batch_builder.h"
#include "protocol/delivery_headers.h"
#include "protocol/legacy_batch.h"
#include "protocol/record_timestamp_iterator.h"
#include "replicas/partition_client.h"

namespace moldau::share {

using protocol::ErrorCode;
using protocol::RecordHeader;
using runtime::task;

namespace {

constexpr uint64_t max_source_read_bytes = 1 << 20;
constexpr size_t max_dead_letter_batch_bytes = 512 << 10;

struct Destination {
  replicas::PartitionClient client;
  bool copies_records = false;
  protocol::Codec codec = protocol::Codec::none;
};

const metadata::EffectiveConfig& effective_config(const replicas::Replicas& replicas) {
  return replicas.shards.of(runtime::Shard::current()).config;
}

// Resolves the group's dead-letter partition, or returns a configuration error. Kafka drops the records in all these
// error cases.
result<Destination, std::string> resolve_destination(const replicas::Replicas& replicas,
                                                     replicas::PeerConnections& peers, const std::string& group,
                                                     int32_t source) {
  const metadata::MetadataImagePtr image = replicas.shards.of(runtime::Shard::current()).image;
  const metadata::Config& settings = image->config_of(metadata::ResourceType::group, group);
  const std::string topic = settings.get<"errors.deadletterqueue.topic.name">();
  const std::string prefix = effective_config(replicas).get<"errors.deadletterqueue.topic.name.prefix">();
  if (!topic.starts_with(prefix) || topic.starts_with("__"))
    return fail(
        fmt::format("errors.deadletterqueue.topic.name={}: the name must begin with '{}' "
                    "(errors.deadletterqueue.topic.name.prefix)",
                    topic, prefix));
  const metadata::Topic* found = image->find_topic(topic);
  if (found == nullptr || found->partitions.empty())
    return fail(
        fmt::format("topic {0} does not exist. Create it: moldau topic create {0} --set "
                    "errors.deadletterqueue.group.enable=true",
                    topic));
  if (!image->config_of(metadata::ResourceType::topic, topic).get<"errors.deadletterqueue.group.enable">())
    return fail(
        fmt::format("topic {0} does not accept dead letters. Enable them: moldau topic alter {0} --set "
                    "errors.deadletterqueue.group.enable=true",
                    topic));
  const metadata::Partition& partition = found->partitions[static_cast<size_t>(source) % found->partitions.size()];
  return Destination{{replicas, peers, *found, partition.index},
                     settings.get<"errors.deadletterqueue.copy.record.enable">()};
}

std::optional<std::string> topic_to_create(const replicas::Replicas& replicas, const std::string& group) {
  const metadata::MetadataImagePtr image = replicas.shards.of(runtime::Shard::current()).image;
  const std::string topic =
      image->config_of(metadata::ResourceType::group, group).get<"errors.deadletterqueue.topic.name">();
  const std::string prefix = effective_config(replicas).get<"errors.deadletterqueue.topic.name.prefix">();
  const bool may_create = effective_config(replicas).get<"errors.deadletterqueue.auto.create.topics.enable">();
  if (!may_create || !topic.starts_with(prefix) || topic.starts_with("__") || image->find_topic(topic) != nullptr)
    return std::nullopt;
  return topic;
}

protocol::HeadersBuilder dead_letter_headers(const std::string& group, const replicas::Partition& source,
                                             const StateBatch& records, bool was_rejected, int64_t offset) {
  protocol::HeadersBuilder headers;
  const auto add = [&headers](std::string_view key, std::string_view value) { headers.add({key, as_bytes(value)}); };
  add("__dlq.errors.topic", source.topic());
  add("__dlq.errors.partition", std::to_string(source.index()));
  add("__dlq.errors.offset", std::to_string(offset));
  add("__dlq.errors.group", group);
  add("__dlq.errors.delivery.count", std::to_string(records.delivery_count));
  add("__dlq.errors.message",
      was_rejected ? "Offset rejected by client." : "Offset delivery count exceeded the threshold.");
  // A Moldau extension: a recreated topic with the same name may have a different record at this offset.
  add("__dlq.errors.topic.id", source.topic_id().to_string());
  return headers;
}

// Builds about `max_bytes` of dead letters for the records in `bytes`, starting at `next_offset`, and advances
// `next_offset` past the last record included. The dead letters get the timestamp `now_ms`, because with an old
// record's timestamp, retention could delete them immediately.
result<protocol::BatchBuilder, std::string> build_dead_letters(ByteView bytes, const Destination& target,
                                                               const std::string& group,
                                                               const replicas::Partition& source,
                                                               const StateBatch& records, bool was_rejected,
                                                               size_t max_bytes, int32_t max_record_bytes,
                                                               int64_t now_ms, int64_t& next_offset) {
  protocol::BatchBuilder builder(protocol::BatchOptions{.codec = target.codec});
  protocol::BatchCursor cursor(bytes);
  while (next_offset <= records.last_offset) {
    const auto batch = cursor.next();
    if (!batch || !*batch) break;
    const protocol::RecordBatchHeader header = protocol::read_header_any_magic((*batch)->bytes);
    const auto unreadable = [&header](const protocol::BatchError& error) {
      return fail(fmt::format("cannot read the batch at offset {}: {}", header.base_offset, error.message));
    };
    result<Bytes, protocol::BatchError> converted = Bytes();
    if (header.magic < 2)
      converted = protocol::convert_legacy_batch((*batch)->bytes, static_cast<size_t>(max_record_bytes));
    if (!converted) return unreadable(converted.error());
    const ByteView content = header.magic < 2 ? ByteView(*converted) : (*batch)->bytes;
    // Unless records are copied, only their offsets are needed, so the record size does not matter.
    protocol::RecordIterator full_records(content, protocol::decompressed_max_bytes, max_record_bytes);
    protocol::RecordTimestampIterator record_offsets(content);
    const auto next = [&]() -> result<std::optional<protocol::Record>, protocol::BatchError> {
      if (target.copies_records) {
        MOLDAU_TRY(const protocol::Record* record, full_records.next());
        return record == nullptr ? std::nullopt : std::optional(*record);
      }
      MOLDAU_TRY(const auto entry, record_offsets.next());
      return entry ? std::optional(protocol::Record{.offset = entry->offset}) : std::nullopt;
    };
    while (!header.is_control() && next_offset <= records.last_offset) {
      const auto record = next();
      if (!record) return unreadable(record.error());
      if (!*record) break;
      protocol::Record dead_letter = **record;
      const int64_t offset = dead_letter.offset.value();
      if (offset < next_offset || offset > records.last_offset) continue;
      if (builder.count() > 0 && builder.uncompressed_size_bytes() >= max_bytes) return builder;
      next_offset = offset + 1;
      protocol::HeadersBuilder headers = dead_letter_headers(group, source, records, was_rejected, offset);
      // Drop the expiry headers, so that a dead letter cannot expire before it is inspected.
      for (const RecordHeader& source_header : dead_letter.headers)
        if (source_header.key != protocol::expire_after_header && source_header.key != protocol::expire_at_header)
          headers.add(source_header);
      dead_letter.offset = builder.next_offset();
      dead_letter.timestamp_ms = now_ms;
      dead_letter.headers = headers.headers();
      builder.append_record(dead_letter);
    }
    next_offset = std::max(next_offset, header.next_offset().value());
  }
  return builder;
}

}  // namespace

task<result<int64_t, std::string>> write_dead_letters(const replicas::Replicas& replicas,
                                                      replicas::PeerConnections& peers,
                                                      const coordinators::CreateTopic& create_topic, std::string group,
                                                      std::shared_ptr<replicas::Partition> partition,
                                                      StateBatch records, bool was_rejected) {
  if (const auto missing = topic_to_create(replicas, group)) co_await create_topic(*missing);
  MOLDAU_CO_TRY(Destination target, resolve_destination(replicas, peers, group, partition->index()));
  const replicas::ReadResult read = co_await partition->read(
      Offset(records.first_offset), {.max_bytes = max_source_read_bytes, .min_one_batch = true});
  const int64_t log_start = partition->log().log_start_offset().value();
  if (read.error == ErrorCode::offset_out_of_range && records.first_offset < log_start)
    co_return std::min(log_start, records.last_offset + 1);  // the records were deleted
  if (read.error != ErrorCode::none || read.size_bytes == 0)
    co_return fail(fmt::format("cannot read {}-{} at offset {}: {}", partition->topic(), partition->index(),
                               records.first_offset, protocol::error_name(read.error)));
  Bytes bytes(read.size_bytes);
  const auto bytes_read = co_await read.file->read_at(read.position, bytes);
  if (!bytes_read) co_return fail(std::string("I/O error while reading the source records"));
  for (size_t max_bytes = max_dead_letter_batch_bytes;; max_bytes /= 4) {
    int64_t next = records.first_offset;
    std::optional<result<protocol::BatchBuilder, std::string>> built;
    co_await replicas.environment.run_off_shard([&, now_ms = replicas.wall_clock_ms()] {
      built = build_dead_letters(ByteView(bytes).first(*bytes_read), target, group, *partition, records, was_rejected,
                                 max_bytes, static_cast<int32_t>(replicas.environment.memory_plan().max_batch_bytes),
                                 now_ms, next);
    });
    MOLDAU_CO_TRY(protocol::BatchBuilder builder, std::move(*built));
    if (next == records.first_offset)
      co_return fail(std::string("found no readable batch containing the source records"));
    next = std::min(next, records.last_offset + 1);
    const int count = static_cast<int>(builder.count());
    if (count == 0) co_return next;  // the records were compacted away
    Bytes batch;
    co_await replicas.environment.run_off_shard([&] { batch = builder.finish(); });
    const auto appended =
        co_await target.client.append(std::move(batch), replicas.config.groups.share.write_timeout_ms);
    if (appended) co_return next;
    const ErrorCode error = appended.error().code;
    if (error == ErrorCode::message_too_large && count > 1) continue;
    // The record may have fit in its source topic only because it was compressed. Retry with gzip, which every client
    // supports.
    if (error == ErrorCode::message_too_large &&
        std::exchange(target.codec, protocol::Codec::gzip) == protocol::Codec::none)
      continue;
    co_return fail(fmt::format("cannot write to {}{}", appended.error().message,
                               error == ErrorCode::message_too_large ? ". Raise its max.message.bytes" : ""));
  }
}

}  // namespace moldau::share
