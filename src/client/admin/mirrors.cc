#include "client/admin/mirrors.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/human_readable.h"
#include "protocol/messages/describe_mirrors_request.h"

namespace moldau::client {

using protocol::DescribeMirrorsRequest;
using protocol::DescribeMirrorsResponse;
using protocol::ErrorCode;

namespace {

// The broker may have to wait for the source.
constexpr int64_t source_timeout_ms = 60'000;

Error mirror_error(ErrorCode code, const std::optional<std::string>& message) {
  if (!message) return server_error(code, "the mirror");
  return {.kind = Error::Kind::server,
          .code = code,
          .message = *message,
          .advice = code == ErrorCode::resource_not_found ? "See the mirrors with: moldau mirror list" : ""};
}

Error without_mirrors(Error error) {
  if (error.kind != Error::Kind::unsupported) return error;
  return {.kind = error.kind,
          .message = "this cluster runs Apache Kafka or an earlier Moldau, which has no mirrors",
          .advice = "Send the command to the Moldau cluster that is to hold the copy, with --bootstrap-server"};
}

using BrokerView = client_result<std::vector<MirrorStatus>>;

task<BrokerView> ask_for_mirrors(task<client_result<BrokerPtr>> connecting, DescribeMirrorsRequest request) {
  MOLDAU_CO_TRY(const BrokerPtr broker, co_await std::move(connecting));
  const int32_t wait_ms = request.syncs_first ? source_timeout_ms : 0;
  MOLDAU_CO_TRY(auto response, co_await broker->call<DescribeMirrorsResponse>(request, wait_ms));
  if (response.message.error_code != ErrorCode::none)
    co_return fail(mirror_error(response.message.error_code, response.message.error_message));
  co_return std::move(response.message.mirrors);
}

task<void> store_view(task<BrokerView> asking, BrokerView& view) { view = co_await std::move(asking); }

void merge_mirror(MirrorStatus& into, MirrorStatus& from) {
  if (!from.sync_error.empty() && from.sync_error_ms >= into.sync_error_ms) {
    into.sync_error = std::move(from.sync_error);
    into.sync_error_ms = from.sync_error_ms;
  }
  into.pending_offsets += from.pending_offsets;
  std::ranges::move(from.notes, std::back_inserter(into.notes));
  for (MirrorTopic& topic : from.topics) {
    auto found = std::ranges::lower_bound(into.topics, topic.name, {}, &MirrorTopic::name);
    if (found == into.topics.end() || found->name != topic.name)
      found = into.topics.insert(found, {topic.name, topic.state});
    found->partition_count = std::max(found->partition_count, topic.partition_count);
    std::ranges::move(topic.partitions, std::back_inserter(found->partitions));
  }
}

// Keeps the latest leader's word on each partition.
void complete_partitions(MirrorTopic& topic) {
  std::vector<MirrorPartition> all;
  for (int32_t index = 0; index < topic.partition_count; ++index) {
    all.push_back({.partition_index = index, .leader_epoch = -1, .state = topic.state});
    if (topic.state == "STOPPED") continue;
    all.back().state = "WAITING";
    all.back().reason = "it has no leader in this cluster that responds";
  }
  for (MirrorPartition& partition : topic.partitions)
    if (const auto index = static_cast<size_t>(partition.partition_index);
        index < all.size() && partition.leader_epoch > all[index].leader_epoch)
      all[index] = std::move(partition);
  topic.partitions = std::move(all);
}

task<BrokerView> ask_all_for_mirrors(Cluster& cluster, DescribeMirrorsRequest request) {
  MOLDAU_CO_TRY(const auto metadata, co_await cluster.metadata(std::vector<std::string>()));
  std::vector<BrokerView> views(metadata.brokers.size());
  runtime::Scope calls;
  for (size_t i = 0; i < views.size(); ++i)
    calls.spawn(store_view(ask_for_mirrors(cluster.broker(metadata.brokers[i].node_id), request), views[i]));
  co_await calls.join();
  if (!views.empty() && std::ranges::none_of(views, &BrokerView::has_value)) co_return views.front();
  std::map<std::string, MirrorStatus> merged;
  for (BrokerView& view : views)
    for (MirrorStatus& mirror : view.value_or(std::vector<MirrorStatus>()))
      merge_mirror(merged.try_emplace(mirror.name, mirror.name, mirror.state, mirror.settings).first->second, mirror);
  std::vector<MirrorStatus> mirrors;
  for (auto& [name, mirror] : merged) {
    std::ranges::for_each(mirror.topics, complete_partitions);
    for (size_t i = 0; i < views.size(); ++i) {
      const bool knows_it = views[i] && std::ranges::count(*views[i], name, &MirrorStatus::name) > 0;
      if (!knows_it && mirror.sync_error.empty() && mirror.state == "MIRRORING")
        mirror.sync_error = fmt::format("broker {} does not report on it{}", metadata.brokers[i].node_id,
                                        views[i] ? "" : ": " + views[i].error().message);
    }
    mirrors.push_back(std::move(mirror));
  }
  co_return mirrors;
}

struct CutOverCheck {
  std::string obstacle;  // empty if there is none
  bool is_lasting = false;
  std::map<std::pair<std::string, int32_t>, int64_t> source_ends;
};

CutOverCheck check_cut_over(const MirrorStatus& mirror, const std::vector<std::string>& topics) {
  CutOverCheck check;
  int64_t lag = 0;
  for (const MirrorTopic& topic : mirror.topics) {
    if (topic.state == "STOPPED" || (!topics.empty() && std::ranges::count(topics, topic.name) == 0)) continue;
    if (topic.state == "PAUSED")
      return {fmt::format("topic {} is paused; run moldau mirror resume {}", topic.name, mirror.name), true};
    for (const MirrorPartition& partition : topic.partitions) {
      const auto name = [&] { return fmt::format("{}-{}", topic.name, partition.partition_index); };
      if (partition.state == "FAILED") return {fmt::format("{} is FAILED: {}", name(), partition.reason), true};
      if (partition.state != "MIRRORING")
        check.obstacle = fmt::format("{} is {}: {}", name(), partition.state, partition.reason);
      else if (partition.has_open_transaction && check.obstacle.empty())
        check.obstacle = fmt::format("a transaction is open in {}", name());
      lag += std::abs(partition.source_end_offset - partition.end_offset);
      check.source_ends[{topic.name, partition.partition_index}] = partition.source_end_offset;
    }
  }
  if (check.obstacle.empty() && lag > 0)
    check.obstacle = fmt::format("{} to copy", pluralize(static_cast<size_t>(lag), "record"));
  if (check.obstacle.empty()) check.obstacle = mirror.sync_error;
  if (check.obstacle.empty() && mirror.pending_offsets > 0) check.obstacle = "group offsets are not synced yet";
  return check;
}

}  // namespace

task<client_result<protocol::AlterMirrorResponse>> alter_mirror(Cluster& cluster, protocol::MirrorAction action,
                                                                protocol::AlterMirrorRequest request) {
  request.action = std::to_underlying(action);
  std::vector<std::string> changed;
  while (true) {
    auto response = co_await cluster.call_any<protocol::AlterMirrorResponse>(request, source_timeout_ms);
    if (!response) co_return fail(without_mirrors(std::move(response.error())));
    protocol::AlterMirrorResponse& outcome = response->message;
    if (outcome.error_code != ErrorCode::none) co_return fail(mirror_error(outcome.error_code, outcome.error_message));
    std::ranges::move(outcome.changed_topics, std::back_inserter(changed));
    if (outcome.has_more) continue;
    outcome.changed_topics = std::move(changed);
    co_return std::move(outcome);
  }
}

task<client_result<std::set<std::string>>> rewind_mirror_groups(Cluster& cluster,
                                                                protocol::AlterMirrorRequest request) {
  request.action = std::to_underlying(protocol::MirrorAction::rewind_groups);
  std::set<std::string> moved;
  MOLDAU_CO_TRY(const auto metadata, co_await cluster.metadata(std::vector<std::string>()));
  for (const auto& listed : metadata.brokers) {
    MOLDAU_CO_TRY(const BrokerPtr broker, co_await cluster.broker(listed.node_id));
    MOLDAU_CO_TRY(const auto response,
                  co_await broker->call<protocol::AlterMirrorResponse>(request, source_timeout_ms));
    if (response.message.error_code != ErrorCode::none)
      co_return fail(mirror_error(response.message.error_code, response.message.error_message));
    moved.insert(response.message.notes.begin(), response.message.notes.end());
  }
  co_return moved;
}

task<client_result<std::vector<MirrorStatus>>> describe_mirrors(Cluster& cluster) {
  BrokerView any = co_await ask_for_mirrors(cluster.any_broker(), {});
  if (!any && any.error().kind == Error::Kind::unsupported) co_return std::vector<MirrorStatus>();
  if (!any || any->empty()) co_return any;
  co_return co_await ask_all_for_mirrors(cluster, {});
}

task<client_result<MirrorStatus>> describe_mirror(Cluster& cluster, std::string name, bool syncs_first) {
  BrokerView mirrors = co_await ask_all_for_mirrors(cluster, {.name = name, .syncs_first = syncs_first});
  if (!mirrors) co_return fail(without_mirrors(std::move(mirrors.error())));
  if (name.empty() || mirrors->empty())
    co_return fail(mirror_error(ErrorCode::resource_not_found, fmt::format("There is no mirror {}.", name)));
  co_return std::move(mirrors->front());
}

std::string setting_of(const MirrorStatus& mirror, std::string_view key) {
  const auto found = std::ranges::find(mirror.settings, key, &DescribeMirrorsResponse::Setting::name);
  return found == mirror.settings.end() ? "" : found->value;
}

std::set<std::string> read_only_topics(const std::vector<MirrorStatus>& mirrors) {
  std::set<std::string> names;
  for (const MirrorStatus& mirror : mirrors)
    for (const MirrorTopic& topic : mirror.topics)
      if (topic.state != "STOPPED") names.insert(topic.name);
  return names;
}

task<client_result<MirrorStatus>> await_cut_over(Cluster& cluster, std::string name, std::vector<std::string> topics,
                                                 int64_t deadline_us, std::function<void(const std::string&)> on_wait) {
  constexpr int64_t quiet_us = 2'000'000;
  const runtime::Shard& shard = runtime::Shard::current();
  CutOverCheck before;
  int64_t quiet_since_us = INT64_MAX;  // the end of the first check that saw the current end offsets
  while (true) {
    const int64_t asked_us = shard.now_us();
    client_result<MirrorStatus> mirror = co_await describe_mirror(cluster, name, true);
    if (!mirror && !should_retry(mirror.error())) co_return mirror;
    CutOverCheck check = mirror ? check_cut_over(*mirror, topics) : CutOverCheck{mirror.error().message};
    const bool has_moved = quiet_since_us != INT64_MAX && check.source_ends != before.source_ends;
    if (has_moved || quiet_since_us == INT64_MAX) quiet_since_us = shard.now_us();
    if (check.obstacle.empty() && asked_us - quiet_since_us >= quiet_us) co_return mirror;
    if (check.obstacle.empty() && has_moved) check.obstacle = "records still arrive at the source";
    if (check.is_lasting || (!check.obstacle.empty() && shard.now_us() > deadline_us))
      co_return fail(Error{.kind = check.is_lasting ? Error::Kind::server : Error::Kind::timed_out,
                           .message = "the mirror was not stopped: " + check.obstacle,
                           .advice = "To stop it anyway, and do without what was not copied, add --force"});
    if (!check.obstacle.empty()) on_wait(check.obstacle);
    before = std::move(check);
    co_await runtime::sleep_ms(500);
  }
}

}  // namespace moldau::client
