// Reads records. A request reads forward from given offsets, or backward from the end. The response
// includes the offsets for the next request, so that the UI can tail a topic or search all of it. Each request is
// bounded in bytes and time.
#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <chrono>
#include <map>
#include <tuple>
#include <utility>

#include "base/text.h"
#include "client/fetcher.h"
#include "client/offsets.h"
#include "client/record_counts.h"
#include "console/api/handlers.h"
#include "console/api/record_json.h"
#include "doctor/tier_settings.h"
#include "tooling/partition_list.h"
#include "tooling/record_filter.h"

namespace moldau::console {

namespace {

using client::FetchedRecord;
using client::TopicPartition;

constexpr int64_t max_read_time_us = 3'000'000;
constexpr int64_t max_overtime_us = 7'000'000;    // for slow schemas; it ends a read within a fetch response
constexpr int64_t max_searched_bytes = 32 << 20;  // key and value bytes searched per read
constexpr size_t max_result_bytes = 2 << 20;      // per response; at least one record is always returned
constexpr int64_t tail_poll_interval_ms = 200;
constexpr int64_t max_backward_step = 20'000;  // records per partition in one backward step

// Offsets by partition, encoded as "0:120,2:7" in requests and responses.
using Positions = std::map<int32_t, int64_t>;

std::optional<Positions> parse_positions(std::string_view text) {
  Positions positions;
  for (const std::string_view entry : parts_of(text, ',')) {
    const size_t colon = entry.find(':');
    const auto partition = parse_number<int32_t>(entry.substr(0, colon), 0);
    const auto offset = parse_number(entry.substr(colon + 1), 0);
    if (colon == std::string_view::npos || !partition || !offset) return std::nullopt;
    positions[*partition] = *offset;
  }
  return positions;
}

std::string positions_text(const Positions& positions) {
  std::string text;
  for (const auto& [partition, offset] : positions)
    text += fmt::format("{}{}:{}", text.empty() ? "" : ",", partition, offset);
  return text;
}

// A record filter. A record matches if its key, value and headers contain the respective strings, as bytes or once
// decoded; empty strings match anything.
struct Filter {
  std::string_view key;
  std::string_view value;
  std::string_view header;  // a name, or NAME=VALUE

  tooling::FieldFilter fields;

  [[nodiscard]] bool matches(const FetchedRecord& record, const tooling::DecodedRecord& decoded) const {
    const size_t equals = header.find('=');
    bool has_header = header.empty();
    for (size_t i = 0; !has_header && i < record.headers.size(); ++i)
      has_header = record.headers[i].first == header.substr(0, equals) &&
                   (equals == std::string_view::npos ||
                    tooling::contains_text(record.headers[i].second, decoded.header(i), header.substr(equals + 1)));
    return has_header && tooling::contains_text(record.key, decoded.key, key) &&
           tooling::contains_text(record.value, decoded.value, value) && fields.matches(record, decoded);
  }
};

struct ScanRange {
  int64_t next = 0;
  int64_t end = 0;         // exclusive
  int64_t scanned = 0;     // records scanned
  size_t match_count = 0;  // records that matched the filter
  int64_t time_ms = -1;    // largest timestamp among the matches
  // If matches were dropped from the response, the offset at which the next request must resume.
  std::optional<int64_t> resume_offset;
};
using ScanRanges = std::map<int32_t, ScanRange>;

struct Match {
  int32_t partition = -1;
  int64_t offset = -1;
  int64_t time_ms = -1;        // timestamp, adjusted to be monotonic within the partition
  int64_t scanned_before = 0;  // records scanned earlier in this partition
  size_t memory_bytes = 0;
  boost::json::object json;

  [[nodiscard]] auto sort_key() const { return std::tuple(time_ms, partition, offset); }
};

class RecordScanner {
 public:
  RecordScanner(client::Cluster& cluster, const ApiRequest& request)
      : cluster_(cluster),
        codec_(*request.codec),
        canceled_(request.canceled),
        topic_(request.path[1]),
        filter_{.key = request.query_parameter("key"),
                .value = request.query_parameter("value"),
                .header = request.query_parameter("header"),
                .fields = {}},
        isolation_(request.query_parameter("committed") == "1" ? client::Isolation::read_committed
                                                               : client::Isolation::read_uncommitted),
        is_full_record_(request.query_parameter("whole") == "1"),
        is_local_only_(request.query_parameter("local") == "1"),
        limit_(static_cast<size_t>(request.int_query_parameter("limit", 50, 1, 1000))),
        shard_(runtime::Shard::current()),
        deadline_us_(shard_.now_us() + max_read_time_us) {}

