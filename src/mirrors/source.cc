#include "mirrors/source.h"

#include <fmt/format.h>

#include "client/make_credentials.h"

namespace moldau::mirrors {

using protocol::ErrorCode;

int32_t SourceTopic::highest_leader_epoch() const {
  int32_t highest = -1;
  for (const client::PartitionMetadata& partition : metadata->partitions)
    highest = std::max(highest, partition.leader_epoch);
  return highest;
}

bool is_same_topic(const metadata::MirrorSettings& mirror, const Uuid& own_id, const Uuid& source_id) {
  return own_id == source_id || source_id.is_zero() || own_id.most_significant == mirror.id_prefix();
}

client_result<> check_cluster_id(const metadata::MirrorSettings& mirror, const protocol::MetadataResponse& response) {
  const std::string id = response.cluster_id.value_or("");
  if (mirror.source_cluster_id.empty() || id == mirror.source_cluster_id) return {};
  return fail(client::Error{
      .kind = client::Error::Kind::server,
      .code = ErrorCode::inconsistent_cluster_id,
      .message = fmt::format("another cluster is at the source's address: its id is {:.100}, not {}", id,
                             mirror.source_cluster_id),
      .advice = fmt::format("Give the source's own address: moldau mirror alter {} --from HOST:PORT", mirror.name)});
}

std::string reason_of(const client::Error& error) {
  // The client's other advice is for the commands of this cluster.
  const bool has_advice = error.code == ErrorCode::inconsistent_cluster_id;
  return fmt::format("{:.1000}{}", error.message, has_advice ? ". " + error.advice : "");
}

task<client_result<>> Source::use(MirrorPtr mirror) {
  if (cluster_ && mirror == mirror_ && !is_misdirected_) co_return client_result<>{};
  co_await close();
  if (mirror != mirror_) {
    auto security = co_await client::load_security(environment_, mirror->settings.raw);
    if (!security) co_return fail(client::Error{.message = std::move(security.error())});
    security_ = std::move(*security);
    mirror_ = std::move(mirror);
  }
  // Whoever calls tries again in its next round.
  client::ClusterOptions options{.bootstrap = {},
                                 .connection = {.client_id = "moldau-mirror-" + mirror_->settings.name,
                                                .connect_timeout_ms = 5'000,
                                                .request_timeout_ms = 20'000,
                                                .security = security_},
                                 .retry_timeout_ms = 300,
                                 .max_group_description_bytes = environment_.memory_limit_bytes() / 16};
  for (const metadata::HostPort& address : mirror_->settings.bootstrap)
    options.bootstrap.push_back({address.host, address.port});
  cluster_.emplace(environment_, std::move(options));
  is_misdirected_ = false;
  if (is_cancelled_) cluster_->cancel();
  co_return client_result<>{};
}

task<client_result<>> Source::add_topics(std::optional<std::span<const std::string>> names, SourceTopics& into) {
  constexpr int read_operation = 3;
  std::optional<std::vector<std::string>> requested;
  if (names) requested.emplace(names->begin(), names->end());
  MOLDAU_CO_TRY(protocol::MetadataResponse response, co_await cluster_->metadata(std::move(requested), !names));
  const client_result<> checked = check_cluster_id(mirror_->settings, response);
  is_misdirected_ = !checked;
  MOLDAU_CO_CHECK(checked);
  cluster_id_ = response.cluster_id.value_or("");
  brokers_.clear();
  for (const auto& broker : response.brokers)
    brokers_[broker.node_id] = {broker.host, static_cast<uint16_t>(broker.port)};
  for (auto& raw : response.topics) {
    if (!raw.name) continue;
    SourceTopic& topic = into[*raw.name];
    topic.error = raw.error_code;
    topic.may_read =
        raw.topic_authorized_operations < 0 || (raw.topic_authorized_operations >> read_operation & 1) != 0;
    if (topic.error == ErrorCode::none && raw.partitions.empty()) topic.error = ErrorCode::leader_not_available;
    if (topic.error != ErrorCode::none) continue;
    std::string name = *raw.name;
    MOLDAU_CO_TRY(client::TopicMetadata parsed, client::topic_of(std::move(name), std::move(raw)));
    topic.metadata = std::make_shared<const client::TopicMetadata>(std::move(parsed));
  }
  co_return client_result<>{};
}

task<client_result<SourceTopics>> Source::topics(std::optional<std::vector<std::string>> names) {
  SourceTopics found;
  if (!names) {
    MOLDAU_CO_CHECK(co_await add_topics(std::nullopt, found));
    co_return found;
  }
  std::span<const std::string> rest(*names);
  do {
    const std::span some = rest.first(std::min(rest.size(), client::topics_per_request));
    rest = rest.subspan(some.size());
    MOLDAU_CO_CHECK(co_await add_topics(some, found));
  } while (!rest.empty());
  for (std::string& name : *names) found.try_emplace(std::move(name), nullptr, ErrorCode::unknown_topic_or_partition);
  co_return found;
}

void Source::cancel() {
  is_cancelled_ = true;
  if (cluster_) cluster_->cancel();
}

task<void> Source::close() {
  if (cluster_) co_await cluster_->close();
  cluster_.reset();
}

}  // namespace moldau::mirrors
