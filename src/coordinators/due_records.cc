#include "coordinators/due_records.h"

#include <algorithm>
#include <numeric>

#include "delivery/readable_records.h"

namespace moldau::coordinators {

using protocol::ErrorCode;
using protocol::Record;
using runtime::task;

task<ErrorCode> DueRecords::load(Offset offset) {
  constexpr uint64_t consecutive_bytes = 256 << 10;
  const uint64_t max_bytes = offset == end_ ? consecutive_bytes : 1;
  records_.reset();
  cursor_.reset();
  next_ = end_ = offset;
  const replicas::ReadAnswer read = co_await partition_.read(offset, {.max_bytes = max_bytes, .at_least_one = true});
  if (read.error != ErrorCode::none) co_return read.error;
  bytes_.resize(read.size_bytes);
  if (read.size_bytes == 0) co_return ErrorCode::none;
  const auto filled = co_await read.file->read_at(read.position, bytes_);
  if (!filled) co_return ErrorCode::kafka_storage_error;
  bytes_.resize(*filled);
  protocol::BatchCursor batches(bytes_);
  for (auto batch = batches.next(); batch && *batch && (*batch)->magic == 2; batch = batches.next())
    end_ = protocol::read_batch_header((*batch)->bytes).next_offset();
  cursor_.emplace(bytes_);
  co_return ErrorCode::none;
}

// Null if it is not there.
const Record* DueRecords::find(Offset offset) {
  while (cursor_) {
    if (records_) {
      const auto record = records_->next();
      if (record && *record != nullptr) {
        if ((*record)->offset < offset) continue;
        next_ = (*record)->offset + 1;
        return (*record)->offset == offset ? *record : nullptr;
      }
      records_.reset();
    }
    const auto batch = cursor_->next();
    if (!batch || !*batch || (*batch)->magic != 2) break;
    if (protocol::read_batch_header((*batch)->bytes).last_offset() >= offset) records_.emplace((*batch)->bytes);
  }
  return nullptr;
}

task<result<std::vector<Record>, ErrorCode>> DueRecords::read(std::span<const delivery::WaitingRecord> wanted) {
  std::vector<size_t> by_offset(wanted.size());
  std::iota(by_offset.begin(), by_offset.end(), size_t{0});
  std::ranges::sort(by_offset, {}, [&](size_t at) { return wanted[at].offset(); });
  std::vector<std::optional<Record>> found(wanted.size());
  std::vector<size_t> places(wanted.size());  // in contents_, which grows meanwhile
  contents_.clear();
  const auto offset_at = [&](size_t place) { return wanted[by_offset[place]].offset(); };
  size_t place = 0;
  constexpr size_t max_contents_bytes = 4 << 20;
  bool is_too_large = false;
  const auto take_loaded = [&] {
    for (; place < by_offset.size() && offset_at(place) < end_; ++place) {
      const Record* const record = find(offset_at(place));
      if (record == nullptr) continue;
      is_too_large = wanted.size() > 1 && contents_.size() + record->size_bytes > max_contents_bytes;
      if (is_too_large) return;
      const size_t at = by_offset[place];
      found[at] = *record;
      places[at] = contents_.size();
      codec_ = records_->header().codec().value_or(protocol::Codec::none);
      for (const ByteView part :
           {record->key.value_or(ByteView()), record->value.value_or(ByteView()), record->headers.encoded()})
        contents_.insert(contents_.end(), part.begin(), part.end());
    }
  };
  while (place < by_offset.size()) {
    const Offset offset = offset_at(place);
    if (offset < next_ || offset >= end_) {
      const ErrorCode error = co_await load(offset);
      if (error != ErrorCode::none && error != ErrorCode::offset_out_of_range) co_return fail(error);
      if (offset >= end_) {
        ++place;  // the record was deleted
        continue;
      }
    }
    if (delivery::takes_long_to_read(bytes_))
      co_await partition_.log().environment().run_off_shard(take_loaded);
    else
      take_loaded();
    if (is_too_large) co_return fail(ErrorCode::message_too_large);
    co_await runtime::yield();  // there may be many
  }
  std::vector<Record> records;
  records.reserve(found.size());
  for (size_t at = 0; at < found.size(); ++at) {
    if (!found[at]) continue;
    Record& record = records.emplace_back(*found[at]);
    ByteView rest = ByteView(contents_).subspan(places[at]);
    const auto take = [&rest](size_t size) {
      const ByteView part = rest.first(size);
      rest = rest.subspan(size);
      return part;
    };
    if (record.key) record.key = take(record.key->size());
    if (record.value) record.value = take(record.value->size());
    record.headers = {take(record.headers.encoded().size()), record.headers.size()};
  }
  co_return records;
}

}  // namespace moldau::coordinators
