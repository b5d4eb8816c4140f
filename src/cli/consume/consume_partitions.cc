// `moldau consume` without a group: reads the selected partitions directly, and commits nothing.
#include <algorithm>
#include <set>

#include "cli/consume/consume.h"
#include "cli/consume/selected_partitions.h"

namespace moldau::cli {

namespace {

class PartitionReader {
 public:
  PartitionReader(const ConsumeOptions& options, RecordOutput& output, client::Cluster& cluster)
      : options_(options),
        selection_(options.selection),
        output_(output),
        cluster_(cluster),
        fetcher_(cluster, {.isolation = options.isolation}),
        ends_(options.selection, options.isolation) {}

  task<client::client_result<>> run(std::vector<client::TopicPartition> partitions, const StopRequest& stop);

 private:
  task<client::client_result<>> assign(std::vector<client::TopicPartition> partitions, Position start);
  task<client::client_result<>> follow_pattern();
  task<client::client_result<>> poll_once();

  const ConsumeOptions& options_;
  const Selection& selection_;
  RecordOutput& output_;
  client::Cluster& cluster_;
  client::Fetcher fetcher_;
  EndOffsets ends_;
  std::set<client::TopicPartition> started_;  // includes those that have reached their end
  bool expects_topics_ = false;               // new topics that match may still have records to read
  int64_t last_match_us_ = 0;
  int64_t last_record_us_ = 0;
  bool keep_running_ = true;
};

task<client::client_result<>> PartitionReader::run(std::vector<client::TopicPartition> partitions,
                                                   const StopRequest& stop) {
  runtime::Shard& shard = runtime::Shard::current();
  expects_topics_ = selection_.pattern && !selection_.has_ended(current_time_ms()) && !selection_.until_offset;
  MOLDAU_CO_CHECK(co_await assign(std::move(partitions), selection_.start));
  last_match_us_ = last_record_us_ = shard.now_us();
  keep_running_ = !options_.max_records || *options_.max_records > 0;
  std::optional<int64_t> deadline_us;  // retry deadline; set while polls are failing
  while (keep_running_ && !stop.is_requested) {
    auto polled = co_await poll_once();
    if (!polled) {
      // The partition leader may have failed. Retry until it restarts or a new leader is elected.
      if (!deadline_us) deadline_us = cluster_.retry_deadline_us();
      if (!client::should_retry(polled.error())) co_return polled;
      if (!co_await cluster_.back_off(*deadline_us)) co_return polled;
      continue;
    }
    deadline_us.reset();
    if (options_.idle_ms && shard.now_us() - last_record_us_ >= *options_.idle_ms * 1000) break;
  }
  co_return client::client_result<>{};
}

task<client::client_result<>> PartitionReader::assign(std::vector<client::TopicPartition> partitions, Position start) {
  MOLDAU_CO_TRY(const auto offsets,
                co_await find_start_offsets(cluster_, std::move(partitions), start, options_.isolation));
  for (const auto& [partition, offset] : offsets) {
    fetcher_.assign(partition, offset);
    started_.insert(partition);
  }
  co_return client::client_result<>{};
}

// Starts on new partitions, all of whose records are new.
task<client::client_result<>> PartitionReader::follow_pattern() {
  const bool has_ended = selection_.has_ended(current_time_ms());
  std::string missing_topic;
  MOLDAU_CO_TRY(auto partitions, co_await find_selected_partitions(cluster_, selection_, missing_topic));
  std::erase_if(partitions, [this](const client::TopicPartition& partition) { return started_.contains(partition); });
  auto assigned = co_await assign(std::move(partitions), {Position::Kind::after_start});
  // The leader of a new topic may not know it yet.
  if (!assigned && !is_missing_match(selection_, assigned.error())) co_return assigned;
  last_match_us_ = runtime::Shard::current().now_us();
  expects_topics_ = !has_ended;
  co_return client::client_result<>{};
}

task<client::client_result<>> PartitionReader::poll_once() {
  runtime::Shard& shard = runtime::Shard::current();
  if (expects_topics_ && shard.now_us() - last_match_us_ >= pattern_refresh_interval_us)
    MOLDAU_CO_CHECK(co_await follow_pattern());
  MOLDAU_CO_CHECK(co_await ends_.update(cluster_, fetcher_.positions()));
  for (const client::TopicPartition& partition : ends_.finished(fetcher_.positions())) fetcher_.unassign(partition);
  const int32_t wait_ms = static_cast<int32_t>(std::min<int64_t>(500, options_.idle_ms.value_or(500)));
  if (fetcher_.positions().empty()) {
    keep_running_ = expects_topics_;
    if (keep_running_) co_await runtime::sleep_ms(wait_ms);
    co_return client::client_result<>{};
  }
  MOLDAU_CO_TRY(const auto fetched, co_await fetcher_.poll(wait_ms));
  for (const client::FetchedPartition& entry : fetched) {
    ends_.observe(entry);
    const int64_t end = ends_.at(entry.partition);
    for (const auto& record : entry.records) {
      if (!keep_running_ || record.offset >= end) break;
      keep_running_ = output_.print_record(entry.partition, record);
    }
    if (!entry.records.empty()) last_record_us_ = shard.now_us();
    if (!entry.error || client::should_retry(*entry.error)) continue;
    if (!is_missing_match(selection_, *entry.error) || !selection_.matches(entry.partition.topic))
      co_return fail(client::Error(*entry.error));
    fetcher_.unassign(entry.partition);
    started_.erase(entry.partition);
  }
  keep_running_ = output_.flush() && keep_running_;
  co_return client::client_result<>{};
}

}  // namespace

task<ExitCode> consume_partitions(const Context& context, const ConsumeOptions& options,
                                  std::vector<client::TopicPartition> partitions, RecordOutput& output,
                                  client::Cluster& cluster, StopRequest& stop) {
  PartitionReader reader(options, output, cluster);
  const auto status = co_await reader.run(std::move(partitions), stop);
  output.print_summary();
  if (!status) co_return fail_with(context, status.error());
  co_return stop.is_requested ? ExitCode::interrupted : output.final_exit_code(context);
}

}  // namespace moldau::cli
