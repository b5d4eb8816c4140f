// The part of Ledger that reads the cluster.
#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "client/fetcher.h"
#include "client/groups.h"
#include "client/offsets.h"
#include "protocol/messages/fetch_request.h"
#include "protocol/messages/fetch_response.h"
#include "protocol/messages/list_offsets_request.h"
#include "protocol/messages/list_offsets_response.h"
#include "protocol/record_batch.h"
#include "replicas/other_replica.h"
#include "sweep/ledger.h"

namespace moldau::sim {

namespace {

constexpr auto committed_only = client::Isolation::read_committed;

// Uses the debugging consumer id, so that followers serve it too.
protocol::FetchRequest fetch_request(const std::string& topic, Uuid topic_id, int64_t offset) {
  protocol::FetchRequest request;
  request.replica_id = request.replica_state.replica_id = replicas::debugging_consumer_id;
  request.max_bytes = 1 << 20;
  request.session_epoch = -1;  // no session
  request.isolation_level = static_cast<int8_t>(committed_only);
  auto& wanted = request.topics.emplace_back();
  wanted.topic = topic;
  wanted.topic_id = topic_id;
  wanted.partitions.emplace_back().fetch_offset = offset;
  wanted.partitions.back().partition_max_bytes = 1 << 20;
  return request;
}

std::optional<std::string> text_of(const std::optional<Bytes>& bytes) {
  if (!bytes) return std::nullopt;
  return std::string(reinterpret_cast<const char*>(bytes->data()), bytes->size());
}

}  // namespace

// Whether a later record has the same key, so that compaction may have removed this one.
bool Ledger::is_replaced(const std::string& topic, int64_t offset) const {
  const std::map<int64_t, Record>& records = logs_.at(topic).records;
  return topic == compacted_topic && std::any_of(records.upper_bound(offset), records.end(), [&](const auto& later) {
           return later.second.key == records.at(offset).key;
         });
}

// A new coordinator may write the last marker again.
static int64_t skip_repeated_markers(ByteView records, int64_t end_offset) {
  protocol::BatchCursor cursor(records);
  for (auto batch = cursor.next(); batch && *batch; batch = cursor.next())
    if ((*batch)->base_offset == Offset(end_offset) && protocol::read_batch_header((*batch)->bytes).is_control())
      ++end_offset;
  return end_offset;
}

std::string Ledger::read(int broker, const std::string& topic, int64_t from, Batches& batches) {
  const Log& log = logs_.at(topic);
  const auto place = [&](int64_t offset) { return fmt::format("offset {} of {} on node {}", offset, topic, broker); };
  std::map<int64_t, Record> unread(log.records.lower_bound(from), log.records.end());
  std::map<std::string, int64_t> outdated;  // keys whose last record read is not their latest
  for (int64_t offset = from; offset < log.end_offset;) {
    const auto reply = client_.ask<protocol::FetchResponse>(broker, fetch_request(topic, topic_ids_.at(topic), offset));
    if (!reply) return fmt::format("{}: {}", place(offset), problem_of(reply));
    if (reply->message.responses.empty()) return fmt::format("{}: empty response", place(offset));
    const auto& answer = reply->message.responses.front().partitions.at(0);
    // A real consumer would reset its offset and skip records.
    if (answer.error_code == protocol::ErrorCode::offset_out_of_range && broker == nodes_.leader_of(topic))
      throw BrokenPromise{fmt::format("record lost: {} is out of range", place(offset))};
    if (answer.error_code != protocol::ErrorCode::none)
      return fmt::format("{}: {}", place(offset), problem_of(answer.error_code));

    const client::FetchedPartition fetched = client::read_fetched(answer, {topic, 0}, offset, committed_only);
    for (const client::FetchedRecord& record : fetched.records) {
      const auto written = unread.find(record.offset);
      if (written == unread.end() || written->second.key != text_of(record.key) ||
          written->second.value != text_of(record.value))
        throw BrokenPromise{fmt::format("wrong record read: {} is {}={}", place(record.offset),
                                        text_of(record.key).value_or(""), text_of(record.value).value_or("null"))};
      outdated.erase(written->second.key);
      if (written->second.value && is_replaced(topic, record.offset)) outdated[written->second.key] = record.offset;
      unread.erase(written);
    }
    for (const auto& [passed, record] : unread)
      if (passed < fetched.next_offset && record.value && !is_replaced(topic, passed))
        throw BrokenPromise{fmt::format("record skipped: {}", place(passed))};
    if (fetched.next_offset > skip_repeated_markers(answer.records.bytes, log.end_offset))
      throw BrokenPromise{
          fmt::format("read past the log end offset: the next position is {}", place(fetched.next_offset))};
    if (fetched.error) return fmt::format("{}: {}", place(offset), fetched.error->message);
    if (fetched.next_offset == offset) return fmt::format("{}: no records returned", place(offset));
    protocol::BatchCursor cursor(answer.records.bytes);
    for (auto batch = cursor.next(); batch && *batch; batch = cursor.next())
      batches[(*batch)->base_offset.value()] = to_bytes((*batch)->bytes);
    offset = fetched.next_offset;
  }
  for (const auto& [key, offset] : outdated)
    throw BrokenPromise{fmt::format("deleted key reappeared: {} at {}", key, place(offset))};
  return "";
}

void Ledger::glance() {
  for (const auto& [topic, log] : logs_) {
    Batches batches;
    nodes_.world.trace("spot check", read(nodes_.leader_of(topic), topic, log.start_offset, batches));
  }
}

// --- leaders ---

std::string Ledger::look_up(const std::string& topic, int64_t timestamp_ms, int64_t least, int64_t most) {
  protocol::ListOffsetsRequest request;
  request.replica_id = -1;
  request.timeout_ms = 2000;
  request.topics.emplace_back().name = topic;
  request.topics.back().partitions.emplace_back().timestamp = timestamp_ms;
  const auto reply = client_.ask<protocol::ListOffsetsResponse>(nodes_.leader_of(topic), request);
  if (!reply) return problem_of(reply);
  const auto& answer = reply->message.topics.at(0).partitions.at(0);
  if (answer.error_code != protocol::ErrorCode::none)
    return fmt::format("{}: {}", topic, problem_of(answer.error_code));
  if (answer.offset >= least && answer.offset <= most) return "";
  const std::string found =
      fmt::format("{} instead of {} for timestamp {} in {}", answer.offset, most, timestamp_ms, topic);
  // A new leader's high watermark may still be lagging.
  if (answer.offset < 0) return found;
  throw BrokenPromise{"ListOffsets returned a wrong offset: " + found};
}

void Ledger::check_leaders() {
  nodes_.insist("the group's offset", [&] {
    const auto offsets = client_.call(client::committed_offsets, group_name, committed_only);
    if (offsets && (offsets->size() != 1 || offsets->front().offset != committed_offset_))
      throw BrokenPromise{fmt::format("committed offset lost: {} instead of {}",
                                      offsets->empty() ? -1 : offsets->front().offset, committed_offset_)};
    return problem_of(offsets);
  });
  for (const auto& [topic, log] : logs_)
    nodes_.insist("a lookup", [&] { return look_up(topic, client::earliest_offset, 0, log.start_offset); });
  // Readers that start in the middle depend on the indexes.
  constexpr int64_t stride = 11;
  for (const std::string topic : {plain_topic, transactional_topic})
    for (const auto& [offset, record] : logs_.at(topic).records) {
      if (offset % stride != 0) continue;
      // The previous transaction's marker is written after the EndTxn response, so its timestamp may be newer than this
      // transaction's records.
      int64_t least = offset;
      while (topic == transactional_topic && logs_.at(topic).records.contains(least)) --least;
      nodes_.insist("a lookup", [&] { return look_up(topic, record.timestamp_ms, least, offset); });
      Batches batches;
      nodes_.insist("a read", [&] { return read(nodes_.leader_of(topic), topic, offset, batches); });
    }
}

// --- replicas ---

std::string Ledger::compare_replicas(const std::string& topic) {
  std::optional<Batches> first;
  for (const int id : node_ids) {
    if (nodes_.stays_out(id)) continue;
    if (std::string lag = nodes_.lag_of(id); !lag.empty()) return lag;
    Batches batches;
    if (std::string problem = read(id, topic, logs_.at(topic).start_offset, batches); !problem.empty()) return problem;
    if (!first) first = batches;
    // Replicas compact independently.
    if (topic != compacted_topic && batches != *first)
      return fmt::format("{} has different batches on node {}", topic, id);
  }
  return "";
}

std::string Ledger::compare_metadata() const {
  const metadata::MetadataImagePtr newest = nodes_.metadata();
  if (!newest) return "no healthy node is ready";
  for (const auto& [name, id] : topic_ids_)
    if (const metadata::Topic* topic = newest->find_topic(name); topic == nullptr || topic->id != id)
      throw BrokenPromise{fmt::format("topic lost: {}", name)};
  for (const int id : node_ids)
    if (const auto image = nodes_.metadata(id); !nodes_.stays_out(id) && !(image && same_content(*image, *newest)))
      return fmt::format("node {} has different metadata", id);
  return "";
}

void Ledger::check_replicas() {
  for (const auto& [topic, log] : logs_) nodes_.insist("identical replicas", [&] { return compare_replicas(topic); });
  nodes_.insist("identical metadata", [&] { return compare_metadata(); });
  nodes_.check_segments();
}

}  // namespace moldau::sim
