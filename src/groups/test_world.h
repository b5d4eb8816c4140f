// Test support: a coordinator shard with a clock, a log and clients. Appends commit immediately unless held back, and a
// restart replays the log. For tests and the fuzzer only.
#pragma once

#include <re2/re2.h>

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "base/alarm_level.h"
#include "base/assert.h"
#include "base/log.h"
#include "groups/coordinator_shard.h"

namespace moldau::groups {

struct LoggedRecord {
  CoordinatorRecord record;
  int64_t producer_id = -1;
  std::optional<bool> is_commit{};  // set only for a transaction marker, which has no record
};

// Creates a coordinator shard with an empty metadata image.
inline CoordinatorShard shard_for_test(GroupConfig config = {}) {
  return {std::move(config), [] { return uint64_t{0}; },
          [] { return std::make_shared<const metadata::MetadataImage>(); }};
}

class TestWorld {
 public:
  explicit TestWorld(GroupConfig config = {}) : config_(config) {
    set_log_level(LogLevel::off);
    restart();
  }

  // Replaces the shard with a new one that replays the log. Only the first `committed` records are below the high
  // watermark.
  void restart(std::size_t committed = SIZE_MAX) {
    shard_ = std::make_unique<CoordinatorShard>(
        config_, [this] { return random_ += 0x9E37'79B9'7F4A'7C15; }, [this] { return image_; });
    responses_.clear();
    held_.clear();
    for (std::size_t i = 0; i < log.size(); ++i) {
      if (i == committed) uncommitted_tail_ = shard_->begin_uncommitted();
      replay_into(*shard_, log[i]);
    }
    handle_output(shard_->finish_loading(now_ms));
  }
  // Commits or times out the records that restart() loaded above the high watermark.
  void commit_tail() { handle_output(shard_->on_committed(uncommitted_tail_, now_ms)); }
  void time_out_tail() { handle_output(shard_->on_commit_timed_out(uncommitted_tail_, now_ms)); }
  static void replay_into(CoordinatorShard& shard, const LoggedRecord& entry) {
    if (entry.is_commit) return shard.replay_transaction_marker(entry.producer_id, *entry.is_commit);
    const auto value = entry.record.value ? std::optional<ByteView>(*entry.record.value) : std::nullopt;
    shard.replay(entry.record.key, value, entry.producer_id);
  }

  // Sends a request and returns the token that identifies its response, which may arrive later.
  ReplyToken send(const Request& request, int16_t version, const std::string& client = "client") {
    const Call call{++last_token_, version, client, "/127.0.0.1", memory_alarm};
    handle_output(shard_->step(call, request, now_ms));
    if (!has_response(call.token) || !std::holds_alternative<UnresolvedRegex>(responses_.at(call.token)))
      return call.token;
    MatchedTopics matched{take_response<UnresolvedRegex>(call.token).regex, {}, image_->offset.value()};
    const re2::RE2 expression(matched.regex, re2::RE2::Quiet);
    for (const auto& [name, id] : image_->topic_ids)
      if (re2::RE2::FullMatch(name, expression)) matched.topics.push_back(name);
    return send(ConsumerHeartbeat{std::get<ConsumerHeartbeat>(request).request, matched}, version, client);
  }
  [[nodiscard]] bool has_response(ReplyToken token) const { return responses_.contains(token); }
  template <class ResponseType>
  ResponseType take_response(ReplyToken token) {
    const auto it = responses_.find(token);
    if (it == responses_.end())
      throw std::logic_error("the request has no response yet");  // an exception fails only this test
    ResponseType response = std::get<ResponseType>(it->second);
    responses_.erase(it);
    return response;
  }
  template <class ResponseType>
  const ResponseType& peek(ReplyToken token) const {
    return std::get<ResponseType>(responses_.at(token));
  }
  template <class ResponseType>
  ResponseType round_trip(const Request& request, int16_t version, const std::string& client = "client") {
    return take_response<ResponseType>(send(request, version, client));
  }

  // Advances the clock, stopping at each deadline.
  void advance(int64_t delta_ms) {
    const int64_t until = now_ms + delta_ms;
    while (shard_->next_deadline() && *shard_->next_deadline() <= until) {
      now_ms = std::max(now_ms, *shard_->next_deadline());
      handle_output(shard_->tick(now_ms));
    }
    now_ms = until;
  }

  // After hold(), appends are queued until the test completes them, oldest first, with commit(), fail() or time_out().
  void hold() { is_holding_ = true; }
  void release() {
    is_holding_ = false;
    while (!held_.empty()) commit();
  }
  void discard_held_appends() {
    is_holding_ = false;
    held_.clear();
  }
  [[nodiscard]] std::size_t held() const { return held_.size(); }
  void commit() {
    const Append append = next_held();
    write(append);
    handle_output(shard_->on_committed(append.id, now_ms));
  }
  // Fails the oldest held append and all appends after it.
  void fail(ErrorCode error) {
    const AppendId first = next_held().id;
    held_.clear();
    handle_output(shard_->on_append_failed(first, error, now_ms));
  }
  void time_out() { handle_output(shard_->on_commit_timed_out(held_.front().id, now_ms)); }

  void handle_output(Output output) {
    for (Reply& reply : output.replies) {
      const bool is_first = responses_.emplace(reply.token, std::move(reply.response)).second;
      MOLDAU_ASSERT_MSG(is_first, "a request must get only one response");
    }
    for (Append& append : output.appends) {
      if (is_holding_) {
        held_.push_back(std::move(append));
      } else {
        write(append);
        handle_output(shard_->on_committed(append.id, now_ms));
      }
    }
  }
  CoordinatorShard& shard() { return *shard_; }
  [[nodiscard]] const metadata::MetadataImage& image() const { return *image_; }

  // Creates a topic or changes its partition count. Returns the topic id.
  Uuid put_topic(const std::string& name, int32_t partitions) {
    auto image = std::make_shared<metadata::MetadataImage>(*image_);
    image->offset = Offset(image->offset.value() + 1);
    const metadata::Topic* existing = image_->find_topic(name);
    auto topic = std::make_shared<metadata::Topic>();
    topic->name = name;
    topic->id = existing == nullptr ? Uuid{1, ++last_topic_} : existing->id;
    for (int32_t i = 0; i < partitions; ++i) topic->partitions.push_back({.index = i});
    image->topics_by_id.insert_or_assign(topic->id, topic);
    if (existing == nullptr) image->topic_ids.insert_or_assign(name, topic->id);
    image_ = image;
    return topic->id;
  }
  void delete_topic(const std::string& name) {
    auto image = std::make_shared<metadata::MetadataImage>(*image_);
    image->offset = Offset(image->offset.value() + 1);
    image->topics_by_id.erase(image_->find_topic(name)->id);
    image->topic_ids.erase(name);
    image_ = image;
  }

  int64_t now_ms = 1'750'000'000'000;
  AlarmLevel memory_alarm = AlarmLevel::none;
  std::vector<LoggedRecord> log;

 private:
  Append next_held() {
    MOLDAU_ASSERT(!held_.empty());
    Append append = std::move(held_.front());
    held_.pop_front();
    return append;
  }
  void write(const Append& append) {
    const int64_t producer_id = append.producer ? append.producer->id.value() : -1;
    for (const CoordinatorRecord& record : append.records) log.push_back({record, producer_id});
    if (append.marker) log.push_back({{}, append.marker->producer_id.value(), append.marker->is_commit});
  }

  GroupConfig config_;
  metadata::MetadataImagePtr image_ = std::make_shared<const metadata::MetadataImage>();
  int64_t last_topic_ = 0;
  std::unique_ptr<CoordinatorShard> shard_;
  std::map<ReplyToken, Response> responses_;
  std::deque<Append> held_;
  AppendId uncommitted_tail_ = 0;
  bool is_holding_ = false;
  ReplyToken last_token_ = 0;
  uint64_t random_ = 1;
};

}  // namespace moldau::groups
