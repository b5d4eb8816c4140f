// Reads and writes records. A question reads forward, from given offsets on, or back from the end; answers say where
// the next one goes on, so that the page can follow a topic or search all of it. Each answer is bounded in bytes and
// time.
#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <charconv>
#include <map>
#include <tuple>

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
constexpr int64_t most_bytes = 32 << 20;    // of keys and values
constexpr size_t preview_bytes = 8 * 1024;  // of a key or value, unless the page asks for all of it
constexpr int64_t longest_step = 20'000;    // records of a partition that are read at once when going back

// Offsets by partition: "0:120,2:7" in questions and answers.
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

// Which records the page wants: each part that is not empty must be in them.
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

// The beginning of a long text, without half a character at its end.
Bytes beginning_of(const Bytes& bytes) {
  Bytes beginning(bytes.begin(), bytes.begin() + preview_bytes);
  for (int i = 0; i < 3 && !is_utf8(as_text(beginning)); ++i) beginning.pop_back();
  return is_utf8(as_text(beginning)) ? beginning : Bytes(bytes.begin(), bytes.begin() + preview_bytes);
}

void put_part(boost::json::object& json, std::string_view name, const std::optional<Bytes>& bytes, bool is_whole) {
  const bool is_cut = bytes && !is_whole && bytes->size() > preview_bytes;
  put_bytes(json, name, is_cut ? std::optional(beginning_of(*bytes)) : bytes);
  json[fmt::format("{}_size", name)] = bytes ? boost::json::value(bytes->size()) : nullptr;
}

boost::json::object record_json(int32_t partition, const FetchedRecord& record, bool is_whole) {
  boost::json::object json{
      {"partition", partition}, {"offset", record.offset}, {"timestamp", known(record.timestamp_ms)}};
  put_part(json, "key", record.key, is_whole);
  put_part(json, "value", record.value, is_whole);
  boost::json::array headers;
  for (const auto& [name, value] : record.headers) {
    boost::json::object header{{"name", name}};
    put_part(header, "value", value, is_whole);
    headers.push_back(std::move(header));
  }
  json["headers"] = std::move(headers);
  return json;
}

struct Range {
  int64_t next = 0;
  int64_t end = 0;       // behind the last record
  int64_t scanned = 0;   // records
  size_t found = 0;      // of them, those that the filter admits
  int64_t time_ms = -1;  // of the latest of them
};
using Ranges = std::map<int32_t, Range>;

struct Found {
  int32_t partition = -1;
  int64_t offset = -1;
  int64_t time_ms = -1;        // never less than that of the record before it in its partition
  int64_t scanned_before = 0;  // records of its partition
  boost::json::object json;
};

class Reading {
 public:
  Reading(client::Cluster& cluster, const Question& question)
      : cluster_(cluster),
        topic_(question.path[1]),
        filter_{.key = question.argument("key"),
                .value = question.argument("value"),
                .header = question.argument("header")},
        isolation_(question.argument("committed") == "1" ? client::Isolation::read_committed
                                                         : client::Isolation::read_uncommitted),
        is_whole_(question.argument("whole") == "1"),
        limit_(static_cast<size_t>(question.number("limit", 50, 1, 1000))),
        deadline_us_(runtime::Shard::current().now_us() + longest_reading_us) {}

  task<Reply> forward(Positions from, int64_t wait_ms);
  task<Reply> back(Positions before);
  task<client_result<Positions>> find(int64_t timestamp, const std::string& partitions);

 private:
  // Reads until each range has given `most_of_each` records or is at its end, or, unless it `must_finish`, until the
  // answer is large or late. Returns whether it has read all that.
  task<client_result<bool>> read(Ranges& ranges, size_t most_of_each, bool must_finish);
  // Puts the records in the order of their times, and gives those beyond the limit back to their ranges.
  void merge(Ranges& ranges);
  [[nodiscard]] bool is_out_of_time() const { return runtime::Shard::current().read_clock_us() >= deadline_us_; }
  [[nodiscard]] boost::json::object json() const;

