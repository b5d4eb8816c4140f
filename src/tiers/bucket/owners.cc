#include "tiers/bucket/owners.h"

#include <fmt/format.h>

#include <charconv>

namespace moldau::tiers {

using objects::ObjectStore;
using objects::store_result;
using runtime::task;

static std::string owners_prefix() { return fmt::format("{}owners/", own_prefix); }

std::string Owner::key() const { return fmt::format("{}{}-{}", owners_prefix(), generation, cluster_id); }

task<store_result<std::optional<Owner>>> find_owner(ObjectStore& store) {
  const std::string prefix = owners_prefix();
  MOLDAU_CO_TRY(const objects::Listing listing, co_await store.list(prefix, objects::ListDepth::recursive));
  std::optional<Owner> highest;
  for (const objects::ObjectInfo& object : listing.objects) {
    const std::string_view name = std::string_view(object.key).substr(prefix.size());
    Owner owner;
    const char* const dash = std::from_chars(name.begin(), name.end(), owner.generation).ptr;
    if (dash == name.end() || owner.generation < 1 || owner.generation == INT64_MAX) continue;
    owner.cluster_id.assign(dash + 1, name.end());
    if (owner.key() == object.key) highest = std::max(highest, std::optional(owner));
  }
  co_return highest;
}

task<store_result<bool>> has_metadata_topic(ObjectStore& store, Owner owner, Uuid topic_id) {
  constexpr uint64_t max_owner_bytes = 64;
  MOLDAU_CO_TRY(const Bytes body, co_await store.get(owner.key(), {0, max_owner_bytes}));
  if (!body.empty()) co_return as_text(body) == topic_id.to_string();
  MOLDAU_CO_TRY(const objects::ObjectInfo info, co_await store.head(owner.key()));
  co_return info.size_bytes == 0;
}

task<store_result<>> put_owner(ObjectStore& store, Owner owner, Uuid metadata_topic_id) {
  return store.put(owner.key(), to_bytes(metadata_topic_id.to_string()));
}

}  // namespace moldau::tiers
