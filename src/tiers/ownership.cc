#include "tiers/ownership.h"

#include "base/log.h"
#include "replicas/directories/directory_set.h"
#include "tiers/bucket/segment_objects.h"

namespace moldau::tiers {

using objects::store_result;
using runtime::task;

namespace {

objects::Error foreign_prefix_error(const Context& context, std::string_view reason, int64_t generation) {
  const Owner successor{generation + 1, context.replicas.directories->cluster_id()};
  return {
      objects::ErrorKind::misconfigured,
      fmt::format("{} {}, so this cluster uploads and deletes nothing. Set moldau.remote.store to another prefix, or "
                  "use moldau restore to bring that cluster back. To take the prefix over and let its contents be "
                  "deleted, create the empty object {}",
                  context.store->location(), reason, successor.key())};
}

}  // namespace

task<log_result<>> Ownership::check(int64_t max_age_us, bool reuses_failure) {
  if (context_.config.is_read_only) co_return fail(interrupted_error());
  const int64_t requested_us = context_.now_us();
  const runtime::Mutex::Guard lock = co_await mutex_.lock();
  if (context_.stop.is_stopping() || metadata_.topic_id().is_zero()) co_return fail(interrupted_error());
  const int64_t failure_age_us = 1'000'000;
  const bool is_recent = checked_us_ && *checked_us_ >= requested_us - (outcome_ ? max_age_us : failure_age_us);
  if (is_recent && (outcome_ || reuses_failure)) co_return outcome_;
  const int64_t started_us = context_.now_us();
  const store_result<> verified = co_await verify();
  if (context_.stop.is_stopping() || (!verified && verified.error().kind == objects::ErrorKind::canceled))
    co_return fail(interrupted_error());
  outcome_ = to_log_result(verified);
  checked_us_ = verified ? started_us : context_.now_us();
  context_.problems.update("access to the store", outcome_);
  co_return outcome_;
}

task<store_result<>> Ownership::verify() {
  MOLDAU_CO_TRY(std::optional<Owner> owner, co_await find_owner(*context_.store));
  if (!owner) {
    MOLDAU_CO_CHECK(co_await claim());
    MOLDAU_CO_TRY(owner, co_await find_owner(*context_.store));
    if (!owner)
      co_return fail(objects::Error{.message = context_.store->location() + " does not list a new object yet"});
  }
  if (owner->cluster_id != context_.replicas.directories->cluster_id())
    co_return fail(foreign_prefix_error(context_, "belongs to cluster " + owner->cluster_id, owner->generation));
  const std::pair current(*owner, metadata_.topic_id());
  if (current == verified_) co_return store_result<>{};
  MOLDAU_CO_TRY(const bool is_same_cluster, co_await has_metadata_topic(*context_.store, *owner, current.second));
  if (!is_same_cluster)
    co_return fail(foreign_prefix_error(
        context_,
        fmt::format("belongs to an earlier cluster with the same id, or {} was deleted", remote_log_metadata_topic),
        owner->generation));
  verified_ = current;
  co_return store_result<>{};
}

// Apache Kafka writes no owner. Its prefix is ours only if this cluster is the one that it was.
task<store_result<>> Ownership::claim() {
  if (!metadata_.is_loaded()) co_return fail(objects::Error{objects::ErrorKind::canceled});
  MOLDAU_CO_TRY(const objects::Listing listing, co_await context_.store->list("", objects::ListDepth::one_level));
  bool has_other_topics = false;
  bool has_own_topics = false;
  for (const std::string& prefix : listing.prefixes)
    if (const auto topic = parse_topic_prefix(prefix))
      (context_.image()->find_topic(topic->id) != nullptr ? has_own_topics : has_other_topics) = true;
  if (!has_own_topics && metadata_.has_uploaded_segments())
    co_return fail(objects::Error{
        objects::ErrorKind::misconfigured,
        fmt::format(
            "{} has none of the segments that this cluster has uploaded, so nothing is uploaded or deleted. Check "
            "moldau.remote.store, and that the store is mounted. To use this store anyway, create the empty "
            "object {}",
            context_.store->location(), Owner{1, context_.replicas.directories->cluster_id()}.key())});
  if (has_other_topics && !has_own_topics)
    co_return fail(foreign_prefix_error(context_, "holds the topics of another cluster", 0));
  MOLDAU_CO_CHECK(
      co_await put_owner(*context_.store, {1, context_.replicas.directories->cluster_id()}, metadata_.topic_id()));
  log_info("tiered storage: this cluster now owns {}", context_.store->location());
  co_return store_result<>{};
}

}  // namespace moldau::tiers