  client::Cluster& cluster_;
  std::string topic_;
  Filter filter_;
  client::Isolation isolation_;
  bool is_whole_;
  size_t limit_;
  int64_t deadline_us_;
  std::vector<Found> records_;
  int64_t scanned_ = 0;
  int64_t bytes_ = 0;
};

boost::json::object Reading::json() const {
  boost::json::array records;
  for (const Found& one : records_) records.push_back(one.json);
  return {{"records", std::move(records)}, {"scanned", scanned_}};
}

task<client_result<bool>> Reading::read(Ranges& ranges, size_t most_of_each, bool must_finish) {
  constexpr int32_t answer_bytes = 8 << 20;
  const auto share = answer_bytes / static_cast<int32_t>(std::max<size_t>(1, ranges.size()));
  client::Fetcher fetcher(cluster_, {.isolation = isolation_,
                                     .max_bytes = answer_bytes,
                                     .partition_max_bytes = std::clamp(share, 16 << 10, 1 << 20),
                                     .is_observer = true});
  for (const auto& [partition, range] : ranges)
    if (range.next < range.end) fetcher.assign({topic_, partition}, range.next);
  while (!fetcher.positions().empty()) {
    if (!must_finish && (bytes_ >= most_bytes || is_out_of_time())) co_return false;
    MOLDAU_CO_TRY(const auto fetched, co_await fetcher.poll(100));
    for (const client::FetchedPartition& one : fetched) {
      Range& range = ranges.at(one.partition.partition);
      // Deleted since the range was chosen.
      const bool is_gone = one.error && one.error->code == protocol::ErrorCode::offset_out_of_range;
      if (one.error && !is_gone) co_return fail(client::Error(*one.error));
      int64_t next = is_gone ? range.end : one.next_offset;
      for (const FetchedRecord& record : one.records) {
        if (record.offset >= range.end) break;
        if (range.found >= most_of_each) {
          next = record.offset;
          break;
        }
        bytes_ +=
            static_cast<int64_t>((record.key ? record.key->size() : 0) + (record.value ? record.value->size() : 0));
        if (filter_.admits(record)) {
          range.time_ms = std::max(range.time_ms, record.timestamp_ms);
          records_.push_back({.partition = one.partition.partition,
                              .offset = record.offset,
                              .time_ms = range.time_ms,
                              .scanned_before = range.scanned,
                              .json = record_json(one.partition.partition, record, is_whole_)});
          ++range.found;
        }
        ++range.scanned;
      }
      range.next = std::min(next, range.end);
      fetcher.unassign(one.partition);
      if (range.next < range.end && range.found < most_of_each) fetcher.assign(one.partition, range.next);
    }
  }
  co_return true;
}

void Reading::merge(Ranges& ranges) {
  std::ranges::sort(records_, {}, [](const Found& one) { return std::tuple(one.time_ms, one.partition, one.offset); });
  for (; records_.size() > limit_; records_.pop_back()) {
    const Found& last = records_.back();
    Range& range = ranges.at(last.partition);
    range.next = last.offset;
    range.scanned = last.scanned_before;
  }
}

task<Reply> Reading::forward(Positions from, int64_t wait_ms) {
  MOLDAU_CO_TRY(const auto ends, co_await find(client::latest_offset, ""));
  Ranges ranges;
  bool has_new = false;
  for (const auto& [partition, offset] : from) {
    const auto end = ends.find(partition);
    if (end == ends.end()) continue;
    ranges[partition] = {offset, std::max(offset, end->second)};
    has_new = has_new || offset < end->second;
  }
  if (!has_new && wait_ms > 0) {
    // Whatever comes ends the wait; the page asks again at once.
    client::Fetcher fetcher(cluster_, {.isolation = isolation_, .max_bytes = 1, .is_observer = true});
    for (const auto& [partition, range] : ranges) fetcher.assign({topic_, partition}, range.next);
    if (!ranges.empty()) MOLDAU_CO_CHECK(co_await fetcher.poll(static_cast<int32_t>(wait_ms)));
  }
  MOLDAU_CO_CHECK(co_await read(ranges, limit_, false));
  merge(ranges);
  bool is_at_end = true;
  for (const auto& [partition, range] : ranges) {
    from[partition] = range.next;
    scanned_ += range.scanned;
    is_at_end = is_at_end && range.next >= range.end;
  }
  boost::json::object answer = json();
  answer["next"] = positions_text(from);
  answer["at_end"] = is_at_end;
  co_return boost::json::value(std::move(answer));
}

