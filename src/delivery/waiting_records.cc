#include "delivery/waiting_records.h"

#include <algorithm>
#include <tuple>

#include "base/assert.h"

namespace moldau::delivery {

namespace {

// Whether the heap gives `b` before `a`.
bool is_later(const WaitingRecord& a, const WaitingRecord& b) {
  return std::tuple(a.due_ms, a.offset()) > std::tuple(b.due_ms, b.offset());
}
bool is_less_urgent(const WaitingRecord& a, const WaitingRecord& b) {
  return std::tuple(-a.priority(), a.due_ms) > std::tuple(-b.priority(), b.due_ms);
}

template <class Order>
WaitingRecord pop(std::vector<WaitingRecord>& heap, Order order) {
  std::ranges::pop_heap(heap, order);
  const WaitingRecord record = heap.back();
  heap.pop_back();
  return record;
}

}  // namespace

void WaitingRecords::add(WaitingRecord record) {
  by_time_.push_back(record);
  std::ranges::push_heap(by_time_, is_later);
}

void WaitingRecords::forget_delivered() {
  if (delivered_.empty()) return;
  MOLDAU_ASSERT_MSG(by_priority_.empty(), "what was delivered before is known before anything is taken");
  std::ranges::sort(delivered_);
  std::erase_if(by_time_,
                [&](const WaitingRecord& record) { return std::ranges::binary_search(delivered_, record.offset()); });
  std::ranges::make_heap(by_time_, is_later);
  delivered_ = {};
}

std::vector<WaitingRecord> WaitingRecords::take_due(int64_t now_ms, size_t max_count) {
  MOLDAU_ASSERT(delivered_.empty());
  std::vector<WaitingRecord> due;
  while (due.size() < max_count && !by_time_.empty() && by_time_.front().due_ms <= now_ms)
    due.push_back(pop(by_time_, is_later));
  return due;
}

std::vector<WaitingRecord> WaitingRecords::take_most_urgent(int64_t now_ms, size_t max_count) {
  MOLDAU_ASSERT(delivered_.empty());
  while (!by_time_.empty() && by_time_.front().due_ms <= now_ms) {
    WaitingRecord record = pop(by_time_, is_later);
    record.due_ms = next_turn_++;
    by_priority_.push_back(record);
    std::ranges::push_heap(by_priority_, is_less_urgent);
  }
  std::vector<WaitingRecord> urgent;
  while (urgent.size() < max_count && !by_priority_.empty()) urgent.push_back(pop(by_priority_, is_less_urgent));
  return urgent;
}

std::optional<int64_t> WaitingRecords::next_due_ms() const {
  return by_time_.empty() ? std::nullopt : std::optional(by_time_.front().due_ms);
}

std::optional<Offset> WaitingRecords::oldest() const {
  std::optional<Offset> oldest;
  for (const std::vector<WaitingRecord>* records : {&by_time_, &by_priority_})
    for (const WaitingRecord& record : *records) oldest = std::min(oldest.value_or(record.offset()), record.offset());
  return oldest;
}

std::optional<Offset> WaitingRecords::oldest_not_due(int64_t now_ms) const {
  std::optional<Offset> oldest;
  for (const WaitingRecord& record : by_time_)
    if (record.due_ms > now_ms) oldest = std::min(oldest.value_or(record.offset()), record.offset());
  return oldest;
}

}  // namespace moldau::delivery
