// Metadata: brokers, topics and partitions. A missing topic is auto-created if both the client and the node allow it.
// As in Kafka, the response still reports UNKNOWN_TOPIC_OR_PARTITION, and the client retries.
#include "broker/api_handlers.h"
#include "broker/api_shard.h"
#include "broker/broker.h"
#include "broker/client_view.h"
#include "broker/create_missing_topics.h"
#include "broker/reply.h"
#include "metadata/config/schedule_rules.h"
#include "metadata/metadata_response.h"
#include "protocol/topic_name.h"
#include "runtime/slices.h"

namespace moldau::broker {

static bool is_unhealthy(const metadata::Partition& partition) {
  return partition.leader == metadata::no_leader || partition.isr.size() < partition.replicas.size();
}

// The tools find the other topics that they need among those that are awake, which Apache Kafka cannot list.
static bool may_omit_topics(const metadata::MetadataImage& image) {
  return image.topic_ids.size() > metadata::max_examined_topics &&
         std::ranges::all_of(image.brokers, [](const auto& entry) {
           return entry.second->fenced || metadata::supports_schedules(*entry.second);
         });
}

static runtime::task<Reply> list_many_topics(RequestContext& context, const protocol::MetadataRequest& request,
                                             const metadata::ClientView& view) {
  const runtime::Mutex::Guard lock = co_await context.shard.listing_mutex.lock();
  const metadata::MetadataImagePtr image = context.image();
  protocol::MetadataResponse response = metadata::make_response_without_topics(request, *image, view);
  const bool omits = request.omits_ordinary_topics && may_omit_topics(*image);
  const bool is_healthy = image->totals.offline + image->totals.under_replicated == 0;
  const auto is_notable = [&](const std::string& name, const Uuid& id) {
    return protocol::is_internal_topic(name) || name == protocol::remote_log_metadata_topic ||
           (!is_healthy && std::ranges::any_of(image->find_topic(id)->partitions, is_unhealthy));
  };
  response.topics.reserve(omits ? 0 : image->topic_ids.size());
  size_t partitions = 0;
  bool hides_topics = false;
  runtime::Slices slices(128);
  for (const auto& [name, id] : image->topic_ids) {
    size_t added = 0;
    if (!view.access.may_describe_topic(name, false)) {
      hides_topics = true;
    } else if (omits && !is_notable(name, id)) {
      ++response.omitted_topics;
    } else {
      metadata::add_listed_topic(request, *image, view, *image->find_topic(id), response);
      added = response.topics.back().partitions.size();
    }
    partitions += added;
    co_await slices.next(1 + added);
  }
  response.may_describe_all_topics = omits && !hides_topics;
  co_return co_await make_bulk_reply(context.broker.replicas.environment, context, partitions,
                                     [&response] { return std::move(response); });
}

runtime::task<Reply> handle_metadata(RequestContext& context, Gate<ApiKey::metadata> gate) {
  MOLDAU_DECODE(MetadataRequest, request, context);
  const bool may_create = context.broker.config.topics.auto_create_topics_enable;
  const GatedAccess access(gate);
  const metadata::ClientView view = client_view(context, access);
  if (metadata::asks_for_all_topics(request, context.version) &&
      context.image()->partition_count > max_inline_partitions)
    co_return co_await list_many_topics(context, request, view);
  metadata::MetadataResult outcome = metadata::make_metadata_response(request, *context.image(), view, may_create);
  if (!outcome.to_create.empty()) {
    const controller::Requester requester{context.connection.principal.name, context.client_id};
    co_await create_missing_topics(context.broker, std::move(outcome.to_create), &requester);
  }
  co_return make_reply(context, outcome.response);
}

}  // namespace moldau::broker
