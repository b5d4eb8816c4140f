// ObjectStore: the five operations that tiered storage needs from a directory or an S3 bucket.
//
// Stores differ in what else they support, so callers rely on nothing else: no conditional writes, and no overwrites
// with different contents. A failed put or remove may still take effect, even later. An operation makes a few attempts
// and then fails; retrying after that is up to the caller. May be called on any shard, concurrently; the task resumes
// on the calling shard, and never blocks it.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "runtime/file.h"

namespace moldau::objects {

enum class ErrorKind : uint8_t {
  not_found,      // the object does not exist; a missing bucket or directory is `misconfigured`
  misconfigured,  // wrong credentials, bucket, region or certificate: an operator has to act
  full,           // out of space or quota
  unavailable,    // timeout, connection or server error, or a body of the wrong length
  canceled,       // after stop()
};

struct Error {
  ErrorKind kind = ErrorKind::unavailable;
  std::string message;  // names the operation and the object, and says what to do; never contains a secret
};

template <class T = void>
using store_result = result<T, Error>;

struct ByteRange {
  uint64_t position = 0;
  uint64_t size_bytes = 0;  // positive
};

// The first `size_bytes` bytes of a file. They are streamed, never loaded at once.
struct FilePrefix {
  runtime::FilePtr file;
  uint64_t size_bytes = 0;
};
using Body = std::variant<Bytes, FilePrefix>;

struct ObjectInfo {
  std::string key;
  uint64_t size_bytes = 0;
  int64_t modified_ms = 0;  // by the store's wall clock
};

struct Listing {
  std::vector<ObjectInfo> objects;    // sorted by key
  std::vector<std::string> prefixes;  // sorted, each ending in '/'; only for ListDepth::one_level
};
enum class ListDepth : uint8_t { one_level, recursive };

// Requests sent since the store was opened, including each retry and each page of a listing.
struct RequestCounts {
  uint64_t puts = 0;
  uint64_t gets = 0;
  uint64_t heads = 0;
  uint64_t lists = 0;
  uint64_t deletes = 0;
  uint64_t failures = 0;  // not counting not_found
  uint64_t uploaded_bytes = 0;
  uint64_t downloaded_bytes = 0;
};

// Keys, in arguments and results, are relative to the configured prefix and use '/' as the separator.
class ObjectStore {
 public:
  virtual ~ObjectStore() = default;

  // Creates the object atomically. On success it is durable.
  virtual runtime::task<store_result<>> put(std::string key, Body body) = 0;
  // Returns the bytes of `range`; fewer only if the object ends within or before the range.
  virtual runtime::task<store_result<Bytes>> get(std::string key, ByteRange range) = 0;
  virtual runtime::task<store_result<ObjectInfo>> head(std::string key) = 0;
  // Lists the keys that start with `prefix`, which is empty or ends in '/'.
  virtual runtime::task<store_result<Listing>> list(std::string prefix, ListDepth depth) = 0;
  // Succeeds if the object does not exist.
  virtual runtime::task<store_result<>> remove(std::string key) = 0;

  // Makes running and future operations fail promptly with `canceled`. Thread-safe.
  virtual void stop() = 0;
  // Thread-safe.
  [[nodiscard]] virtual RequestCounts request_counts() const = 0;
  // For messages: `s3://BUCKET/PREFIX` or the directory.
  [[nodiscard]] virtual std::string location() const = 0;
};

using StorePtr = std::shared_ptr<ObjectStore>;

}  // namespace moldau::objects
