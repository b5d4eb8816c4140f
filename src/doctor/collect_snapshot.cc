#include "doctor/collect_snapshot.h"

#include <algorithm>
#include <utility>

#include "doctor/collectors/collectors.h"

namespace moldau::doctor {

void CollectorContext::record_failure(int32_t broker_id, const client::Error& error) {
  using Kind = client::Error::Kind;
  if (error.kind != Kind::cannot_connect && error.kind != Kind::timed_out && error.kind != Kind::disconnected) {
    record_skipped(error.message, "broker " + std::to_string(broker_id));
    return;
  }
  snapshot.unresponsive_brokers.insert(broker_id);
  record_skipped("is not responding, so its partitions and groups were not examined",
                 "broker " + std::to_string(broker_id));
}

static task<void> collect_backup(CollectorContext& context) {
  auto status = co_await client::describe_backup(context.cluster);
  if (status)
    context.snapshot.backup = std::move(*status);
  else
    context.record_skipped(status.error().message, "the backup");
}

static task<void> collect_mirrors(CollectorContext& context) {
  auto mirrors = co_await client::describe_mirrors(context.cluster);
  if (!mirrors) co_return context.record_skipped(mirrors.error().message, "mirrors");
  context.snapshot.mirrors = std::move(*mirrors);
}

// Brokers forward DescribeQuorum to the active controller, and wait if there is none. A waiting request blocks later
// requests on the same connection, so this step runs after all that need no controller.
static task<void> collect_quorum(CollectorContext& context) {
  const auto quorum = co_await client::describe_quorum(context.cluster);
  if (quorum)
    context.snapshot.has_controller = quorum->leader_id >= 0;
  else
    context.snapshot.has_controller =
        quorum.error().kind != client::Error::Kind::timed_out && !client::should_retry(quorum.error());
  if (quorum) context.snapshot.quorum = *quorum;
}

task<client::client_result<ClusterSnapshot>> collect_snapshot(client::Cluster& cluster, CollectorOptions options) {
  CollectorContext context{.cluster = cluster, .options = options};
  ClusterSnapshot& snapshot = context.snapshot;
  snapshot.window_ms = options.window_ms;
  MOLDAU_CO_TRY(auto description, co_await client::describe_cluster(cluster));
  snapshot.brokers = std::move(description.brokers);
  MOLDAU_CO_CHECK(co_await collect_topics(context));
  const auto may_hide_topics = co_await client::may_hide_topics(cluster);
  if (!may_hide_topics)
    context.record_skipped(may_hide_topics.error().message, "whether ACLs hide topics");
  else if (*may_hide_topics)
    context.record_skipped("not authorized to describe all of them (DESCRIBE), so some may be hidden", "the topics");
  co_await collect_groups(context);
  co_await add_topics_of_groups(context);
  co_await collect_lagging_replicas(context);
  const int64_t first_pass_us = runtime::Shard::current().now_us();
  co_await collect_offsets(context, OffsetKind::end);
  co_await collect_offsets(context, OffsetKind::start);
  co_await collect_configs(context);
  co_await collect_offsets(context, OffsetKind::local_start);
  co_await collect_offsets(context, OffsetKind::uploaded_end);
  co_await find_remote_windows(context);
  co_await collect_offsets(context, OffsetKind::first_in_window);
  co_await collect_sizes(context);
  co_await collect_group_history(context);
  co_await collect_dead_letters(context);
  const int64_t elapsed_ms = (runtime::Shard::current().now_us() - first_pass_us) / 1000;
  if (elapsed_ms < options.observation_ms) co_await runtime::sleep_ms(options.observation_ms - elapsed_ms);

  co_await collect_groups(context);
  snapshot.pass_interval_ms = (runtime::Shard::current().now_us() - first_pass_us) / 1000;
  co_await collect_offsets(context, OffsetKind::end);
  co_await collect_offsets(context, OffsetKind::last_stable);
  snapshot.now_ms = cluster.environment().wall_clock_ms();
  co_await recheck_lagging_replicas(context);
  co_await collect_producers(context);
  co_await collect_transactions(context);
  co_await collect_schedules(context);
  co_await collect_offsets(context, OffsetKind::uploaded_end);
  co_await collect_uploads(context);
  co_await collect_unread_records(context);
  co_await sample_records(context);
  co_await add_named_topics(context);
  co_await collect_backup(context);
  co_await collect_mirrors(context);
  co_await collect_quorum(context);
  if (context.has_all_topics && snapshot.quorum.leader_id >= 0 && snapshot.unresponsive_brokers.empty()) {
    auto balance = co_await collect_balance(cluster);
    if (balance)
      snapshot.balance = std::move(*balance);
    else
      context.record_skipped(balance.error().message, "the balance of the brokers");
  }
  co_return std::move(snapshot);
}

}  // namespace moldau::doctor
