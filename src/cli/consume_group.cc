// `moldau consume --group`: consumes and prints records as a consumer group member.
//
// Records are printed on a separate thread, so that the member keeps sending heartbeats while a slow reader (`| less`)
// blocks the output. Offsets are committed only after the output has been flushed.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <span>

#include "cli/consume.h"
#include "client/group_consumer.h"
#include "client/offsets.h"
#include "runtime/scope.h"

namespace moldau::cli {

namespace {

using client::client_result;
using client::Error;
using client::FetchedRecord;
using client::TopicPartition;

constexpr size_t records_at_once = 1000;
constexpr int64_t heartbeat_check_us = 500'000;
constexpr int64_t pause_after_error_us = 500'000;
constexpr int64_t last_words_ms = 5000;  // for the final commit and LeaveGroup after a stop signal

class GroupReading {
 public:
  GroupReading(const Context& context, const ConsumeOptions& options, RecordOutput& output, client::Cluster& cluster,
               StopRequest& stop)
      : context_(context),
        options_(options),
        output_(output),
        cluster_(cluster),
        stop_(stop),
        consumer_(cluster, {.group_id = options.group,
                            .topic = options.from.topic,
                            .isolation = options.isolation,
                            .begins_at_first_record = options.from_beginning,
                            .tell = [&context](const std::string& what) { warn(context, what); }}) {}

  task<ExitCode> run();

 private:
  // Retries retriable errors once the member has had an assignment; returns any other error.
  task<client_result<>> read_all();
  task<client_result<>> read_some();
  task<client_result<>> note_assignment();
  task<client_result<>> print(const client::FetchedPartition& fetched);
  task<void> print_off_shard(const TopicPartition& partition, std::span<const FetchedRecord> records);
  void finish_ended_partitions();
  [[nodiscard]] bool is_idle() const;
  task<void> give_up_when_stopped();
  task<client_result<>> leave();

