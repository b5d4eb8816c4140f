#include <algorithm>

#include "client/admin/transactions.h"
#include "doctor/collectors/collectors.h"
#include "protocol/topic_name.h"

namespace moldau::doctor {

static task<void> collect_blocked_records(CollectorContext& context, std::vector<client::CountQuery> queries) {
  const auto counts = co_await client::count_records(context.cluster, queries);
  if (!counts) co_return context.record_skipped(counts.error().message, "open transactions");
  for (size_t i = 0; i < queries.size(); ++i) {
    const auto& count = (*counts)[i];
    if (!count) context.record_skipped(count.error().message, "topic " + queries[i].partition.topic);
    if (!count || count->stable_offset != queries[i].from_offset || count->blocked_records == 0 ||
        count->first_age_ms < 0)
      continue;
    context.snapshot.blocking_transactions.push_back(
        {.partition = queries[i].partition,
         .start_offset = count->stable_offset,
         .blocked = {count->blocked_records, count->is_estimate},
         .blocked_since_ms = context.snapshot.now_ms - count->first_age_ms});
  }
}

// A transaction that ends between the queries is open in the first only, and one that begins in the last only.
static task<client::client_result<>> identify_transactions(CollectorContext& context, std::vector<std::string> topics) {
  ClusterSnapshot& snapshot = context.snapshot;
  MOLDAU_CO_TRY(const auto before, co_await client::list_open_transactions(context.cluster, topics));
  if (before.empty()) co_return client::client_result<>{};
  MOLDAU_CO_TRY(const auto listings, co_await client::list_transactions(context.cluster));
  MOLDAU_CO_TRY(const auto after, co_await client::list_open_transactions(context.cluster, topics));
  for (const client::OpenTransaction& open : after) {
    const auto is_same = [&](const auto& other) {
      return other.partition == open.partition && other.start_offset == open.start_offset;
    };
    const auto listing = std::ranges::find_if(listings, [&](const client::TransactionListing& entry) {
      return entry.producer_id == open.producer_id && (entry.state == "Ongoing" || entry.state.starts_with("Prepare"));
    });
    if (listing == listings.end()) {
      if (std::ranges::any_of(before, is_same)) snapshot.untracked_transactions.push_back(open);
      continue;
    }
    auto blocking = std::ranges::find_if(snapshot.blocking_transactions, is_same);
    // Apache Kafka does not tell what waits behind a transaction.
    if (blocking == snapshot.blocking_transactions.end() && snapshot.find(open.partition) != nullptr &&
        !snapshot.topics.at(open.partition.topic).are_producers_known)
      if (const PartitionSnapshot* log = snapshot.find(open.partition); log->last_stable == open.start_offset)
        blocking = snapshot.blocking_transactions.insert(
            blocking,
            {open.partition, open.start_offset, {log->end - open.start_offset, true}, open.last_timestamp_ms});
    if (blocking != snapshot.blocking_transactions.end()) blocking->id = listing->id;
  }
  co_return client::client_result<>{};
}

task<void> collect_transactions(CollectorContext& context) {
  ClusterSnapshot& snapshot = context.snapshot;
  std::vector<client::CountQuery> unstable;
  for (const auto& [name, topic] : snapshot.topics)
    for (int32_t index = 0; const PartitionSnapshot& partition : topic.partitions) {
      const TopicPartition id{name, index++};
      if (partition.last_stable >= 0 && partition.last_stable < partition.end && !context.is_leader_unresponsive(id))
        unstable.push_back({id, partition.last_stable, -1, true});
    }
  if (unstable.empty()) co_return;
  std::set<std::string> topics;
  for (const client::CountQuery& query : unstable) topics.insert(query.partition.topic);
  co_await collect_blocked_records(context, std::move(unstable));
  const auto state = snapshot.topics.find(std::string(protocol::transaction_state_topic));
  if (state == snapshot.topics.end() || !snapshot.unresponsive_brokers.empty() ||
      std::ranges::any_of(state->second.metadata.partitions,
                          [](const auto& partition) { return partition.leader_id < 0; }))
    co_return context.record_skipped("not all of their coordinators can be asked", "open transactions");
  if (const auto identified = co_await identify_transactions(context, {topics.begin(), topics.end()}); !identified)
    context.record_skipped(identified.error().message, "open transactions");
}

}  // namespace moldau::doctor
