#include "protocol/partial_record.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "protocol/reader.h"

namespace moldau::protocol {

namespace {

// Reads the part of a record after its length prefix from the decompressed stream, field by field. Stops at the first
// error.
class RecordBodyReader {
 public:
  RecordBodyReader(DecompressedBytes& bytes, size_t size) : bytes_(bytes), remaining_(size) {}

  int64_t varlong() {
    return number([](Reader& in) { return in.varlong(); });
  }
  int32_t varint() {
    return number([](Reader& in) { return in.varint(); });
  }
  void skip(size_t count) {
    if (error_) return;
    if (count > remaining_) return set_error("a record's fields exceed its length");
    remaining_ -= count;
    auto skipped = bytes_.skip(count);
    if (!skipped) {
      error_ = std::move(skipped.error());
    } else if (!*skipped) {
      set_error("the decompressed data ends inside a record");
    }
  }
  // Skips a length-prefixed field. Returns false if it is null.
  bool skip_nullable() {
    const int32_t length = varint();
    if (length >= 0) skip(static_cast<size_t>(length));
    return length >= 0;
  }
  void set_error(std::string_view message) {
    if (!error_) error_ = BatchError{BatchError::Reason::malformed, std::string(message)};
  }
  [[nodiscard]] bool failed() const { return error_.has_value(); }
  [[nodiscard]] const BatchError& error() const { return *error_; }
  [[nodiscard]] size_t remaining() const { return remaining_; }

 private:
  template <class Read>
  auto number(Read read) -> decltype(read(std::declval<Reader&>())) {
    constexpr size_t max_varlong_bytes = 10;
    if (error_) return 0;
    auto front = bytes_.peek(std::min(remaining_, max_varlong_bytes));
    if (!front) {
      error_ = std::move(front.error());
      return 0;
    }
    Reader in(front->first(std::min(remaining_, front->size())));
    const auto value = read(in);
    if (in.failed()) {
      set_error("a record's fields exceed its length");
      return 0;
    }
    bytes_.consume(in.position());
    remaining_ -= in.position();
    return value;
  }

  DecompressedBytes& bytes_;
  size_t remaining_;
  std::optional<BatchError> error_;
};

result<size_t, BatchError> read_record_length(DecompressedBytes& bytes, int32_t max_record_bytes) {
  constexpr size_t max_varint_bytes = 5;
  MOLDAU_TRY(const ByteView front, bytes.peek(max_varint_bytes));
  Reader in(front);
  const int32_t length = in.varint();
  if (in.failed() || length < 0)
    return fail(BatchError{BatchError::Reason::malformed, "the decompressed data ends before the last record"});
  MOLDAU_CHECK(check_record_size(length, max_record_bytes));
  bytes.consume(in.position());
  return static_cast<size_t>(length);
}

}  // namespace

result<PartialRecord, BatchError> read_partial_record(DecompressedBytes& bytes, int32_t max_record_bytes) {
  // Fast path: most records fit entirely in the decompression window. Other records, including malformed records, are
  // read field by field.
  MOLDAU_TRY(const ByteView window, bytes.peek(1));
  const ByteView limited_window =
      window.first(std::min(window.size(), static_cast<size_t>(std::max(max_record_bytes, 0))));
  ByteView rest = limited_window;
  if (const auto partial = read_partial_record(rest)) {
    bytes.consume(limited_window.size() - rest.size());
    return *partial;
  }

  MOLDAU_TRY(const size_t length, read_record_length(bytes, max_record_bytes));
  RecordBodyReader body(bytes, length);
  PartialRecord record;
  body.skip(1);  // attributes
  record.timestamp_delta = body.varlong();
  record.offset_delta = body.varint();
  record.has_key = body.skip_nullable();
  body.skip_nullable();
  const int32_t header_count = body.varint();
  if (header_count < 0) body.set_error("a record has a negative number of headers");
  for (int32_t i = 0; i < header_count && !body.failed(); ++i) {
    if (!body.skip_nullable()) body.set_error("a record has a header without a key");
    body.skip_nullable();
  }
  if (body.remaining() != 0) body.set_error("a record has extra bytes after its last field");
  if (body.failed()) return fail(BatchError(body.error()));
  return record;
}

}  // namespace moldau::protocol