  const Context& context_;
  const ConsumeOptions& options_;
  RecordOutput& output_;
  client::Cluster& cluster_;
  StopRequest& stop_;
  client::GroupConsumer consumer_;
  std::map<TopicPartition, int64_t> ends_;  // for --until-end: end offsets at the time of first assignment
  int assignments_ = 0;
  int64_t last_record_us_ = 0;
  bool goes_on_ = true;
  bool is_waiting_for_broker_ = false;
  // State of the batch that is being printed.
  size_t printed_ = 0;
  bool is_printing_ = false;
  runtime::Signal has_printed_;
};

task<ExitCode> GroupReading::run() {
  last_record_us_ = runtime::Shard::current().now_us();
  runtime::Scope watching;
  watching.spawn(give_up_when_stopped());
  const auto done = !options_.count || *options_.count > 0 ? co_await read_all() : client_result<>{};
  const bool was_stopped = stop_.is_requested;
  goes_on_ = false;
  stop_.changed.notify_all();
  co_await watching.join();
  const auto left = co_await leave();
  output_.report();
  if (!done && !was_stopped) co_return fail_with(context_, done.error());
  if (!left) {
    const ExitCode failed = fail_with(context_, left.error());
    co_return was_stopped ? ExitCode::interrupted : failed;
  }
  co_return was_stopped ? ExitCode::interrupted : output_.exit_code_at_end(context_);
}

// On a stop signal, aborts whatever the member is blocked on, such as a JoinGroup request.
task<void> GroupReading::give_up_when_stopped() {
  while (goes_on_ && !stop_.is_requested) co_await stop_.changed.wait();
  if (stop_.is_requested) cluster_.give_up();
}

task<client_result<>> GroupReading::leave() {
  if (!stop_.is_requested) co_return co_await consumer_.leave(cluster_);
  client::ClusterOptions options = cluster_.options();
  options.retry_timeout_ms = std::min(options.retry_timeout_ms, last_words_ms);
  client::Cluster last_words(cluster_.environment(), std::move(options));
  auto left = co_await consumer_.leave(last_words);
  co_await last_words.close();
  co_return left;
}

task<client_result<>> GroupReading::read_all() {
  while (goes_on_ && !stop_.is_requested && !is_idle()) {
    auto done = co_await read_some();
    if (done) {
      is_waiting_for_broker_ = false;
      continue;
    }
    // Once it has joined, the member retries indefinitely so that it survives broker restarts.
    if (stop_.is_requested || assignments_ == 0 || !client::is_worth_retrying(done.error())) co_return done;
    if (!std::exchange(is_waiting_for_broker_, true))
      warn(context_, fmt::format("{}; retrying indefinitely", done.error().message));
    (void)co_await stop_.changed.wait_until(runtime::Shard::current().now_us() + pause_after_error_us);
  }
  co_return client_result<>{};
}

bool GroupReading::is_idle() const {
  return options_.idle_ms && assignments_ > 0 &&
         runtime::Shard::current().now_us() - last_record_us_ >= *options_.idle_ms * 1000;
}

task<client_result<>> GroupReading::read_some() {
  const int32_t wait_ms = static_cast<int32_t>(std::min<int64_t>(500, options_.idle_ms.value_or(500)));
  MOLDAU_CO_CHECK(co_await consumer_.stay());
  if (assignments_ != consumer_.assignments()) {
    MOLDAU_CO_CHECK(co_await note_assignment());
    if (options_.until_end) finish_ended_partitions();
    if (!goes_on_) co_return client_result<>{};
  }
  MOLDAU_CO_TRY(const auto fetched, co_await consumer_.poll(wait_ms));
  for (const client::FetchedPartition& one : fetched) {
    MOLDAU_CO_CHECK(co_await print(one));
    if (!goes_on_ || stop_.is_requested) co_return client_result<>{};
  }
  if (options_.until_end) finish_ended_partitions();
  co_return client_result<>{};
}

task<client_result<>> GroupReading::note_assignment() {
  if (options_.until_end) {
    std::vector<client::OffsetQuery> queries;
    for (const TopicPartition& partition : consumer_.assignment())
      if (!ends_.contains(partition)) queries.push_back({partition, client::latest_offset});
    MOLDAU_CO_TRY(const auto found, co_await client::find_offsets(cluster_, std::move(queries), options_.isolation));
    for (const client::FoundOffset& one : found) {
      if (one.error) co_return fail(Error(*one.error));
      ends_[one.partition] = one.offset;
    }
  }
  if (consumer_.assignment().empty())
    warn(context_, fmt::format("group {} assigned no partitions of {} to this member; waiting for an assignment",
                               options_.group, options_.from.topic));
  assignments_ = consumer_.assignments();
  last_record_us_ = runtime::Shard::current().now_us();
  co_return client_result<>{};
}

void GroupReading::finish_ended_partitions() {
  for (const TopicPartition& partition : consumer_.assignment()) {
    const auto position = consumer_.positions().find(partition);
    if (position != consumer_.positions().end() && position->second >= ends_.at(partition)) consumer_.pause(partition);
  }
  if (!consumer_.assignment().empty() && consumer_.positions().empty()) goes_on_ = false;
}

task<client_result<>> GroupReading::print(const client::FetchedPartition& fetched) {
  const int64_t end = options_.until_end ? ends_.at(fetched.partition) : INT64_MAX;
  std::span<const FetchedRecord> left = fetched.records;
  while (!left.empty() && left.back().offset >= end) left = left.first(left.size() - 1);
  while (!left.empty()) {
    const auto now = left.first(std::min(left.size(), records_at_once));
    co_await print_off_shard(fetched.partition, now);
    // Do not commit records that did not reach the output.
    if (printed_ == 0) co_return client_result<>{};
    consumer_.done(fetched.partition, now[printed_ - 1].offset + 1);
    left = left.subspan(printed_);
    last_record_us_ = runtime::Shard::current().now_us();
    if (!goes_on_ || stop_.is_requested) co_return client_result<>{};
  }
  // Transaction markers may follow the last record.
  consumer_.done(fetched.partition, std::min(fetched.next_offset, end));
  if (fetched.error && !client::is_worth_retrying(*fetched.error)) co_return fail(Error(*fetched.error));
  co_return client_result<>{};
}

// Sets `printed_` to the number of records printed and flushed, and `keep_running_` to whether to continue.
task<void> GroupReading::print_off_shard(const TopicPartition& partition, std::span<const FetchedRecord> records) {
  printed_ = 0;
  is_printing_ = true;
  runtime::Scope printing;
  printing.spawn([](GroupReading& self, const TopicPartition& from, std::span<const FetchedRecord> some) -> task<void> {
    co_await self.cluster_.environment().run_off_shard([&] {
      size_t count = 0;
      bool is_more_wanted = true;
      while (is_more_wanted && count < some.size()) is_more_wanted = self.output_.put(from, some[count++]);
      const bool is_flushed = self.output_.flush();
      self.printed_ = is_flushed ? count : 0;
      self.goes_on_ = is_more_wanted && is_flushed;
    });
    self.is_printing_ = false;
    self.has_printed_.notify_all();
  }(*this, partition, records));
  while (is_printing_) {
    if (!co_await has_printed_.wait_until(runtime::Shard::current().now_us() + heartbeat_check_us))
      co_await consumer_.keep_alive();
  }
  co_await printing.join();
}

}  // namespace

task<ExitCode> consume_as_group(const Context& context, const ConsumeOptions& options, RecordOutput& output,
                                client::Cluster& cluster, StopRequest& stop) {
  GroupReading reading(context, options, output, cluster, stop);
  co_return co_await reading.run();
}

}  // namespace moldau::cli
