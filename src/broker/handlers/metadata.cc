// Metadata: brokers, topics and partitions. A missing topic is auto-created if both the client and the node allow it.
// As in Kafka, the response still reports UNKNOWN_TOPIC_OR_PARTITION, and the client retries.
#include "broker/api_handlers.h"
#include "broker/broker.h"
#include "broker/client_view.h"
#include "broker/create_missing_topics.h"
#include "broker/reply.h"
#include "metadata/metadata_response.h"

namespace moldau::broker {

runtime::task<Reply> handle_metadata(RequestContext& context, Gate<ApiKey::metadata> gate) {
  MOLDAU_DECODE(MetadataRequest, request, context);
  const bool may_create = context.broker.config.topics.auto_create_topics_enable;
  const GatedAccess access(gate);
  const metadata::ClientView view = client_view(context, access);
  metadata::MetadataResult outcome = metadata::make_metadata_response(request, *context.image(), view, may_create);
  if (!outcome.to_create.empty()) {
    const controller::Requester requester{context.connection.principal.name, context.client_id};
    co_await create_missing_topics(context.broker, std::move(outcome.to_create), &requester);
  }
  co_return make_reply(context, outcome.response);
}

}  // namespace moldau::broker