  // Reads the parameters that can be invalid.
  client_result<> configure(const ApiRequest& request);
  task<ApiResult> read_forward(Positions from);
  task<ApiResult> read_backward(Positions before);
  task<client_result<Positions>> lookup_offsets(int64_t timestamp, const std::string& partitions);

 private:
  // Scans `ranges` and collects matching records in `matches_`, until no range can contribute more records or the byte
  // or time limit is reached. Returns false if a limit was reached.
  task<client_result<bool>> scan(ScanRanges& ranges);
  // Applies the filter to one record. Returns false, without consuming the record, if its range cannot contribute any
  // more records.
  bool scan_record(ScanRanges& ranges, int32_t partition, const FetchedRecord& record);
  // Sorts `matches_` in read order and drops the matches that do not fit in the response. Sets the resume offset of
  // each range that lost a match.
  void trim_matches(ScanRanges& ranges);
  // Moves `matches_` into the response.
  void append_matches_to_response(ScanRanges& ranges);
  [[nodiscard]] bool is_past_deadline() const { return shard_.read_clock_us() >= deadline_us_; }
  // Tells aborted and open transactions from committed ones, which a read_uncommitted fetch does not.
  task<void> mark_transactions();
  [[nodiscard]] boost::json::object take_json();

  client::Cluster& cluster_;
  serde::RecordCodec& codec_;
  std::stop_token canceled_;
  std::string topic_;
  Filter filter_;
  tooling::RecordTypes types_;
  client::Isolation isolation_;
  bool is_full_record_;
  bool is_local_only_;  // a backward read stops before records that the broker would have to download
  size_t limit_;
  runtime::Shard& shard_;
  int64_t deadline_us_;
  bool is_forward_ = true;
  std::vector<Match> matches_;  // collected by the current scan()
  size_t match_bytes_ = 0;
  std::optional<Match> first_dropped_;  // sort key of the first dropped match; later matches must be dropped too
  boost::json::array records_;          // response records
  size_t response_bytes_ = 0;
  std::string undecoded_reason_;  // set if a record might have matched, had it been decoded
  int64_t scanned_ = 0;
  int64_t scanned_bytes_ = 0;
};

client_result<> RecordScanner::configure(const ApiRequest& request) {
  auto fields = tooling::FieldFilter::parse(request.query_parameter("where"));
  if (!fields) return fail(bad_request(fields.error()));
  filter_.fields = *std::move(fields);
  types_ = {.key = std::string(request.query_parameter("key_type")),
            .value = std::string(request.query_parameter("value_type")),
            .headers = {}};
  for (const std::string& entry : list_entries(request.query_parameter("header_types")))
    if (const auto added = types_.add_header(entry); !added) return fail(bad_request(added.error()));
  return {};
}

task<void> RecordScanner::mark_transactions() {
  std::vector<client::CountQuery> queries;
  std::vector<boost::json::object*> marked;
  for (boost::json::value& entry : records_) {
    boost::json::object& record = entry.get_object();
    if (!record.contains("transaction")) continue;
    const int64_t offset = record["offset"].to_number<int64_t>();
    queries.push_back({{topic_, record["partition"].to_number<int32_t>()}, offset, offset + 1, true});
    marked.push_back(&record);
  }
  const auto counts = co_await client::count_records(cluster_, queries);
  for (size_t i = 0; counts && i < queries.size(); ++i) {
    const auto& count = (*counts)[i];
    if (!count || count->is_estimate || count->is_first_remote || queries[i].from_offset < count->start_offset)
      continue;
    // Behind an open transaction, one that has been aborted looks the same.
    (*marked[i])["transaction"] = count->records > 0                              ? "committed"
                                  : queries[i].from_offset < count->stable_offset ? "aborted"
                                                                                  : "uncommitted";
  }
}

boost::json::object RecordScanner::take_json() {
  boost::json::object json{{"scanned", scanned_}};
  json["records"] = std::move(records_);
  if (!undecoded_reason_.empty()) json["undecoded_reason"] = undecoded_reason_;
  return json;
}

task<client_result<bool>> RecordScanner::scan(ScanRanges& ranges) {
  const auto bytes_per_partition = (4 << 20) / static_cast<int32_t>(std::max<size_t>(1, ranges.size()));
  client::Fetcher fetcher(
      cluster_, client::for_preview({.isolation = isolation_,
                                     .partition_max_bytes = std::clamp(bytes_per_partition, 16 << 10, 1 << 20)}));
  for (const auto& [partition, range] : ranges)
    if (range.next < range.end) fetcher.assign({topic_, partition}, range.next);
  scanned_bytes_ = 0;
  // Always poll at least once, so that every request makes progress.
  for (bool is_first = true; !fetcher.positions().empty(); is_first = false) {
    if (canceled_.stop_requested()) co_return fail(bad_request("the client has closed the connection"));
    if (!is_first && (scanned_bytes_ >= max_searched_bytes || is_past_deadline())) co_return false;
    MOLDAU_CO_TRY(const auto fetched, co_await fetcher.poll(100));
    for (const client::FetchedPartition& entry : fetched) {
      ScanRange& range = ranges.at(entry.partition.partition);
      // The records may have been deleted since the range was chosen.
      const bool is_deleted = entry.error && entry.error->code == protocol::ErrorCode::offset_out_of_range;
      if (entry.error && !is_deleted) co_return fail(client::Error(*entry.error));
      const std::chrono::microseconds time_left(deadline_us_ + max_overtime_us - shard_.read_clock_us());
      auto unread = entry.records.begin();
      bool is_interrupted = false;
      co_await tooling::run_with_codec(cluster_.environment(), codec_, [&] {
        const auto limit = std::chrono::steady_clock::now() + time_left;
        while (!is_interrupted && unread != entry.records.end() &&
               scan_record(ranges, entry.partition.partition, *unread))
          is_interrupted = ++unread != entry.records.end() &&
                           (std::chrono::steady_clock::now() > limit || canceled_.stop_requested());
      });
      const bool has_enough = unread != entry.records.end();
      range.next = is_deleted ? range.end : std::min(has_enough ? unread->offset : entry.next_offset, range.end);
      if (is_interrupted || (shard_.read_clock_us() > deadline_us_ + max_overtime_us && range.next < range.end))
        co_return false;
      if (has_enough || range.next == range.end || (is_forward_ && range.match_count >= limit_))
        fetcher.unassign(entry.partition);
    }
  }
  co_return true;
}

bool RecordScanner::scan_record(ScanRanges& ranges, int32_t partition, const FetchedRecord& record) {
  ScanRange& range = ranges.at(partition);
  if (record.offset >= range.end || (is_forward_ && (range.resume_offset || range.match_count >= limit_))) return false;
  scanned_bytes_ += static_cast<int64_t>(record.key_bytes() + record.value_bytes());
  const tooling::DecodedRecord decoded = tooling::decode_record(codec_, topic_, record, types_);
  const bool is_match = filter_.matches(record, decoded);
  for (const auto& [part, field] : {std::pair(filter_.key, &decoded.key), std::pair(filter_.value, &decoded.value)})
    if (!is_match && (!part.empty() || !filter_.fields.is_empty()) && !field->error.empty())
      undecoded_reason_ = field->error;
  if (is_match) {
    range.time_ms = std::max(range.time_ms, record.timestamp_ms);
    Match entry{
        .partition = partition, .offset = record.offset, .time_ms = range.time_ms, .scanned_before = range.scanned};
    entry.json = record_json(partition, record, decoded, is_full_record_, entry.memory_bytes);
    if (record.is_transactional) entry.json["transaction"] = "unknown";
    match_bytes_ += entry.memory_bytes;
    matches_.push_back(std::move(entry));
    ++range.match_count;
  }
  ++range.scanned;
  if (match_bytes_ > 2 * max_result_bytes) trim_matches(ranges);
  return true;
}

void RecordScanner::trim_matches(ScanRanges& ranges) {
  const auto precedes = [this](const Match& a, const Match& b) {
    return is_forward_ ? a.sort_key() < b.sort_key() : a.sort_key() > b.sort_key();
  };
  std::ranges::sort(matches_, precedes);
  while (matches_.size() > 1) {
    Match& last = matches_.back();
    const bool fits = response_bytes_ + match_bytes_ <= max_result_bytes && (!is_forward_ || matches_.size() <= limit_);
    if (fits && (!first_dropped_ || precedes(last, *first_dropped_))) return;
    ScanRange& range = ranges.at(last.partition);
    if (!is_forward_) {
      range.resume_offset = std::max(range.resume_offset.value_or(0), last.offset + 1);
    } else if (!range.resume_offset || last.offset < *range.resume_offset) {
      range.resume_offset = last.offset;
      range.scanned = last.scanned_before;
    }
    match_bytes_ -= last.memory_bytes;
    if (!first_dropped_ || precedes(last, *first_dropped_))
      first_dropped_ = Match{.partition = last.partition, .offset = last.offset, .time_ms = last.time_ms};
    matches_.pop_back();
  }
}

void RecordScanner::append_matches_to_response(ScanRanges& ranges) {
  trim_matches(ranges);
  if (!is_forward_) std::ranges::reverse(matches_);
  for (Match& entry : std::exchange(matches_, {})) records_.push_back(std::move(entry.json));
  response_bytes_ += std::exchange(match_bytes_, 0);
  for (const auto& [partition, range] : ranges) scanned_ += range.scanned;
}

task<ApiResult> RecordScanner::read_forward(Positions from) {
  MOLDAU_CO_TRY(const auto ends, co_await lookup_offsets(client::latest_offset, ""));
  ScanRanges ranges;
  for (const auto& [partition, offset] : from)
    if (const auto end = ends.find(partition); end != ends.end())
      ranges[partition] = {offset, std::max(offset, end->second)};
  MOLDAU_CO_CHECK(co_await scan(ranges));
  append_matches_to_response(ranges);
  bool is_at_end = true;
  for (const auto& [partition, range] : ranges) {
    from[partition] = range.resume_offset.value_or(range.next);
    is_at_end = is_at_end && from[partition] >= range.end;
  }
  co_await mark_transactions();
  boost::json::object response = take_json();
  response["next"] = positions_text(from);
  response["at_end"] = is_at_end;
  co_return boost::json::value(std::move(response));
}

task<ApiResult> RecordScanner::read_backward(Positions before) {
  is_forward_ = false;
  MOLDAU_CO_TRY(const auto log_starts, co_await lookup_offsets(client::earliest_offset, ""));
  Positions starts = log_starts;
  if (is_local_only_) {
    MOLDAU_CO_TRY(starts, co_await lookup_offsets(client::earliest_local_offset, ""));
  }
  MOLDAU_CO_TRY(const auto ends, co_await lookup_offsets(client::latest_offset, ""));
  for (auto& [partition, offset] : before)
    if (const auto end = ends.find(partition); end != ends.end()) offset = std::min(offset, end->second);
  int64_t step = std::max<int64_t>(1, static_cast<int64_t>(limit_ / std::max<size_t>(1, before.size())));
  bool is_at_start = false;
  bool has_progressed = false;
  while (!has_progressed ||
         (records_.size() < limit_ && response_bytes_ < max_result_bytes && !first_dropped_ && !is_past_deadline())) {
    ScanRanges ranges;
    Positions next_positions = before;
    for (auto& [partition, offset] : next_positions) {
      const auto start = starts.find(partition);
      if (start == starts.end() || offset <= start->second) continue;
      ranges[partition] = {std::max(start->second, offset - step), offset};
      offset = ranges[partition].next;
    }
    is_at_start = ranges.empty();
    if (is_at_start) break;
    MOLDAU_CO_TRY(const bool is_done, co_await scan(ranges));
    if (!is_done && step > 1) {
      // The scan hit its byte or time limit, so only the older records of this step were read. The newest records must
      // be returned first, so discard the matches and retry with a smaller step.
      matches_.clear();
      match_bytes_ = 0;
      first_dropped_.reset();
      step = std::max<int64_t>(1, step / 8);
      continue;
    }
    append_matches_to_response(ranges);
    for (const auto& [partition, range] : ranges)
      if (range.next < range.end)
        next_positions[partition] = range.end;  // this step's only record was not read; leave it for the next page
      else if (range.resume_offset)
        next_positions[partition] = *range.resume_offset;
    before = std::move(next_positions);
    if (!is_done) break;
    has_progressed = true;
    step = std::min(step * 4, max_backward_step);
  }
  co_await mark_transactions();
  boost::json::object response = take_json();
  response["before"] = positions_text(before);
  const bool has_remote_records = is_local_only_ && std::ranges::any_of(before, [&log_starts](const auto& position) {
                                    const auto start = log_starts.find(position.first);
                                    return start != log_starts.end() && start->second < position.second;
                                  });
  response["at_start"] = is_at_start && !has_remote_records;
  if (is_local_only_) response["at_local_start"] = is_at_start && has_remote_records;
  co_return boost::json::value(std::move(response));
}

// Looks up offsets for all partitions, or for those in a list such as "0,2".
task<client_result<Positions>> RecordScanner::lookup_offsets(int64_t timestamp, const std::string& partitions) {
  MOLDAU_CO_TRY(const auto topic, co_await cluster_.topic(topic_, false, false));
  const auto selection = tooling::parse_partition_list(partitions.empty() ? "x" : "x:" + partitions);
  if (!selection) co_return fail(bad_request("'partitions' must have the form 0,2,5-7"));
  std::vector<client::OffsetQuery> queries;
  for (size_t i = 0; i < topic->partitions.size(); ++i) {
    const auto index = static_cast<int32_t>(i);
    const bool is_selected = selection->partitions.empty() || std::ranges::binary_search(selection->partitions, index);
    if (is_selected && topic->partitions[i].leader_id >= 0) queries.push_back({{topic_, index}, timestamp});
  }
  MOLDAU_CO_TRY(auto found, co_await client::find_offsets(cluster_, queries, isolation_));
  Positions positions;
  for (const client::ListOffsetsResult& entry : found) {
    if (entry.error) co_return fail(client::Error(*entry.error));
    if (entry.offset >= 0) positions[entry.partition.partition] = entry.offset;
  }
  co_return positions;
}

}  // namespace

// Waits up to `wait_ms` for a record at the `next` positions. Polls ListOffsets, because a long-polling Fetch would
// need a memory reservation.
task<void> wait_for_records(client::Cluster& cluster, const ApiRequest& request) {
  const auto positions = parse_positions(request.query_parameter("next"));
  if (!positions || positions->empty()) co_return;
  RecordScanner scanner(cluster, request);
  runtime::Shard& shard = runtime::Shard::current();
  const int64_t deadline_ms = shard.now_ms() + request.int_query_parameter("wait_ms", 0, 0, 20'000);
  while (shard.now_ms() < deadline_ms && !request.canceled.stop_requested()) {
    const auto ends = co_await scanner.lookup_offsets(client::latest_offset, "");
    if (!ends) co_return;  // read_records() will report the error
    for (const auto& [partition, offset] : *positions)
      if (const auto end = ends->find(partition); end != ends->end() && offset < end->second) co_return;
    co_await runtime::sleep_ms(tail_poll_interval_ms);
  }
}

// Reads forward from the `next` positions, backward from the `before` positions, or forward from `from`, which is
// "start", a timestamp in epoch milliseconds, or an offset ("@17"). By default, reads backward from the end.
task<ApiResult> read_records(client::Cluster& cluster, const ApiRequest& request) {
  RecordScanner scanner(cluster, request);
  MOLDAU_CO_CHECK(scanner.configure(request));
  const std::string partitions(request.query_parameter("partitions"));
  for (const std::string_view direction : {"next", "before"}) {
    const std::string_view text = request.query_parameter(direction);
    if (text.empty()) continue;
    const auto positions = parse_positions(text);
    if (!positions) co_return fail(bad_request(fmt::format("'{}' must have the form 0:120,1:7", direction)));
    if (direction == "next") co_return co_await scanner.read_forward(*positions);
    co_return co_await scanner.read_backward(*positions);
  }
  const std::string_view from = request.query_parameter("from");
  if (from.empty()) {
    MOLDAU_CO_TRY(auto ends, co_await scanner.lookup_offsets(client::latest_offset, partitions));
    const std::string next = positions_text(ends);
    MOLDAU_CO_TRY(auto response, co_await scanner.read_backward(std::move(ends)));
    response.get_object()["next"] = next;
    co_return response;
  }
  MOLDAU_CO_TRY(Positions starts, co_await scanner.lookup_offsets(client::earliest_offset, partitions));
  if (from != "start") {
    const int64_t number = parse_number(from.substr(from.starts_with('@') ? 1 : 0)).value_or(-1);
    if (number < 0)
      co_return fail(bad_request("'from' must be start, a timestamp in milliseconds, or an offset such as @17"));
    MOLDAU_CO_TRY(const Positions ends, co_await scanner.lookup_offsets(client::latest_offset, partitions));
    Positions by_time;
    if (!from.starts_with('@')) {
      MOLDAU_CO_TRY(by_time, co_await scanner.lookup_offsets(number, partitions));
    }
    for (auto& [partition, offset] : starts) {
      const auto end = ends.find(partition);
      if (end == ends.end()) continue;
      const auto found = by_time.find(partition);
      const int64_t target = from.starts_with('@') ? number : found == by_time.end() ? end->second : found->second;
      offset = std::clamp(target, offset, std::max(offset, end->second));
    }
  }
  co_return co_await scanner.read_forward(std::move(starts));
}

}  // namespace moldau::console
