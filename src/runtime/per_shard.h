// PerShard: one instance of T per shard, used only on that shard, with helpers to call all instances concurrently.
//
// A PerShard is built before the node starts serving and is immutable afterward, so any shard may look up an instance.
// It must not be destroyed until the last call has completed.
#pragma once

#include <memory>
#include <vector>

#include "runtime/scope.h"
#include "runtime/shard.h"

namespace moldau::runtime {

namespace per_shard_detail {

template <class R>
struct Result {
  using type = R;
  static constexpr bool is_task = false;
};
template <class R>
struct Result<task<R>> {
  using type = R;
  static constexpr bool is_task = true;
};

}  // namespace per_shard_detail

template <class T>
class PerShard {
 public:
  // `make(shard)` returns the std::unique_ptr<T> for a shard.
  template <class Make>
  PerShard(const std::vector<Shard*>& shards, Make make) : shards_(shards) {
    for (Shard* shard : shards_) instances_.push_back(make(*shard));
  }

  [[nodiscard]] T& of(const Shard& shard) const { return *instances_[static_cast<size_t>(shard.index())]; }
  [[nodiscard]] T& at(size_t index) const { return *instances_[index]; }
  [[nodiscard]] T& first() const { return *instances_.front(); }
  [[nodiscard]] size_t size() const { return instances_.size(); }
  [[nodiscard]] auto begin() const { return instances_.begin(); }
  [[nodiscard]] auto end() const { return instances_.end(); }

  // Calls `work(instance)` for all instances concurrently, each on its own shard, and waits for all calls to finish.
  // `work` returns a value, void, or a task of either. Returns the values in shard order.
  template <class Work>
  auto on_all(Work work) const {
    return on_some([](size_t) { return true; }, std::move(work));
  }

  // Like on_all, but calls only the shards for which `filter(index)` is true; the others yield a default value.
  template <class Filter, class Work>
  auto on_some(Filter filter, Work work) const {
    using Value = per_shard_detail::Result<std::invoke_result_t<Work&, T&>>::type;
    if constexpr (std::is_void_v<Value>)
      return run(*this, std::move(filter), std::move(work));
    else
      return collect<Value>(*this, std::move(filter), std::move(work));
  }

 private:
  template <class Work>
  static auto start(Work& work, T& instance) {
    using Result = per_shard_detail::Result<std::invoke_result_t<Work&, T&>>;
    if constexpr (Result::is_task) {
      return work(instance);
    } else if constexpr (std::is_void_v<typename Result::type>) {
      work(instance);
      return ready();
    } else {
      return ready(work(instance));
    }
  }

  template <class Filter, class Work>
  static task<void> run(const PerShard& self, Filter filter, Work work) {
    Scope calls;
    for (size_t i = 0; i < self.size(); ++i)
      if (filter(i))
        calls.spawn(call_on(*self.shards_[i], [&work, &instance = self.at(i)] { return start(work, instance); }));
    co_await calls.join();
  }

  template <class Value, class Filter, class Work>
  static task<std::vector<Value>> collect(const PerShard& self, Filter filter, Work work) {
    static_assert(!std::is_same_v<Value, bool>, "std::vector<bool> would share bytes between shards");
    std::vector<Value> values(self.size());
    Scope calls;
    for (size_t i = 0; i < self.size(); ++i)
      if (filter(i)) calls.spawn(call_into(*self.shards_[i], self.at(i), work, values[i]));
    co_await calls.join();
    co_return values;
  }

  template <class Value, class Work>
  static task<void> call_into(Shard& shard, T& instance, Work& work, Value& out) {
    out = co_await call_on(shard, [&] { return start(work, instance); });
  }

  const std::vector<Shard*>& shards_;
  std::vector<std::unique_ptr<T>> instances_;
};

}  // namespace moldau::runtime
