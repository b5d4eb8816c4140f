#include "tiers/bucket/patient_store.h"

#include <atomic>

#include "runtime/shard.h"
#include "runtime/signal.h"

namespace moldau::tiers {

using objects::store_result;
using runtime::task;

namespace {

class PatientStore final : public objects::ObjectStore {
 public:
  PatientStore(objects::StorePtr store, StoreAccess access) : store_(std::move(store)), access_(access) {}

  task<store_result<>> put(std::string key, objects::Body body) override {
    MOLDAU_ASSERT(access_ == StoreAccess::read_write);
    return repeat([this, key, body = std::move(body)] { return store_->put(key, body); });
  }
  task<store_result<Bytes>> get(std::string key, objects::ByteRange range) override {
    return repeat([this, key, range] { return store_->get(key, range); });
  }
  task<store_result<objects::ObjectInfo>> head(std::string key) override {
    return repeat([this, key] { return store_->head(key); });
  }
  task<store_result<objects::Listing>> list(std::string prefix, objects::ListDepth depth) override {
    return repeat([this, prefix, depth] { return store_->list(prefix, depth); });
  }
  task<store_result<>> remove(std::string key) override {
    MOLDAU_ASSERT(access_ == StoreAccess::read_write);
    return repeat([this, key] { return store_->remove(key); });
  }
  void stop() override {
    is_stopped_ = true;
    store_->stop();
  }
  [[nodiscard]] objects::RequestCounts request_counts() const override { return store_->request_counts(); }
  [[nodiscard]] std::string location() const override { return store_->location(); }

 private:
  template <class Operation>
  std::invoke_result_t<Operation> repeat(Operation operation) const {
    constexpr int64_t min_backoff_ms = 50;
    constexpr int64_t max_backoff_ms = 5'000;
    for (int64_t backoff_ms = min_backoff_ms;; backoff_ms *= 2) {
      auto outcome = co_await operation();
      if (outcome || outcome.error().kind != objects::ErrorKind::unavailable || backoff_ms > max_backoff_ms)
        co_return outcome;
      for (int64_t slept_ms = 0; slept_ms < backoff_ms && !is_stopped_; slept_ms += min_backoff_ms)
        co_await runtime::sleep_ms(min_backoff_ms);
    }
  }

  objects::StorePtr store_;
  StoreAccess access_;
  std::atomic<bool> is_stopped_{false};
};

}  // namespace

objects::StorePtr make_patient_store(objects::StorePtr store, StoreAccess access) {
  return std::make_shared<PatientStore>(std::move(store), access);
}

}  // namespace moldau::tiers