task<Reply> Reading::back(Positions before) {
  MOLDAU_CO_TRY(const auto starts, co_await find(client::earliest_offset, ""));
  int64_t step = std::max<int64_t>(1, static_cast<int64_t>(limit_ / std::max<size_t>(1, before.size())));
  bool is_at_start = false;
  while (records_.size() < limit_ && !is_out_of_time()) {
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
    const size_t had = records_.size();
    bytes_ = 0;
    MOLDAU_CO_TRY(const bool is_done, co_await read(ranges, SIZE_MAX, step == 1));
    if (!is_done) {
      // Large records: what was read is the older part of the step, and the newer one must come first.
      records_.erase(records_.begin() + static_cast<ptrdiff_t>(had), records_.end());
      step = std::max<int64_t>(1, step / 8);
      deadline_us_ = runtime::Shard::current().now_us() + longest_reading_us;
      continue;
    }
    for (const auto& [partition, range] : ranges) scanned_ += range.scanned;
    before = std::move(reached);
    step = std::min(step * 4, longest_step);
  }
  boost::json::object answer = json();
  answer["before"] = positions_text(before);
  answer["at_start"] = is_at_start;
  co_return boost::json::value(std::move(answer));
}

// Of all partitions, or of those in the list "0,2".
task<client_result<Positions>> Reading::find(int64_t timestamp, const std::string& partitions) {
  MOLDAU_CO_TRY(const auto topic, co_await cluster_.topic(topic_, false, false));
  const auto chosen = parse_partition_list(partitions.empty() ? "x" : "x:" + partitions);
  if (!chosen) co_return fail(invalid_question("partitions are written as 0,2,5-7"));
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

// `next`: on from these positions; `before`: back from them; `from`: on from "start", or from the first record of that
// time (ms since 1970) or offset ("@17"). Otherwise back from the end.
task<Reply> read_records(client::Cluster& cluster, const Question& question) {
  Reading reading(cluster, question);
  const std::string partitions(question.argument("partitions"));
  for (const std::string_view way : {"next", "before"}) {
    const std::string_view text = question.argument(way);
    if (text.empty()) continue;
    const auto positions = parse_positions(text);
    if (!positions) co_return fail(invalid_question(fmt::format("{} is not written as 0:120,1:7", way)));
    co_return co_await (way == "next" ? reading.forward(*positions, question.number("wait_ms", 0, 0, 20'000))
                                      : reading.back(*positions));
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
      co_return fail(invalid_question("from is neither start, a time in milliseconds, nor an offset such as @17"));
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
  co_return co_await reading.forward(std::move(starts), 0);
}

task<Reply> write_record(client::Cluster& cluster, const Question& question) {
  client::OutgoingRecord record{
      .topic = question.path[1], .key = bytes_in(question.body, "key"), .value = bytes_in(question.body, "value")};
  if (const auto* partition = question.body.if_contains("partition"); partition != nullptr && partition->is_int64())
    record.partition = static_cast<int32_t>(partition->get_int64());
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
  MOLDAU_ASSERT_MSG(outcome.has_value(), "a producer was closed before it had told the fate of a record");
  if (!*outcome) co_return fail(client::Error(outcome->error()));
  co_return boost::json::value(
      boost::json::object{{"partition", (*outcome)->partition}, {"offset", known((*outcome)->offset)}});
}

}  // namespace moldau::cli::console
