#include "broker/reply.h"

#include "protocol/messages/find_coordinator_response.h"
#include "server/node_for_test.h"

namespace moldau::broker {
namespace {

runtime::task<void> unencodable_scenario(server::TestBroker& broker) {
  RequestContext context{.broker = broker.broker(),
                         .shard = broker.broker().shards.first(),
                         .connection = broker.client(),
                         .api_key = static_cast<int16_t>(protocol::ApiKey::find_coordinator),
                         .version = 2};
  protocol::FindCoordinatorResponse response;
  response.host = response.coordinators.emplace_back().host = std::string(40'000, 'h');
  const Reply reply = make_reply(context, response);
  const auto sent = protocol::decode<protocol::FindCoordinatorResponse>(ByteView(reply.frame).subspan(8), 2);
  EXPECT_EQ(sent.value().error_code, protocol::ErrorCode::unknown_server_error);
  context.version = 4;  // no top-level error code, so an empty response would look like success
  EXPECT_TRUE(make_reply(context, response).rejection.has_value());
  co_return;
}

TEST(Reply, encoding_failure_affects_only_its_request) { server::with_broker(unencodable_scenario); }

}  // namespace
}  // namespace moldau::broker
