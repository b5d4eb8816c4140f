#include "tiers/bucket/retrying_store.h"

#include "runtime/backoff.h"

namespace moldau::tiers {

using objects::store_result;
using runtime::task;

namespace {

class RetryingStore final : public objects::ObjectStore {
 public:
  RetryingStore(objects::StorePtr store, StoreAccess access) : store_(std::move(store)), access_(access) {}

  task<store_result<>> put(std::string key, objects::Body body) override {
    MOLDAU_ASSERT(access_ == StoreAccess::read_write);
    return retry([this, key, body = std::move(body)] { return store_->put(key, body); });
  }
  task<store_result<Bytes>> get(std::string key, objects::ByteRange range) override {
    return retry([this, key, range] { return store_->get(key, range); });
  }
  task<store_result<objects::ObjectInfo>> head(std::string key) override {
    return retry([this, key] { return store_->head(key); });
  }
  task<store_result<objects::Listing>> list(std::string prefix, objects::ListDepth depth) override {
    return retry([this, prefix, depth] { return store_->list(prefix, depth); });
  }
  task<store_result<>> remove(std::string key) override {
    MOLDAU_ASSERT(access_ == StoreAccess::read_write);
    return retry([this, key] { return store_->remove(key); });
  }
  void stop() override {
    stop_.request_stop();
    store_->stop();
  }
  [[nodiscard]] objects::RequestCounts request_counts() const override { return store_->request_counts(); }
  [[nodiscard]] std::string location() const override { return store_->location(); }

 private:
  template <class Operation>
  std::invoke_result_t<Operation> retry(Operation operation) {
    const int64_t deadline_us = runtime::Shard::current().now_us() + 10'000'000;
    for (runtime::Backoff backoff({.initial_ms = 50, .max_ms = 5'000}, &stop_, deadline_us);;) {
      auto outcome = co_await operation();
      if (outcome || outcome.error().kind != objects::ErrorKind::unavailable) co_return outcome;
      if (!co_await backoff.wait()) co_return outcome;
    }
  }

  objects::StorePtr store_;
  StoreAccess access_;
  runtime::StopToken stop_;
};

}  // namespace

objects::StorePtr make_retrying_store(objects::StorePtr store, StoreAccess access) {
  return std::make_shared<RetryingStore>(std::move(store), access);
}

}  // namespace moldau::tiers
