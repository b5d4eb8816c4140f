// Reads and produces records. A request reads forward from given offsets, or backward from the end. The response
// includes the offsets for the next request, so that the UI can tail a topic or search all of it. Each request is
// bounded in bytes and time.
#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <charconv>
#include <map>
#include <tuple>
#include <utility>

#include "base/base64.h"
#include "base/readable.h"
#include "cli/console/handlers.h"
#include "cli/partition_list.h"
#include "cli/record_format.h"
#include "client/fetcher.h"
#include "client/offsets.h"
#include "client/producer.h"

namespace moldau::cli::console {

namespace {

using client::FetchedRecord;
using client::TopicPartition;

constexpr int64_t longest_reading_us = 3'000'000;
constexpr int64_t max_searched_bytes = 32 << 20;  // key and value bytes searched per read
constexpr size_t reply_max_bytes = 2 << 20;       // memory for records; at least one is always returned
constexpr size_t preview_headers = 100;           // ten times as many for a full record
constexpr int64_t follow_interval_ms = 200;
constexpr size_t preview_bytes = 8 * 1024;  // per key or value, unless the full record is requested
constexpr int64_t longest_step = 20'000;    // records per partition in one backward step

// Offsets by partition, encoded as "0:120,2:7" in requests and responses.
using Positions = std::map<int32_t, int64_t>;

std::optional<Positions> parse_positions(std::string_view text) {
  Positions positions;
  while (!text.empty()) {
    const size_t end = std::min(text.find(','), text.size());
    const std::string_view one = text.substr(0, end);
    const size_t colon = one.find(':');
    int32_t partition = -1;
    int64_t offset = -1;
    if (colon == std::string_view::npos ||
        std::from_chars(one.data(), one.data() + colon, partition).ptr != one.data() + colon ||
        std::from_chars(one.data() + colon + 1, one.data() + one.size(), offset).ptr != one.data() + one.size() ||
        partition < 0 || offset < 0)
      return std::nullopt;
    positions[partition] = offset;
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return positions;
}

std::string positions_text(const Positions& positions) {
  std::string text;
  for (const auto& [partition, offset] : positions)
    text += fmt::format("{}{}:{}", text.empty() ? "" : ",", partition, offset);
  return text;
}

// A record filter. A record must contain every non-empty field.
struct Filter {
  std::string_view key;
  std::string_view value;
  std::string_view header;  // a name, or NAME=VALUE

  [[nodiscard]] bool admits(const FetchedRecord& record) const {
    const auto has = [](const std::optional<Bytes>& bytes, std::string_view part) {
      return part.empty() || (bytes && as_text(*bytes).contains(part));
    };
    const auto is_wanted = [&](const auto& one) {
      const size_t equals = header.find('=');
      return one.first == header.substr(0, equals) &&
             (equals == std::string_view::npos || has(one.second, header.substr(equals + 1)));
    };
    return has(record.key, key) && has(record.value, value) &&
           (header.empty() || std::ranges::any_of(record.headers, is_wanted));
  }
};

// Returns up to `size` leading bytes without splitting a UTF-8 character.
Bytes beginning_of(ByteView bytes, size_t size) {
  for (size_t less = 0; less <= std::min<size_t>(3, size); ++less)
    if (is_utf8(as_text(bytes.first(size - less)))) return to_bytes(bytes.first(size - less));
  return to_bytes(bytes.first(size));
}

// Returns the number of bytes added.
size_t put_part(boost::json::object& json, std::string_view name, const std::optional<Bytes>& bytes,
                size_t omitted_bytes, bool is_whole) {
  const size_t max_bytes = is_whole ? SIZE_MAX : preview_bytes;
  const size_t shown = bytes ? std::min(bytes->size(), max_bytes) : 0;
  if (bytes && shown < bytes->size() + omitted_bytes)
    put_bytes(json, name, beginning_of(*bytes, shown));
  else
    put_bytes(json, name, bytes);
  json[fmt::format("{}_size", name)] = bytes ? boost::json::value(bytes->size() + omitted_bytes) : nullptr;
  return shown;
}

// Adds the result's estimated size to `memory_bytes`.
boost::json::object record_json(int32_t partition, const FetchedRecord& record, bool is_whole, size_t& memory_bytes) {
  constexpr size_t object_bytes = 512;
  boost::json::object json{
      {"partition", partition}, {"offset", record.offset}, {"timestamp", known(record.timestamp_ms)}};
  memory_bytes += object_bytes + put_part(json, "key", record.key, record.omitted_key_bytes, is_whole);
  memory_bytes += put_part(json, "value", record.value, record.omitted_value_bytes, is_whole);
  boost::json::array headers;
  for (const auto& [name, value] : record.headers) {
    if (headers.size() == preview_headers * (is_whole ? 10 : 1)) break;
    const std::string shown = printable(std::string_view(name).substr(0, preview_bytes));
    boost::json::object header{{"name", shown}};
    memory_bytes += object_bytes + shown.size() + put_part(header, "value", value, 0, is_whole);
    headers.push_back(std::move(header));
  }
  json["headers"] = std::move(headers);
  json["header_count"] = record.headers.size() + record.omitted_headers;
  return json;
}

struct Range {
  int64_t next = 0;
  int64_t end = 0;       // exclusive
  int64_t scanned = 0;   // records scanned
  size_t found = 0;      // records that matched the filter
  int64_t time_ms = -1;  // largest timestamp among the matches
  // If matches were dropped from the response, the offset at which the next request must resume.
  std::optional<int64_t> resume;
};
using Ranges = std::map<int32_t, Range>;

struct Found {
  int32_t partition = -1;
  int64_t offset = -1;
  int64_t time_ms = -1;        // adjusted to be monotonic within the partition
  int64_t scanned_before = 0;  // records scanned earlier in this partition
  size_t memory_bytes = 0;
  boost::json::object json;

  [[nodiscard]] auto order() const { return std::tuple(time_ms, partition, offset); }
};

class Reading {
 public:
  Reading(client::Cluster& cluster, const Question& question)
      : cluster_(cluster),
        cancelled_(question.cancelled),
        topic_(question.path[1]),
        filter_{.key = question.argument("key"),
                .value = question.argument("value"),
                .header = question.argument("header")},
        isolation_(question.argument("committed") == "1" ? client::Isolation::read_committed
                                                         : client::Isolation::read_uncommitted),
        is_whole_(question.argument("whole") == "1"),
        limit_(static_cast<size_t>(question.number("limit", 50, 1, 1000))),
        deadline_us_(runtime::Shard::current().now_us() + longest_reading_us) {}

  task<Reply> forward(Positions from);
  task<Reply> back(Positions before);
  task<client_result<Positions>> find(int64_t timestamp, const std::string& partitions);

 private:
  // Reads into `matches_` until no range can contribute more, or the byte or time limit is reached. Returns false if a
  // limit was reached.
  task<client_result<bool>> read(Ranges& ranges);
  // Returns whether the range may contribute more records.
  bool visit(Ranges& ranges, int32_t partition, const FetchedRecord& record);
  // Sorts `matches_` in read order, drops those that do not fit in the response, and sets their ranges' resume offsets.
  void trim(Ranges& ranges);
  // Moves `matches_` into the response.
  void accept(Ranges& ranges);
  [[nodiscard]] bool is_out_of_time() const { return runtime::Shard::current().read_clock_us() >= deadline_us_; }
  [[nodiscard]] boost::json::object take_json();

  client::Cluster& cluster_;
  std::stop_token cancelled_;
  std::string topic_;
  Filter filter_;
  client::Isolation isolation_;
  bool is_whole_;
  size_t limit_;
  int64_t deadline_us_;
  bool is_forward_ = true;
  std::vector<Found> found_;  // from the current read()
  size_t found_bytes_ = 0;
  std::optional<Found> first_dropped_;  // sort key only; no later match may be returned
  boost::json::array records_;          // response records
  size_t reply_bytes_ = 0;
  int64_t scanned_ = 0;
  int64_t bytes_ = 0;
};

boost::json::object Reading::take_json() {
  boost::json::object json{{"scanned", scanned_}};
  json["records"] = std::move(records_);
  return json;
}

task<client_result<bool>> Reading::read(Ranges& ranges) {
  const auto share = (4 << 20) / static_cast<int32_t>(std::max<size_t>(1, ranges.size()));
  client::Fetcher fetcher(cluster_, client::for_preview({.isolation = isolation_,
                                                         .partition_max_bytes = std::clamp(share, 16 << 10, 1 << 20)}));
  for (const auto& [partition, range] : ranges)
    if (range.next < range.end) fetcher.assign({topic_, partition}, range.next);
  bytes_ = 0;
  // Always poll at least once, so that every request makes progress.
  for (bool is_first = true; !fetcher.positions().empty(); is_first = false) {
    if (cancelled_.stop_requested()) co_return fail(invalid_question("the client has closed the connection"));
    if (!is_first && (bytes_ >= max_searched_bytes || is_out_of_time())) co_return false;
    MOLDAU_CO_TRY(const auto fetched, co_await fetcher.poll(100));
    for (const client::FetchedPartition& one : fetched) {
      Range& range = ranges.at(one.partition.partition);
      // The records may have been deleted since the range was chosen.
      const bool is_gone = one.error && one.error->code == protocol::ErrorCode::offset_out_of_range;
      if (one.error && !is_gone) co_return fail(client::Error(*one.error));
      const auto unread = std::ranges::find_if(
          one.records, [&](const FetchedRecord& record) { return !visit(ranges, one.partition.partition, record); });
      const bool has_enough = unread != one.records.end();
      range.next = is_gone ? range.end : std::min(has_enough ? unread->offset : one.next_offset, range.end);
      if (has_enough || range.next == range.end || (is_forward_ && range.found >= limit_))
        fetcher.unassign(one.partition);
    }
  }
  co_return true;
}

bool Reading::visit(Ranges& ranges, int32_t partition, const FetchedRecord& record) {
  Range& range = ranges.at(partition);
  if (record.offset >= range.end || (is_forward_ && (range.resume || range.found >= limit_))) return false;
  bytes_ += static_cast<int64_t>(record.key_bytes() + record.value_bytes());
  if (filter_.admits(record)) {
    range.time_ms = std::max(range.time_ms, record.timestamp_ms);
    Found one{
        .partition = partition, .offset = record.offset, .time_ms = range.time_ms, .scanned_before = range.scanned};
    one.json = record_json(partition, record, is_whole_, one.memory_bytes);
    found_bytes_ += one.memory_bytes;
    found_.push_back(std::move(one));
    ++range.found;
  }
  ++range.scanned;
  if (found_bytes_ > 2 * reply_max_bytes) trim(ranges);
  return true;
}

void Reading::trim(Ranges& ranges) {
  const auto precedes = [this](const Found& a, const Found& b) {
    return is_forward_ ? a.order() < b.order() : a.order() > b.order();
  };
  std::ranges::sort(found_, precedes);
  while (found_.size() > 1) {
    Found& last = found_.back();
    const bool fits = reply_bytes_ + found_bytes_ <= reply_max_bytes && (!is_forward_ || found_.size() <= limit_);
    if (fits && (!first_dropped_ || precedes(last, *first_dropped_))) return;
    Range& range = ranges.at(last.partition);
    if (!is_forward_) {
      range.resume = std::max(range.resume.value_or(0), last.offset + 1);
    } else if (!range.resume || last.offset < *range.resume) {
      range.resume = last.offset;
      range.scanned = last.scanned_before;
    }
    found_bytes_ -= last.memory_bytes;
    if (!first_dropped_ || precedes(last, *first_dropped_))
      first_dropped_ = Found{.partition = last.partition, .offset = last.offset, .time_ms = last.time_ms};
    found_.pop_back();
  }
}

void Reading::accept(Ranges& ranges) {
  trim(ranges);
  if (!is_forward_) std::ranges::reverse(found_);
  for (Found& one : std::exchange(found_, {})) records_.push_back(std::move(one.json));
  reply_bytes_ += std::exchange(found_bytes_, 0);
  for (const auto& [partition, range] : ranges) scanned_ += range.scanned;
}

task<Reply> Reading::forward(Positions from) {
  MOLDAU_CO_TRY(const auto ends, co_await find(client::latest_offset, ""));
  Ranges ranges;
  for (const auto& [partition, offset] : from)
    if (const auto end = ends.find(partition); end != ends.end())
      ranges[partition] = {offset, std::max(offset, end->second)};
  MOLDAU_CO_CHECK(co_await read(ranges));
  accept(ranges);
  bool is_at_end = true;
  for (const auto& [partition, range] : ranges) {
    from[partition] = range.resume.value_or(range.next);
    is_at_end = is_at_end && from[partition] >= range.end;
  }
  boost::json::object answer = take_json();
  answer["next"] = positions_text(from);
  answer["at_end"] = is_at_end;
  co_return boost::json::value(std::move(answer));
}

task<Reply> Reading::back(Positions before) {
  is_forward_ = false;
  MOLDAU_CO_TRY(const auto starts, co_await find(client::earliest_offset, ""));
  MOLDAU_CO_TRY(const auto ends, co_await find(client::latest_offset, ""));
  for (auto& [partition, offset] : before)
    if (const auto end = ends.find(partition); end != ends.end()) offset = std::min(offset, end->second);
  int64_t step = std::max<int64_t>(1, static_cast<int64_t>(limit_ / std::max<size_t>(1, before.size())));
  bool is_at_start = false;
  bool has_moved = false;
  while (!has_moved ||
         (records_.size() < limit_ && reply_bytes_ < reply_max_bytes && !first_dropped_ && !is_out_of_time())) {
    Ranges ranges;
    Positions reached = before;
    for (auto& [partition, offset] : reached) {
      const auto start = starts.find(partition);
      if (start == starts.end() || offset <= start->second) continue;
      ranges[partition] = {std::max(start->second, offset - step), offset};
      offset = ranges[partition].next;
    }
    is_at_start = ranges.empty();
    if (is_at_start) break;
    MOLDAU_CO_TRY(const bool is_done, co_await read(ranges));
    if (!is_done && step > 1) {
      // The records are large, so only the older part of the step was read. Newer records must come first, so retry
      // with a smaller step.
      found_.clear();
      found_bytes_ = 0;
      first_dropped_.reset();
      step = std::max<int64_t>(1, step / 8);
      continue;
    }
    accept(ranges);
    for (const auto& [partition, range] : ranges)
      if (range.next < range.end)
        reached[partition] = range.end;  // leave the single record for the next page
      else if (range.resume)
        reached[partition] = *range.resume;
    before = std::move(reached);
    if (!is_done) break;
    has_moved = true;
    step = std::min(step * 4, longest_step);
  }
  boost::json::object answer = take_json();
  answer["before"] = positions_text(before);
  answer["at_start"] = is_at_start;
  co_return boost::json::value(std::move(answer));
}

// Looks up offsets for all partitions, or for those in a list such as "0,2".
task<client_result<Positions>> Reading::find(int64_t timestamp, const std::string& partitions) {
  MOLDAU_CO_TRY(const auto topic, co_await cluster_.topic(topic_, false, false));
  const auto chosen = parse_partition_list(partitions.empty() ? "x" : "x:" + partitions);
  if (!chosen) co_return fail(invalid_question("'partitions' must have the form 0,2,5-7"));
  std::vector<client::OffsetQuery> queries;
  for (size_t i = 0; i < topic->partitions.size(); ++i) {
    const auto index = static_cast<int32_t>(i);
    const bool is_wanted = chosen->partitions.empty() || std::ranges::binary_search(chosen->partitions, index);
    if (is_wanted && topic->partitions[i].leader_id >= 0) queries.push_back({{topic_, index}, timestamp});
  }
  MOLDAU_CO_TRY(auto found, co_await client::find_offsets(cluster_, queries, isolation_));
  Positions positions;
  for (const client::FoundOffset& one : found) {
    if (one.error) co_return fail(client::Error(*one.error));
    if (one.offset >= 0) positions[one.partition.partition] = one.offset;
  }
  co_return positions;
}

std::optional<Bytes> bytes_in(const boost::json::object& json, const std::string& name) {
  if (const auto* text = json.if_contains(name); text != nullptr && text->is_string())
    return to_bytes(std::string_view(text->get_string()));
  if (const auto* encoded = json.if_contains(name + "_base64"); encoded != nullptr && encoded->is_string())
    return from_base64(std::string_view(encoded->get_string()));
  return std::nullopt;
}

}  // namespace

// Waits up to `wait_ms` for a record at the `next` positions. Polls ListOffsets, because a long-polling Fetch would
// need a memory reservation.
task<void> wait_for_records(client::Cluster& cluster, const Question& question) {
  const auto positions = parse_positions(question.argument("next"));
  if (!positions || positions->empty()) co_return;
  Reading reading(cluster, question);
  runtime::Shard& shard = runtime::Shard::current();
  const int64_t deadline_ms = shard.now_ms() + question.number("wait_ms", 0, 0, 20'000);
  while (shard.now_ms() < deadline_ms && !question.cancelled.stop_requested()) {
    const auto ends = co_await reading.find(client::latest_offset, "");
    if (!ends) co_return;  // read_records() will report the error
    for (const auto& [partition, offset] : *positions)
      if (const auto end = ends->find(partition); end != ends->end() && offset < end->second) co_return;
    co_await runtime::sleep_ms(follow_interval_ms);
  }
}

// Reads forward from the `next` positions, backward from the `before` positions, or forward from `from`, which is
// "start", a timestamp in epoch milliseconds, or an offset ("@17"). By default, reads backward from the end.
task<Reply> read_records(client::Cluster& cluster, const Question& question) {
  Reading reading(cluster, question);
  const std::string partitions(question.argument("partitions"));
  for (const std::string_view way : {"next", "before"}) {
    const std::string_view text = question.argument(way);
    if (text.empty()) continue;
    const auto positions = parse_positions(text);
    if (!positions) co_return fail(invalid_question(fmt::format("'{}' must have the form 0:120,1:7", way)));
    co_return co_await (way == "next" ? reading.forward(*positions) : reading.back(*positions));
  }
  const std::string_view from = question.argument("from");
  if (from.empty()) {
    MOLDAU_CO_TRY(auto ends, co_await reading.find(client::latest_offset, partitions));
    const std::string next = positions_text(ends);
    MOLDAU_CO_TRY(auto answer, co_await reading.back(std::move(ends)));
    answer.get_object()["next"] = next;
    co_return answer;
  }
  MOLDAU_CO_TRY(Positions starts, co_await reading.find(client::earliest_offset, partitions));
  if (from != "start") {
    int64_t number = -1;
    const std::string_view digits = from.substr(from.starts_with('@') ? 1 : 0);
    if (std::from_chars(digits.data(), digits.data() + digits.size(), number).ptr != digits.data() + digits.size() ||
        number < 0)
      co_return fail(invalid_question("'from' must be start, a timestamp in milliseconds, or an offset such as @17"));
    MOLDAU_CO_TRY(const Positions ends, co_await reading.find(client::latest_offset, partitions));
    Positions by_time;
    if (!from.starts_with('@')) {
      MOLDAU_CO_TRY(by_time, co_await reading.find(number, partitions));
    }
    for (auto& [partition, offset] : starts) {
      const auto end = ends.find(partition);
      if (end == ends.end()) continue;
      const auto found = by_time.find(partition);
      const int64_t wanted = from.starts_with('@') ? number : found == by_time.end() ? end->second : found->second;
      offset = std::clamp(wanted, offset, std::max(offset, end->second));
    }
  }
  co_return co_await reading.forward(std::move(starts));
}

task<Reply> write_record(client::Cluster& cluster, const Question& question) {
  client::OutgoingRecord record{
      .topic = question.path[1], .key = bytes_in(question.body, "key"), .value = bytes_in(question.body, "value")};
  if (const auto* partition = question.body.if_contains("partition"); partition != nullptr && partition->is_int64())
    record.partition = static_cast<int32_t>(std::clamp<int64_t>(partition->get_int64(), INT32_MIN, INT32_MAX));
  if (const auto* headers = question.body.if_contains("headers"); headers != nullptr && headers->is_array())
    for (const auto& header : headers->get_array()) {
      const auto* name = header.is_object() ? header.get_object().if_contains("name") : nullptr;
      if (name == nullptr || !name->is_string()) co_return fail(invalid_question("a header has no name"));
      record.headers.emplace_back(std::string(name->get_string()), bytes_in(header.get_object(), "value"));
    }
  std::optional<client_result<client::Delivery>> outcome;
  client::Producer producer(cluster, {.linger_ms = 0, .delivery_timeout_ms = 10'000, .allow_auto_create = false});
  const auto queued =
      co_await producer.send(std::move(record), [&outcome](const auto& delivered) { outcome = delivered; });
  co_await producer.close();
  if (!queued) co_return fail(client::Error(queued.error()));
  MOLDAU_ASSERT_MSG(outcome.has_value(), "the producer closed without invoking the delivery callback");
  if (!*outcome) co_return fail(client::Error(outcome->error()));
  co_return boost::json::value(
      boost::json::object{{"partition", (*outcome)->partition}, {"offset", known((*outcome)->offset)}});
}

}  // namespace moldau::cli::console
