#include "tiers/backup/round.h"

#include <set>

#include "replicas/topic_settings.h"
#include "runtime/slices.h"

namespace moldau::tiers {

using protocol::BackupRoundRequest;
using protocol::BackupRoundResponse;
using protocol::ErrorCode;
using runtime::task;

void Round::Member::take_cuts() {
  for (PartitionCut& cut : response.cuts) cuts.try_emplace({cut.topic_id, cut.partition_index}, std::move(cut));
}

task<void> Round::send(int32_t broker, RoundStep step, BackupRoundRequest request) {
  request.round_id = id_;
  request.step = static_cast<int8_t>(step);
  result<BackupRoundResponse, std::string> response;
  if (broker == context_.node_id())
    response = co_await services_.participant.serve(std::move(request));
  else
    response = co_await services_.peers.send<BackupRoundResponse>(broker, std::move(request));
  Member& member = members_.at(broker);
  member.response = response.value_or(BackupRoundResponse{.error_code = ErrorCode::network_exception});
  if (member.response.error_code != ErrorCode::none)
    member.failure =
        fmt::format("broker {}: {}", broker, response ? response->error_message.value_or("") : response.error());
}

task<void> Round::send_to_all(RoundStep step, BackupRoundRequest request) {
  runtime::Scope calls;
  for (const auto& [broker, member] : members_)
    if (member.failure.empty()) calls.spawn(send(broker, step, request));
  co_await calls.join();
}

task<log_result<>> Round::take_cut(int32_t hold_ms) {
  id_ = static_cast<int64_t>(context_.environment().random());
  members_.clear();
  for (const auto& [id, broker] : context_.image()->brokers)
    if (!broker->fenced && broker->features.contains(std::string(metadata::store_feature))) members_[id];
  co_await send_to_all(RoundStep::begin);
  output_.time_ms = context_.replicas.clock.now_ms();
  co_await send_to_all(RoundStep::hold, {.hold_ms = hold_ms});
  BackupRoundRequest cut;
  for (auto& [broker, member] : members_) {
    std::ranges::copy(member.response.committing_producer_ids, std::back_inserter(cut.committing_producer_ids));
    for (const auto& coordinator : member.response.coordinators)
      member.coordinator_epochs[coordinator.partition_index] = coordinator.leader_epoch;
  }
  co_await send_to_all(RoundStep::cut_positions, cut);
  co_await send_to_all(RoundStep::cut_records, cut);
  const int64_t cut_us = context_.now_us();
  co_await send_to_all(RoundStep::release);
  for (auto& [broker, member] : members_) {
    if (member.response.error_code == ErrorCode::request_timed_out)
      co_return fail(
          storage::Error(ErrorCode::request_timed_out,
                         fmt::format("the brokers did not take a cut within {} ms; check their load", hold_ms)));
    member.can_compare = member.response.can_compare;
    member.take_cuts();
  }
  co_return co_await confirm_metadata(cut_us);
}

// A broker that leads in the same epoch after the cut was the leader during it.
task<log_result<>> Round::confirm_metadata(int64_t since_us) {
  constexpr int64_t poll_interval_ms = 10;
  const int64_t deadline_us =
      context_.now_us() + int64_t{context_.replicas.config.quorum.broker_session_timeout_ms} * 1000;
  while (!input_.is_last_broker && context_.replicas.metadata_caught_up_us < since_us) {
    if (context_.now_us() > deadline_us)
      co_return fail(
          storage::Error(ErrorCode::not_controller, "no active controller confirms who leads the partitions"));
    if (!co_await context_.stop.sleep_ms(poll_interval_ms)) co_return fail(interrupted_error());
  }
  output_.image = context_.image();
  co_return log_result<>{};
}

result<Round::Member*, std::string> Round::leader_of(const metadata::Partition& partition) {
  if (partition.leader == metadata::no_leader) return fail(std::string("it has no leader"));
  const auto member = members_.find(partition.leader);
  if (member == members_.end())
    return fail(
        fmt::format("its leader, broker {}, has only just started, or does not use the store", partition.leader));
  if (!member->second.failure.empty()) return fail(std::string(member->second.failure));
  return &member->second;
}

void Round::keep_previous(const PartitionId& id) {
  const auto& previous = input_.previous.table.partitions;
  if (const auto found = previous.find(id); found != previous.end()) output_.table.partitions.insert(*found);
}

void Round::add_lack(const metadata::Topic& topic, int32_t index, std::string reason) {
  output_.lacks.push_back({topic.name, index, std::move(reason)});
  keep_previous({topic.id, index});
}

// The leader epochs of an empty tiered partition tell its later segments from those of another history.
void Round::store(const PartitionId& id, const PartitionCut& cut, PartitionBackup backup) {
  if (backup.end == Offset(0) && !cut.is_tiered) return;
  const auto& previous = input_.previous.table.partitions;
  const auto found = previous.find(id);
  output_.table.partitions[id] = found != previous.end() && *found->second == backup
                                     ? found->second
                                     : std::make_shared<const PartitionBackup>(std::move(backup));
}

void Round::check_transaction_coordinators() {
  const metadata::Topic* topic = output_.image->find_topic(protocol::transaction_state_topic);
  if (topic == nullptr) return;
  for (const metadata::Partition& partition : topic->partitions) {
    const auto leader = leader_of(partition);
    if (leader && (*leader)->coordinator_epochs.contains(partition.index) &&
        (*leader)->coordinator_epochs[partition.index] == partition.leader_epoch)
      continue;
    add_lack(*topic, partition.index,
             fmt::format("{}, so its last transactions may be torn",
                         leader ? "its coordinator was loading" : leader.error()));
  }
}

void Round::plan_partition(const metadata::Topic& topic, const metadata::Partition& partition) {
  const PartitionId id{topic.id, partition.index};
  const auto leader = leader_of(partition);
  if (!leader) return add_lack(topic, id.index, leader.error());
  const auto found = (*leader)->cuts.find(id);
  if (found == (*leader)->cuts.end() || found->second.leader_epoch != partition.leader_epoch)
    return add_lack(topic, id.index, "its leader has changed, or has not opened it yet");
  const PartitionCut& cut = found->second;
  const RemoteLog* const remote = cut.is_tiered ? services_.metadata.log_of(id).value_or(nullptr) : nullptr;
  auto plan = plan_copy(input_.previous.table.find(id), cut, remote, input_.rules);
  if (!plan) return add_lack(topic, id.index, std::move(plan.error()));
  if (plan->has_diverged) output_.diverged.push_back(fmt::format("{}-{}", topic.name, id.index));
  if (plan->order) {
    planned_[id] = {&topic, partition.leader, &cut, std::move(plan->kept), plan->order->sought_end >= 0};
    (*leader)->orders.push_back(std::move(*plan->order));
    return;
  }
  if (!cut.lack.empty()) output_.lacks.push_back({topic.name, id.index, cut.lack});
  for (const int64_t producer : cut.committing_producer_ids) plan->kept.committing.emplace_back(producer);
  store(id, cut, std::move(plan->kept));
}

task<void> Round::compare_on(int32_t broker) {
  constexpr size_t max_rewrites = 256;  // for a round; each wakes a log
  Member& member = members_.at(broker);
  const std::vector<Uncut> partitions = std::exchange(member.uncut, {});
  BackupRoundRequest request;
  std::vector<bool> may_keep;
  runtime::Slices slices;
  for (const auto& [topic, partition, is_compacted] : partitions) {
    const PartitionBackup& previous = input_.previous.table.find({topic->id, partition->index});
    const Upkeep upkeep = upkeep_of(previous, is_compacted, input_.rules);
    may_keep.push_back(upkeep == Upkeep::none || (upkeep == Upkeep::rewrite && !input_.rewrites_all));
    ExpectedLog& log = request.expected_logs.emplace_back(expected_log_of(previous, is_compacted));
    log.topic_id = topic->id;
    log.partition_index = partition->index;
    log.leader_epoch = partition->leader_epoch;
    log.needs_cut = !may_keep.back() || (upkeep == Upkeep::rewrite && ++rewrite_count_ <= max_rewrites);
    co_await slices.next();
  }
  if (member.failure.empty()) co_await send(broker, RoundStep::compare, std::move(request));
  member.take_cuts();
  for (const int32_t position : member.response.changed_logs)
    if (position >= 0 && position < std::ssize(may_keep)) may_keep[static_cast<size_t>(position)] = false;
  const std::set<int32_t> deferred(member.response.deferred_logs.begin(), member.response.deferred_logs.end());
  for (size_t i = 0; i < partitions.size(); ++i) {
    const auto& [topic, partition, is_compacted] = partitions[i];
    const PartitionId id{topic->id, partition->index};
    const bool is_uncut = member.failure.empty() && !member.cuts.contains(id);
    if (is_uncut && may_keep[i]) {
      keep_previous(id);
    } else if (is_uncut && deferred.contains(static_cast<int32_t>(i))) {
      add_lack(*topic, id.index, "more sleeping partitions have changed than one round can open");
      ++output_.deferred_count;
    } else {
      plan_partition(*topic, *partition);
    }
    co_await slices.next();
  }
}

task<void> Round::plan() {
  constexpr size_t max_logs_per_comparison = 1000;
  output_ = {.time_ms = output_.time_ms, .image = output_.image};
  planned_.clear();
  rewrite_count_ = 0;
  check_transaction_coordinators();
  runtime::Slices slices;
  for (const auto& [name, id] : output_.image->topic_ids) {
    co_await slices.next();
    const metadata::TopicConfig config = replicas::topic_config(context_.replicas.first_shard(), *output_.image, name);
    if (!config.backup_enable) continue;
    const metadata::Topic& topic = *output_.image->find_topic(id);
    for (const metadata::Partition& partition : topic.partitions) {
      const auto leader = leader_of(partition);
      if (leader && (*leader)->can_compare && !(*leader)->cuts.contains({id, partition.index})) {
        (*leader)->uncut.push_back({&topic, &partition, config.cleanup_compact});
        if ((*leader)->uncut.size() == max_logs_per_comparison) co_await compare_on(partition.leader);
        continue;
      }
      plan_partition(topic, partition);
      co_await slices.next(1 + input_.previous.table.find({id, partition.index}).segments.size());
    }
  }
  for (const auto& [broker, member] : members_)
    if (!member.uncut.empty()) co_await compare_on(broker);
}

task<void> Round::copy_on(int32_t broker) {
  Member& member = members_.at(broker);
  // A partition that is far behind must not use up the time of the others.
  std::ranges::sort(member.orders, {}, [this](const CopyOrder& order) {
    return planned_.at({order.topic_id, order.partition_index}).cut->end_offset - order.new_from;
  });
  co_await send(broker, RoundStep::copy,
                {.history_id = input_.name.history,
                 .sequence = input_.name.sequence,
                 .orders = std::move(member.orders),
                 .rewrites_all = input_.rewrites_all});
  while (member.failure.empty() && !member.response.is_done) co_await send(broker, RoundStep::poll, {});
  if (broker == context_.node_id() || !member.failure.empty() || member.response.packs.empty()) co_return;
  const std::string key = object_key(input_.name.history, member.response.packs.front().pack_id);
  if (const auto seen = co_await context_.retrying_store->head(key); !seen)
    member.failure = fmt::format("{}. Check that broker {} has the same store as broker {}", seen.error().message,
                                 broker, context_.node_id());
}

task<void> Round::apply_copies() {
  output_.table.packs = input_.previous.table.packs;
  for (const auto& [broker, member] : members_) {
    if (!member.failure.empty() || !member.response.is_done) continue;
    std::vector<Uuid> packs;
    for (const auto& pack : member.response.packs) {
      packs.push_back(pack.pack_id);
      output_.table.packs[pack.pack_id] = {pack.size_bytes, output_.time_ms};
    }
    for (const PartitionCopy& copy : member.response.copies) {
      auto node = planned_.extract({copy.topic_id, copy.partition_index});
      if (node.empty()) continue;
      Planned& planned = node.mapped();
      auto backup = apply_copy(std::move(planned.kept), *planned.cut, copy, packs);
      if (!backup || (!copy.lack.empty() && copy.extents.empty())) {
        add_lack(*planned.topic, copy.partition_index, backup ? copy.lack : backup.error());
        continue;
      }
      if (const std::string& lack = copy.lack.empty() ? planned.cut->lack : copy.lack; !lack.empty())
        output_.lacks.push_back({planned.topic->name, copy.partition_index, lack});
      if (copy.has_diverged || (planned.seeks_batch && !copy.has_sought_batch))
        output_.diverged.push_back(fmt::format("{}-{}", planned.topic->name, copy.partition_index));
      store(node.key(), *planned.cut, std::move(*backup));
      if (runtime::Shard::current().should_yield()) co_await runtime::yield();
    }
  }
  for (const auto& [id, planned] : planned_) add_lack(*planned.topic, id.index, members_.at(planned.leader).failure);
}

task<log_result<RoundOutput>> Round::run() {
  constexpr std::array holds_ms{50, 250, 1000};
  constexpr int64_t settling_ms = 300;
  size_t slow_cuts = 0;
  for (size_t unsettled_cuts = 0;;) {
    log_result<> cut = co_await take_cut(holds_ms[slow_cuts]);
    if (!cut && (cut.error().code != ErrorCode::request_timed_out || ++slow_cuts == holds_ms.size()))
      co_return fail(std::move(cut.error()));
    if (!cut) continue;
    co_await plan();
    // A new lack is mostly a leader change, which is over in a moment.
    if (input_.is_last_broker || output_.deferred_count > 0 ||
        output_.lacks.size() <= input_.previous.point.lacks.size() || ++unsettled_cuts == 3)
      break;
    if (!co_await context_.stop.sleep_ms(settling_ms)) co_return fail(interrupted_error());
  }
  runtime::Scope copies;
  for (const auto& [broker, member] : members_)
    if (!member.orders.empty()) copies.spawn(copy_on(broker));
  co_await copies.join();
  co_await apply_copies();
  co_return std::move(output_);
}

task<void> Round::end(int64_t complete_point_ms) {
  for (auto& [broker, member] : members_)
    if (member.response.error_code != ErrorCode::network_exception) member.failure.clear();
  co_await send_to_all(RoundStep::end, {.complete_point_timestamp = complete_point_ms});
}

}  // namespace moldau::tiers
