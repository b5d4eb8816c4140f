#include "tiers/restore/takeover.h"

#include "base/text.h"
#include "tiers/restore/source.h"

namespace moldau::tiers {

using objects::ObjectStore;
using runtime::task;

namespace {

constexpr std::string_view finished_node_name = "node-";
constexpr std::string_view no_point_name = "segments";

std::string restore_prefix(const Owner& owner) {
  return fmt::format("{}restores/{}-{}/", own_prefix, owner.generation, owner.cluster_id);
}

}  // namespace

task<log_result<>> check_store_owner(ObjectStore& store, Owner expected) {
  MOLDAU_CO_TRY(const std::optional<Owner> owner, to_log_result(co_await find_owner(store)));
  if (owner == expected) co_return log_result<>{};
  co_return restore_refusal(
      fmt::format("another restore has taken over {}. Run only one at a time, with the same options on all nodes",
                  store.location()));
}

task<log_result<std::optional<EarlierRestore>>> find_earlier_restore(ObjectStore& store, const Owner& owner) {
  const std::string prefix = restore_prefix(owner);
  MOLDAU_CO_TRY(const objects::Listing listing,
                to_log_result(co_await store.list(prefix, objects::ListDepth::recursive)));
  if (listing.objects.empty()) co_return std::nullopt;
  EarlierRestore restore;
  for (const objects::ObjectInfo& object : listing.objects) {
    const std::string_view name = std::string_view(object.key).substr(prefix.size());
    if (name.starts_with(finished_node_name)) {
      restore.finished_nodes.insert(parse_number<int32_t>(name.substr(finished_node_name.size())).value_or(-1));
    } else if (const auto point = PointName::parse(fmt::format("{}{}", all_points_prefix, name))) {
      restore.point = point;
    }
  }
  co_return restore;
}

task<log_result<>> take_store_over(ObjectStore& store, Owner owner, Uuid history, std::optional<PointName> point) {
  const std::string name = point ? point->key().substr(all_points_prefix.size()) : std::string(no_point_name);
  MOLDAU_CO_CHECK(to_log_result(co_await store.put(restore_prefix(owner) + name, Bytes())));
  MOLDAU_CO_CHECK(to_log_result(co_await put_owner(store, owner, history)));
  co_return co_await check_store_owner(store, owner);
}

task<log_result<>> record_finished_node(ObjectStore& store, Owner owner, int32_t node_id) {
  co_return to_log_result(
      co_await store.put(fmt::format("{}{}{}", restore_prefix(owner), finished_node_name, node_id), Bytes()));
}

}  // namespace moldau::tiers
