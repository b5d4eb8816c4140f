// Charges a task's run time to the client's request_percentage quota (KIP-124). Only the time until the task first
// suspends is counted. The remaining run time is small, because requests wait for disks and other brokers only after
// most of their work is done.
#pragma once

#include <optional>
#include <utility>

#include "broker/metered_client.h"
#include "runtime/scope.h"

namespace moldau::broker {

inline runtime::task<void> charge_request_time(MeteredClientPtr client, runtime::task<void> work) {
  runtime::Shard& shard = runtime::Shard::current();
  runtime::Scope scope;
  const int64_t start_us = shard.read_clock_us();
  scope.spawn(std::move(work));
  client->request_time.charge(static_cast<double>(shard.read_clock_us() - start_us), shard.now_us());
  if (scope.running() > 0) co_await scope.join();
}

template <class T>
runtime::task<void> store_task_result(runtime::task<T> work, std::optional<T>& value) {
  value.emplace(co_await std::move(work));
}

template <class T>
runtime::task<T> charge_request_time(MeteredClientPtr client, runtime::task<T> work) {
  std::optional<T> value;
  co_await charge_request_time(std::move(client), store_task_result(std::move(work), value));
  co_return std::move(*value);
}

}  // namespace moldau::broker
