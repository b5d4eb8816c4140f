// The state of the cluster's mirrors. Requires the permission to describe the cluster.
#include <boost/json/array.hpp>

#include "console/api/handlers.h"
#include "tooling/mirror_output.h"

namespace moldau::console {

task<ApiResult> list_mirrors(client::Cluster& cluster, const ApiRequest&) {
  MOLDAU_CO_TRY(std::vector<client::MirrorStatus> mirrors, co_await client::describe_mirrors(cluster));
  boost::json::array array;
  for (const client::MirrorStatus& mirror : mirrors)
    array.push_back(tooling::mirror_json(mirror, tooling::MirrorDetail::troubles));
  co_return boost::json::value(std::move(array));
}

}  // namespace moldau::console
