// `moldau consume --group`: consumes and prints records as a consumer group member.
//
// Records are printed on a separate thread, so that the member keeps sending heartbeats while a slow reader (`| less`)
// blocks the output. Offsets are committed only after the output has been flushed.
#include <fmt/format.h>

#include <algorithm>
#include <span>

#include "cli/consume/consume.h"
#include "cli/consume/selected_partitions.h"
#include "client/groups/group_consumer.h"
#include "client/offsets.h"
#include "runtime/scope.h"

namespace moldau::cli {

namespace {

using client::client_result;
using client::Error;
using client::FetchedRecord;
using client::TopicPartition;

constexpr size_t records_per_flush = 1000;
constexpr int64_t heartbeat_check_interval_us = 500'000;
constexpr int64_t consume_retry_backoff_us = 500'000;
constexpr int64_t leave_timeout_ms = 5000;  // for the final commit and LeaveGroup after a stop signal

// `partitions` must be sorted.
std::vector<std::string> topics_of(const std::vector<TopicPartition>& partitions) {
  std::vector<std::string> topics;
  for (const TopicPartition& partition : partitions)
    if (topics.empty() || topics.back() != partition.topic) topics.push_back(partition.topic);
  return topics;
}

class GroupReader {
 public:
  GroupReader(const Context& context, const ConsumeOptions& options, std::vector<std::string> topics,
              RecordOutput& output, client::Cluster& cluster, StopRequest& stop)
      : context_(context),
        options_(options),
        output_(output),
        cluster_(cluster),
        stop_(stop),
        consumer_(cluster, {.group_id = options.group,
                            .topics = std::move(topics),
                            .isolation = options.isolation,
                            .reset_to_earliest = options.selection.start.kind == Position::Kind::after_start,
                            .on_warning = [&context](const std::string& message) { warn(context, message); }}),
        ends_(options.selection, options.isolation) {}

  task<ExitCode> run();

 private:
  // Consumes until done. Retriable errors are retried once the member has received its first assignment; all other
  // errors are returned.
  task<client_result<>> poll_loop();
  task<client_result<>> poll_once();
  task<client_result<>> follow_pattern();
  void on_assignment();
  task<client_result<>> print(const client::FetchedPartition& fetched);
  task<void> print_off_shard(const TopicPartition& partition, std::span<const FetchedRecord> records);
  void pause_finished_partitions();
  [[nodiscard]] bool is_idle() const;
  task<void> abort_on_stop();
  task<client_result<>> leave();

