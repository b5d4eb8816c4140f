// Ownership: decides whether this cluster may write to and delete from the store (bucket/owners.h), and claims a prefix
// that has no owner. Owned by TieredStorage and used on shard 0.
#pragma once

#include "tiers/bucket/owners.h"
#include "tiers/metadata_topic.h"

namespace moldau::tiers {

class Ownership {
 public:
  Ownership(Context& context, const MetadataTopic& metadata) : context_(context), metadata_(metadata) {}

  // Call before each round of writes or deletions. Both reuse a recent answer, and fail with advice if another cluster
  // owns the prefix or the store is unreachable. With moldau.remote.read.only, they fail with interrupted_error().
  [[nodiscard]] runtime::task<log_result<>> check_for_writing() { return check(10'000'000); }
  // Like check_for_writing(), but reuses no failure: a round is rare, and an operator may have just repaired the store.
  [[nodiscard]] runtime::task<log_result<>> check_for_backup() { return check(10'000'000, false); }
  [[nodiscard]] runtime::task<log_result<>> check_for_deleting() { return check(1'000'000); }
  [[nodiscard]] bool has_checked() const { return checked_us_.has_value(); }
  [[nodiscard]] bool has_succeeded() const { return checked_us_ && outcome_; }
  // Valid after a successful check.
  [[nodiscard]] int64_t generation() const { return verified_.first.generation; }

 private:
  runtime::task<log_result<>> check(int64_t max_age_us, bool reuses_failure = true);
  runtime::task<objects::store_result<>> verify();
  runtime::task<objects::store_result<>> claim();

  Context& context_;
  const MetadataTopic& metadata_;
  runtime::Mutex mutex_;
  std::pair<Owner, Uuid> verified_;  // this owner's object is known to name this metadata topic
  std::optional<int64_t> checked_us_;
  log_result<> outcome_;
};

}  // namespace moldau::tiers
