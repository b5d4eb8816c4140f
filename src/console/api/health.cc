// The state of the brokers and the controller. Every page polls this, so it must not grow with topics or groups.
#include <boost/json/array.hpp>

#include "client/admin/nodes.h"
#include "console/api/handlers.h"
#include "console/api/visibility.h"

namespace moldau::console {

static bool is_unreachable(const client::Error& error) {
  using enum client::Error::Kind;
  return error.kind == cannot_connect || error.kind == timed_out || error.kind == disconnected;
}

// Null if the user may not know. Asking anyway would add a denial to the log with every poll.
static task<ApiResult> has_active_controller(client::Cluster& cluster, const ApiRequest& request) {
  MOLDAU_CO_TRY(const bool may_describe, co_await may_describe_cluster(cluster, request));
  if (!may_describe) co_return boost::json::value(nullptr);
  const auto quorum = co_await client::describe_quorum(cluster);
  co_return boost::json::value(quorum || !(is_unreachable(quorum.error()) || client::should_retry(quorum.error())));
}

task<ApiResult> show_health(client::Cluster& cluster, const ApiRequest& request) {
  MOLDAU_CO_TRY(const auto description, co_await client::describe_cluster(cluster));
  boost::json::array down;
  boost::json::array unresponsive;
  for (const client::BrokerDescription& broker : description.brokers) {
    if (broker.is_fenced) {
      down.emplace_back(broker.id);
      continue;
    }
    // A dead broker is fenced only after its session timeout, and never without a controller.
    const auto connection = co_await cluster.broker(broker.id);
    if (!connection && is_unreachable(connection.error())) unresponsive.emplace_back(broker.id);
  }
  MOLDAU_CO_TRY(const auto has_controller, co_await has_active_controller(cluster, request));
  co_return boost::json::value(boost::json::object{{"brokers", description.brokers.size()},
                                                   {"down", std::move(down)},
                                                   {"unresponsive", std::move(unresponsive)},
                                                   {"has_controller", has_controller}});
}

}  // namespace moldau::console