  const Context& context_;
  const ConsumeOptions& options_;
  RecordOutput& output_;
  client::Cluster& cluster_;
  StopRequest& stop_;
  client::GroupConsumer consumer_;
  EndOffsets ends_;
  int64_t next_match_us_ = 0;  // when to match the pattern again
  int assignment_count_ = 0;
  int64_t last_record_us_ = 0;
  bool keep_running_ = true;
  bool is_waiting_for_broker_ = false;
  // State of the batch that is being printed.
  size_t printed_count_ = 0;
  bool is_printing_ = false;
  runtime::Signal print_done_;
};

task<ExitCode> GroupReader::run() {
  last_record_us_ = runtime::Shard::current().now_us();
  runtime::Scope stop_watcher;
  stop_watcher.spawn(abort_on_stop());
  const auto status = !options_.max_records || *options_.max_records > 0 ? co_await poll_loop() : client_result<>{};
  const bool was_stopped = stop_.is_requested;
  keep_running_ = false;
  stop_.changed.notify_all();
  co_await stop_watcher.join();
  const auto leave_status = co_await leave();
  output_.print_summary();
  if (!status && !was_stopped) co_return fail_with(context_, status.error());
  if (!leave_status) {
    const ExitCode failed = fail_with(context_, leave_status.error());
    co_return was_stopped ? ExitCode::interrupted : failed;
  }
  co_return was_stopped ? ExitCode::interrupted : output_.final_exit_code(context_);
}

// On a stop signal, aborts whatever the member is blocked on, such as a JoinGroup request.
task<void> GroupReader::abort_on_stop() {
  while (keep_running_ && !stop_.is_requested) co_await stop_.changed.wait();
  if (stop_.is_requested) cluster_.cancel();
}

task<client_result<>> GroupReader::leave() {
  if (!stop_.is_requested) co_return co_await consumer_.leave(cluster_);
  client::ClusterOptions options = cluster_.options();
  options.retry_timeout_ms = std::min(options.retry_timeout_ms, leave_timeout_ms);
  client::Cluster shutdown_cluster(cluster_.environment(), std::move(options));
  auto leave_status = co_await consumer_.leave(shutdown_cluster);
  co_await shutdown_cluster.close();
  co_return leave_status;
}

task<client_result<>> GroupReader::poll_loop() {
  while (keep_running_ && !stop_.is_requested && !is_idle()) {
    auto status = co_await poll_once();
    if (status) {
      is_waiting_for_broker_ = false;
      continue;
    }
    if (!stop_.is_requested && is_missing_match(options_.selection, status.error())) {
      (void)co_await stop_.changed.wait_until(runtime::Shard::current().now_us() + consume_retry_backoff_us);
      status = co_await follow_pattern();  // fails if the missing topic was named
      if (status) continue;
    }
    // Once it has joined, the member retries indefinitely so that it survives broker restarts.
    if (stop_.is_requested || assignment_count_ == 0 || !client::should_retry(status.error())) co_return status;
    if (!std::exchange(is_waiting_for_broker_, true))
      warn(context_, fmt::format("{}; retrying indefinitely", status.error().message));
    (void)co_await stop_.changed.wait_until(runtime::Shard::current().now_us() + consume_retry_backoff_us);
  }
  co_return client_result<>{};
}

bool GroupReader::is_idle() const {
  return options_.idle_ms && assignment_count_ > 0 &&
         runtime::Shard::current().now_us() - last_record_us_ >= *options_.idle_ms * 1000;
}

task<client_result<>> GroupReader::poll_once() {
  const int32_t wait_ms = static_cast<int32_t>(std::min<int64_t>(500, options_.idle_ms.value_or(500)));
  if (options_.selection.pattern && !options_.selection.has_ended(current_time_ms()) &&
      runtime::Shard::current().now_us() >= next_match_us_)
    MOLDAU_CO_CHECK(co_await follow_pattern());
  MOLDAU_CO_CHECK(co_await consumer_.ensure_active());
  if (assignment_count_ != consumer_.assignment_count()) on_assignment();
  MOLDAU_CO_CHECK(co_await ends_.update(cluster_, consumer_.positions()));
  pause_finished_partitions();
  if (!keep_running_) co_return client_result<>{};
  MOLDAU_CO_TRY(const auto fetched, co_await consumer_.poll(wait_ms));
  for (const client::FetchedPartition& entry : fetched) {
    MOLDAU_CO_CHECK(co_await print(entry));
    if (!keep_running_ || stop_.is_requested) co_return client_result<>{};
  }
  co_return client_result<>{};
}

task<client_result<>> GroupReader::follow_pattern() {
  std::string missing_topic;
  MOLDAU_CO_TRY(const auto partitions, co_await find_selected_partitions(cluster_, options_.selection, missing_topic));
  consumer_.subscribe(topics_of(partitions));
  next_match_us_ = runtime::Shard::current().now_us() + pattern_refresh_interval_us;
  co_return client_result<>{};
}

void GroupReader::on_assignment() {
  if (consumer_.assignment().empty() && !consumer_.topics().empty())
    warn(context_,
         fmt::format("group {} assigned no partitions to this member; waiting for an assignment", options_.group));
  assignment_count_ = consumer_.assignment_count();
  last_record_us_ = runtime::Shard::current().now_us();
}

void GroupReader::pause_finished_partitions() {
  for (const TopicPartition& partition : ends_.finished(consumer_.positions())) consumer_.pause(partition);
  // Without partitions, the member waits for some, but not past --until.
  const std::optional<int64_t>& until_ms = options_.selection.until_ms;
  const bool is_waiting = consumer_.assignment().empty() && (!until_ms || current_time_ms() < *until_ms);
  if (consumer_.positions().empty() && !is_waiting) keep_running_ = false;
}

task<client_result<>> GroupReader::print(const client::FetchedPartition& fetched) {
  ends_.observe(fetched);
  const int64_t end = ends_.at(fetched.partition);
  std::span<const FetchedRecord> remaining = fetched.records;
  while (!remaining.empty() && remaining.back().offset >= end) remaining = remaining.first(remaining.size() - 1);
  while (!remaining.empty()) {
    const auto chunk = remaining.first(std::min(remaining.size(), records_per_flush));
    co_await print_off_shard(fetched.partition, chunk);
    // Do not commit offsets for records that did not reach the output, or the group would skip them.
    if (printed_count_ == 0) co_return client_result<>{};
    consumer_.mark_processed(fetched.partition, chunk[printed_count_ - 1].offset + 1);
    remaining = remaining.subspan(printed_count_);
    last_record_us_ = runtime::Shard::current().now_us();
    if (!keep_running_ || stop_.is_requested) co_return client_result<>{};
  }
  // Advance past any transaction markers after the last record, which would otherwise show up as consumer lag.
  consumer_.mark_processed(fetched.partition, std::min(fetched.next_offset, end));
  if (fetched.error && !client::should_retry(*fetched.error)) co_return fail(Error(*fetched.error));
  co_return client_result<>{};
}

// Prints `records` on a worker thread while this shard keeps heartbeating. Sets `printed_count_` to the number of
// records printed and flushed, and clears `keep_running_` if consumption should stop.
task<void> GroupReader::print_off_shard(const TopicPartition& partition, std::span<const FetchedRecord> records) {
  printed_count_ = 0;
  is_printing_ = true;
  runtime::Scope print_scope;
  print_scope.spawn(
      [](GroupReader& self, const TopicPartition& from, std::span<const FetchedRecord> chunk) -> task<void> {
        co_await self.cluster_.environment().run_off_shard([&] {
          size_t count = 0;
          bool wants_more = true;
          while (wants_more && count < chunk.size()) wants_more = self.output_.print_record(from, chunk[count++]);
          const bool was_flushed = self.output_.flush();
          self.printed_count_ = was_flushed ? count : 0;
          self.keep_running_ = wants_more && was_flushed;
        });
        self.is_printing_ = false;
        self.print_done_.notify_all();
      }(*this, partition, records));
  while (is_printing_) {
    if (!co_await print_done_.wait_until(runtime::Shard::current().now_us() + heartbeat_check_interval_us))
      co_await consumer_.maybe_heartbeat();
  }
  co_await print_scope.join();
}

}  // namespace

task<ExitCode> consume_as_group(const Context& context, const ConsumeOptions& options,
                                std::vector<TopicPartition> partitions, RecordOutput& output, client::Cluster& cluster,
                                StopRequest& stop) {
  GroupReader reader(context, options, topics_of(partitions), output, cluster, stop);
  co_return co_await reader.run();
}

}  // namespace moldau::cli
