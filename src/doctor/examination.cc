#include "doctor/examination.h"

#include <algorithm>
#include <utility>

#include "doctor/looks.h"

namespace moldau::doctor {

void Examination::note_failure(int32_t broker_id, const client::Error& error) {
  using Kind = client::Error::Kind;
  if (error.kind != Kind::cannot_connect && error.kind != Kind::timed_out && error.kind != Kind::disconnected) {
    miss(error.message, "broker " + std::to_string(broker_id));
    return;
  }
  facts.silent_brokers.insert(broker_id);
  miss("is not responding, so its partitions and groups were not examined", "broker " + std::to_string(broker_id));
}

// Brokers forward DescribeQuorum and wait if there is no active controller. That blocks later requests on the
// connection, so this step runs last.
static task<void> look_for_controller(Examination& examination) {
  const auto quorum = co_await client::describe_quorum(examination.cluster);
  if (quorum)
    examination.facts.has_controller = quorum->leader_id >= 0;
  else
    examination.facts.has_controller =
        quorum.error().kind != client::Error::Kind::timed_out && !client::is_worth_retrying(quorum.error());
  if (quorum) examination.facts.quorum = *quorum;
}

task<client::client_result<Facts>> examine(client::Cluster& cluster, ExaminationOptions options) {
  Examination examination{.cluster = cluster, .options = options};
  Facts& facts = examination.facts;
  facts.window_ms = options.window_ms;
  MOLDAU_CO_TRY(auto described, co_await client::describe_cluster(cluster));
  facts.brokers = std::move(described.brokers);
  MOLDAU_CO_TRY(const auto topics, co_await cluster.all_topics());
  cluster.remember(topics);
  for (const client::TopicMetadata& topic : topics) {
    TopicFacts& one = facts.topics[topic.name];
    one.metadata = topic;
    one.partitions.resize(topic.partitions.size());
  }
  co_await look_at_groups(examination);
  co_await look_at_lagging_replicas(examination);
  const int64_t first_look_us = runtime::Shard::current().now_us();
  co_await look_at_offsets(examination, OffsetKind::end);
  co_await look_at_offsets(examination, OffsetKind::start);
  co_await look_at_offsets(examination, OffsetKind::first_in_window);
  co_await look_at_settings(examination);
  co_await look_at_sizes(examination);
  co_await look_at_group_history(examination);
  co_await look_at_dead_letters(examination);
  const int64_t elapsed_ms = (runtime::Shard::current().now_us() - first_look_us) / 1000;
  if (elapsed_ms < options.observation_ms) co_await runtime::sleep_ms(options.observation_ms - elapsed_ms);

  co_await look_at_groups(examination);
  facts.observed_ms = (runtime::Shard::current().now_us() - first_look_us) / 1000;
  co_await look_at_offsets(examination, OffsetKind::end);
  facts.now_ms = cluster.environment().wall_clock_ms();
  co_await look_at_lagging_replicas_again(examination);
  co_await look_at_writers(examination);
  co_await look_at_schedules(examination);
  co_await look_at_unread_records(examination);
  co_await sample_records(examination);
  co_await look_for_controller(examination);
  co_return std::move(facts);
}

}  // namespace moldau::doctor
