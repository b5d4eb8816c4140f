// One record of a v2 batch, with functions to read and write it.
//
// A record is a view: its key, value and headers point into the bytes that it was read from.
#pragma once

#include <cstdint>
#include <iterator>
#include <optional>
#include <span>
#include <string_view>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "protocol/batch_error.h"
#include "protocol/writer.h"

namespace moldau::protocol {

struct RecordHeader {
  std::string_view key;
  std::optional<ByteView> value;
};

// The headers of a record, still encoded but already validated. This range decodes one header at a time, because an
// encoded header can be as small as two bytes, and a vector of decoded headers could be twenty times as large.
class RecordHeaders {
 public:
  class Iterator {
   public:
    using value_type = RecordHeader;
    using difference_type = std::ptrdiff_t;

    Iterator(ByteView encoded, uint32_t count) : rest_(encoded), remaining_(count) { read(); }
    const RecordHeader& operator*() const { return header_; }
    Iterator& operator++() {
      --remaining_;
      read();
      return *this;
    }
    void operator++(int) { ++*this; }
    bool operator==(std::default_sentinel_t) const { return remaining_ == 0; }

   private:
    void read();

    ByteView rest_;
    uint32_t remaining_;
    RecordHeader header_;
  };

  RecordHeaders() = default;
  RecordHeaders(ByteView encoded, uint32_t count) : encoded_(encoded), count_(count) {}

  [[nodiscard]] uint32_t size() const { return count_; }
  [[nodiscard]] Iterator begin() const { return {encoded_, count_}; }
  [[nodiscard]] std::default_sentinel_t end() const { return {}; }
  [[nodiscard]] ByteView encoded() const { return encoded_; }

 private:
  ByteView encoded_;
  uint32_t count_ = 0;
};

// Encodes headers one at a time.
class HeadersBuilder {
 public:
  void add(const RecordHeader& header);
  // Retains the allocated capacity.
  void clear() {
    encoded_.clear();
    count_ = 0;
  }
  // Valid until the next add().
  [[nodiscard]] RecordHeaders headers() const { return {encoded_.view(), count_}; }

 private:
  Writer encoded_;
  uint32_t count_ = 0;
};

struct Record {
  Offset offset;
  int64_t timestamp_ms = -1;
  int64_t timestamp_delta = 0;  // relative to the batch's base timestamp
  int32_t offset_delta = 0;
  std::optional<ByteView> key;
  std::optional<ByteView> value;
  RecordHeaders headers;
  uint32_t size_bytes = 0;  // including its length prefix
};

// Reads the first record of `rest` and advances `rest` past it. Sets all fields except offset and timestamp, which
// depend on the batch.
[[nodiscard]] result<void, BatchError> read_record(ByteView& rest, Record& record);

// Appends a record in Kafka's encoding.
void write_record(Writer& writer, int64_t timestamp_delta, int32_t offset_delta, std::optional<ByteView> key,
                  std::optional<ByteView> value, RecordHeaders headers);

}  // namespace moldau::protocol
