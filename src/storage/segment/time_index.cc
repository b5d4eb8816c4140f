#include "storage/segment/time_index.h"

#include "base/assert.h"
#include "storage/segment/index_search.h"

namespace moldau::storage {

using runtime::io_result;
using runtime::task;

namespace {
int64_t time_entry_offset(const std::byte* entry) { return load_be<int32_t>(entry + 8); }
}  // namespace

task<io_result<TimestampOffset>> TimeIndex::entry(std::string path, uint32_t n) {
  std::array<std::byte, entry_size> bytes;
  MOLDAU_CO_CHECK(co_await file_.read(std::move(path), n, 1, bytes));
  co_return TimestampOffset{load_be<int64_t>(bytes.data()), base_offset_ + time_entry_offset(bytes.data())};
}

task<io_result<bool>> TimeIndex::load(std::string path) {
  MOLDAU_CO_TRY(const bool is_first_loader, co_await file_.load(path));
  if (!is_first_loader) co_return true;
  const uint32_t count = entries();  // read once: a concurrent load may find the file deleted
  TimestampOffset first{-1, base_offset_};
  TimestampOffset last = first;
  if (count > 0) {
    MOLDAU_CO_TRY(first, co_await entry(path, 0));
    MOLDAU_CO_TRY(last, co_await entry(std::move(path), count - 1));
  }
  if (file_.is_loaded()) co_return true;
  last_entry_ = last;
  file_.mark_loaded();
  co_return !file_.has_partial_entry() && last.offset >= base_offset_ && last.timestamp_ms >= first.timestamp_ms;
}

task<io_result<>> TimeIndex::load_after_crash(std::string path) {
  MOLDAU_CO_CHECK(co_await file_.load(path));
  MOLDAU_CO_TRY(uint32_t kept_entries, co_await count_written<entry_size>(file_, path, [](const std::byte* at) {
                  return load_be<int64_t>(at) == 0 && time_entry_offset(at) == 0;
                }));
  // Drop a torn last entry. An entry can span two pages, and the process may have been killed after writing only the
  // first page.
  if (kept_entries > 1) {
    MOLDAU_CO_TRY(const TimestampOffset previous, co_await entry(path, kept_entries - 2));
    MOLDAU_CO_TRY(const TimestampOffset last, co_await entry(path, kept_entries - 1));
    if (last.timestamp_ms <= previous.timestamp_ms || last.offset < previous.offset) --kept_entries;
  }
  file_.set_entry_count(kept_entries);
  last_entry_ = {-1, base_offset_};
  if (kept_entries > 0) {
    MOLDAU_CO_TRY(last_entry_, co_await entry(std::move(path), kept_entries - 1));
  }
  file_.mark_loaded();
  co_return io_result<>{};
}

void TimeIndex::start_empty() {
  file_.start_empty();
  last_entry_ = {-1, base_offset_};
}

void TimeIndex::maybe_append(TimestampOffset entry) {
  if (entry.timestamp_ms <= last_entry_.timestamp_ms) return;
  if (entries() > 0 && entry.offset < last_entry_.offset)
    return;  // the last entry is corrupt; lookups validate entries
  MOLDAU_ASSERT(entry.offset - base_offset_ >= 0 && entry.offset - base_offset_ <= INT32_MAX);
  std::array<std::byte, entry_size> bytes;
  store_be(bytes.data(), entry.timestamp_ms);
  store_be(bytes.data() + 8, static_cast<int32_t>(entry.offset - base_offset_));
  file_.append(bytes);
  last_entry_ = entry;
}

task<io_result<TimestampOffset>> TimeIndex::lookup(std::string path, int64_t timestamp_ms) {
  MOLDAU_CO_TRY(const uint32_t entries_before,
                co_await count_before<entry_size>(
                    file_, path, [timestamp_ms](const std::byte* at) { return load_be<int64_t>(at) > timestamp_ms; }));
  if (entries_before == 0) co_return TimestampOffset{-1, base_offset_};
  co_return co_await entry(std::move(path), entries_before - 1);
}

task<io_result<>> TimeIndex::truncate_to(std::string path, Offset offset) {
  const int64_t relative = offset - base_offset_;
  MOLDAU_CO_TRY(const uint32_t kept_entries,
                co_await count_before<entry_size>(
                    file_, path, [relative](const std::byte* at) { return time_entry_offset(at) >= relative; }));
  MOLDAU_CO_CHECK(co_await file_.truncate(path, kept_entries));
  last_entry_ = {-1, base_offset_};
  if (kept_entries > 0) {
    MOLDAU_CO_TRY(last_entry_, co_await entry(std::move(path), kept_entries - 1));
  }
  co_return io_result<>{};
}

}  // namespace moldau::storage
