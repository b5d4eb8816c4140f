#include "mirrors/offset_sync.h"

#include <ranges>

#include "client/groups/listed_groups.h"
#include "coordinators/coordinator_lookup.h"
#include "protocol/messages/offset_fetch_request.h"
#include "protocol/topic_name.h"
#include "replicas/peer_connections.h"

namespace moldau::mirrors {

using protocol::ErrorCode;

static constexpr size_t max_mirrored_group_id_bytes = 1000;  // as for a commit
static constexpr size_t offsets_per_write = 200;             // with the longest metadata, they still fit into a batch
static constexpr size_t max_unlisted_groups_per_round = 100;
static constexpr int16_t first_offset_fetch_version_with_groups = 8;

void OffsetSync::cancel() {
  is_cancelled_ = true;
  if (own_cluster_) own_cluster_->cancel();
}

task<void> OffsetSync::close() {
  if (own_cluster_) co_await own_cluster_->close();
  own_cluster_.reset();
  earlier_ends_.clear();
  unlisted_.clear();
}

client_result<client::ClusterOptions> options_for_own_cluster(replicas::Replicas& replicas) {
  const replicas::Peers peers = replicas::Peers::of(replicas, 5'000);
  const std::optional<runtime::Address> address = peers.address_of(replicas.config.node_id.value());
  if (!address) return fail(client::Error{.message = "this broker is not registered"});
  return client::ClusterOptions{.bootstrap = {*address}, .connection = peers.options, .retry_timeout_ms = 300};
}

client_result<> OffsetSync::connect_to_own_cluster() {
  if (is_cancelled_) return fail(client::Error{.message = "this broker is shutting down"});
  MOLDAU_TRY(client::ClusterOptions options, options_for_own_cluster(replicas_));
  if (!own_cluster_) own_cluster_.emplace(replicas_.environment, std::move(options));
  return {};
}

task<client_result<>> OffsetSync::find_hidden_groups(const metadata::MirrorSettings& mirror, const Groups& listed) {
  MOLDAU_CO_CHECK(connect_to_own_cluster());
  MOLDAU_CO_TRY(const client::BrokerPtr self, co_await own_cluster_->broker(replicas_.config.node_id.value()));
  MOLDAU_CO_TRY(const std::vector<client::GroupListing> own, co_await client::list_groups_at(self));
  std::set<std::string> only_here;
  for (const client::GroupListing& group : own) {
    const bool has_had_no_member = group.protocol_type.empty() || group.type == client::share_group_type;
    if (has_had_no_member && group.state == "Empty" && mirror.groups.matches(group.id)) only_here.insert(group.id);
  }
  for (const client::GroupWithOffsets& group : listed) only_here.erase(group.description.id);
  std::erase_if(unlisted_, [&](const auto& entry) { return only_here.erase(entry.first) == 0; });
  for (const std::string& id : only_here | std::views::take(max_unlisted_groups_per_round)) {
    const auto offsets = co_await client::committed_offsets(source_.cluster(), id);
    if (!offsets && offsets.error().kind != client::Error::Kind::server) co_return fail(client::Error(offsets.error()));
    unlisted_[id] = !offsets && offsets.error().code == ErrorCode::group_authorization_failed;
  }
  co_return client_result<>{};
}

task<client_result<>> OffsetSync::read_groups(const metadata::MirrorSettings& mirror, int32_t broker_id,
                                              Groups& groups) {
  MOLDAU_CO_TRY(const client::BrokerPtr broker, co_await source_.cluster().broker(broker_id));
  MOLDAU_CO_TRY(std::vector<client::GroupListing> listed, co_await client::list_groups_at(broker));
  std::erase_if(listed, [&](const client::GroupListing& group) {
    return group.id.size() > max_mirrored_group_id_bytes || !mirror.groups.matches(group.id);
  });
  if (!listed.empty() && replicas_.first_shard().image->find_topic(protocol::offsets_topic) == nullptr)
    co_await shares_.topic_creator()(std::string(protocol::offsets_topic));
  const metadata::MetadataImagePtr image = replicas_.first_shard().image;
  bool lacks_coordinator = false;
  std::erase_if(listed, [&](const client::GroupListing& group) {
    const metadata::Broker* coordinator = coordinators::coordinator_of(*image, protocol::offsets_topic, group.id);
    lacks_coordinator |= coordinator == nullptr;
    return coordinator == nullptr || coordinator->id != replicas_.config.node_id.value();
  });
  if (broker->choose_version(protocol::ApiKey::offset_fetch, protocol::OffsetFetchRequest::valid_versions)
          .value_or(0) >= first_offset_fetch_version_with_groups) {
    client::GroupBudget budget(source_.cluster());
    MOLDAU_CO_TRY(Groups described,
                  co_await client::describe_listed_groups(broker, listed, budget, client::GroupDetail::offsets));
    std::ranges::move(described, std::back_inserter(groups));
  } else {
    for (const client::GroupListing& group : listed) {
      auto offsets = co_await client::committed_offsets(source_.cluster(), group.id);
      client::GroupWithOffsets& added = groups.emplace_back(client::GroupDescription{.id = group.id});
      if (offsets)
        added.offsets = std::move(*offsets);
      else
        added.error = std::move(offsets.error());
    }
  }
  if (lacks_coordinator) co_return fail(client::Error{.message = "some groups have no coordinator in this cluster"});
  co_return client_result<>{};
}

task<client_result<int32_t>> OffsetSync::fit_offsets(const metadata::MirrorSettings& mirror,
                                                     const metadata::MetadataImage& image, Groups& groups) {
  std::map<client::TopicPartition, int64_t> ends;  // -1: unknown
  for (const client::GroupWithOffsets& group : groups)
    for (const client::CommittedOffset& offset : group.offsets)
      if (offset.offset >= 0) ends[offset.partition] = -1;
  std::set<std::string> names;
  std::erase_if(ends, [&](const auto& entry) {
    const metadata::MirrorConfig config = metadata::mirror_config(image, entry.first.topic);
    const bool is_mirrored = config.name == mirror.name && config.state == metadata::MirrorState::mirroring;
    if (is_mirrored) names.insert(entry.first.topic);
    return !is_mirrored;
  });
  MOLDAU_CO_TRY(const SourceTopics topics, co_await source_.topics(std::vector(names.begin(), names.end())));
  std::erase_if(ends, [&](const auto& entry) {
    const SourceTopic& source = topics.at(entry.first.topic);
    return source.metadata == nullptr ||
           !is_same_topic(mirror, image.find_topic(entry.first.topic)->id, source.metadata->id);
  });

  std::vector<client::OffsetQuery> queries;
  for (const auto& [partition, end] : ends)
    if (const metadata::Partition* own = image.find_topic(partition.topic)->find(partition.partition);
        own && own->leader >= 0)
      queries.push_back({partition});
  MOLDAU_CO_CHECK(connect_to_own_cluster());
  MOLDAU_CO_TRY(const auto own_topics, co_await own_cluster_->existing_topics(std::vector(names.begin(), names.end())));
  own_cluster_->cache_topics(own_topics);
  MOLDAU_CO_TRY(const auto found, co_await client::find_offsets(*own_cluster_, std::move(queries)));
  for (const client::ListOffsetsResult& end : found)
    if (!end.error) ends[end.partition] = end.offset;

  int32_t pending = 0;
  for (client::GroupWithOffsets& group : groups) {
    std::erase_if(group.offsets, [&](const client::CommittedOffset& offset) {
      return offset.offset < 0 || !ends.contains(offset.partition);
    });
    for (client::CommittedOffset& offset : group.offsets) {
      const int64_t end = ends.at(offset.partition);
      if (end < 0) ++pending;
      // Kafka stores a share group's start offset late. Without a lag, it is done with all that was here before.
      if (const auto earlier = earlier_ends_.find(offset.partition); offset.lag == 0 && earlier != earlier_ends_.end())
        offset.offset = std::max(offset.offset, earlier->second);
      offset.offset = std::min(offset.offset, end);
    }
    std::erase_if(group.offsets, [](const client::CommittedOffset& offset) { return offset.offset < 0; });
  }
  earlier_ends_ = std::move(ends);
  co_return pending;
}

task<client_result<bool>> OffsetSync::write_offsets(const metadata::MetadataImage& image,
                                                    const client::GroupWithOffsets& group) {
  bool has_own_commits = false;
  for (std::span rest(group.offsets); !rest.empty();) {
    groups::MirroredOffsets request{.group = group.description.id};
    for (; !rest.empty() && request.offsets.size() < offsets_per_write; rest = rest.subspan(1)) {
      const client::CommittedOffset& offset = rest.front();
      request.offsets.push_back({offset.partition.topic, image.find_topic(offset.partition.topic)->id,
                                 offset.partition.partition, offset.offset, offset.metadata,
                                 metadata::mirror_config(image, offset.partition.topic).since_ms});
    }
    const auto response = co_await groups_.mirror(std::move(request));
    const auto outcome =
        response ? std::get<groups::MirroredOffsetsResult>(*response) : groups::MirroredOffsetsResult{response.error()};
    if (outcome.error_code != ErrorCode::none)
      co_return fail(client::server_error(outcome.error_code, "the coordinator of group " + group.description.id));
    has_own_commits |= outcome.has_own_commits;
  }
  co_return has_own_commits;
}

// Only the start offset can be read. The records after it are delivered again, even if they were acknowledged.
task<client_result<bool>> OffsetSync::write_share_offsets(const metadata::MetadataImage& image,
                                                          const client::GroupWithOffsets& group) {
  const std::string& id = group.description.id;
  groups::ShareGroupTopicsRequest request{.group = id, .add = {}, .remove = {}};
  for (const client::CommittedOffset& offset : group.offsets) {
    groups::ShareGroupTopic& topic = request.add[image.find_topic(offset.partition.topic)->id];
    topic.name = offset.partition.topic;
    topic.partitions.push_back(offset.partition.partition);
  }
  const auto response = co_await groups_.mirror(std::move(request));
  const ErrorCode error =
      response ? std::get<groups::ShareGroupTopicsResponse>(*response).error_code : response.error();
  if (error == ErrorCode::non_empty_group || error == ErrorCode::group_id_not_found) co_return true;
  if (error != ErrorCode::none) co_return fail(client::server_error(error, "the coordinator of group " + id));
  for (const client::CommittedOffset& offset : group.offsets) {
    const share::SharePartitionKey key{id, image.find_topic(offset.partition.topic)->id, offset.partition.partition};
    share::StateResult state = co_await shares_.send(share::ReadStateSummary{key});
    if (state.error == ErrorCode::none && state.state.start_offset != offset.offset)
      state = co_await shares_.send(share::InitializeState{key, state.state.state_epoch + 1, offset.offset});
    if (state.error != ErrorCode::none)
      co_return fail(client::server_error(state.error, "the state of share group " + id));
  }
  co_return false;
}

// One group's error does not hold up the others.
task<client_result<>> OffsetSync::round(const metadata::MirrorSettings& mirror, bool is_thorough) {
  client_result<> outcome;
  Groups groups;
  MOLDAU_CO_CHECK(co_await source_.topics(std::vector<std::string>()));
  for (const auto brokers = source_.brokers(); const auto& [id, address] : brokers)
    if (auto read = co_await read_groups(mirror, id, groups); !read) outcome = std::move(read);
  if (is_thorough && outcome) outcome = co_await find_hidden_groups(mirror, groups);
  const metadata::MetadataImagePtr image = replicas_.first_shard().image;
  int32_t pending = 0;
  if (!groups.empty()) {
    MOLDAU_CO_TRY(pending, co_await fit_offsets(mirror, *image, groups));
  }
  std::vector<std::string> notes;
  const auto note_hidden = [&notes](const std::string& id) {
    notes.push_back(fmt::format("group {}: The mirror's login lacks the right to Describe it at the source.", id));
  };
  for (const auto& [id, is_hidden] : unlisted_)
    if (is_hidden) note_hidden(id);
  for (const client::GroupWithOffsets& group : groups) {
    const std::string& id = group.description.id;
    if (group.error && group.error->code == ErrorCode::group_authorization_failed)
      note_hidden(id);
    else if (group.error && group.error->code != ErrorCode::group_id_not_found)
      outcome = fail(client::Error(*group.error));
    if (group.offsets.empty()) continue;
    auto writing = group.description.type == client::share_group_type ? write_share_offsets(*image, group)
                                                                      : write_offsets(*image, group);
    const client_result<bool> is_own = co_await std::move(writing);
    if (!is_own)
      outcome = fail(client::Error(is_own.error()));
    else if (*is_own)
      notes.push_back(
          fmt::format("group {0}: It has consumed here, and keeps its own offsets. That is right if it has moved. If "
                      "it was only a trial, run: moldau group delete {0}",
                      id));
  }
  status_.notes = std::move(notes);
  status_.pending_offsets = pending;
  co_return outcome;
}

}  // namespace moldau::mirrors
