// Transfers: I/O with other machines, over HTTP or through a mounted file system. The Environment owns it.
//
// The work runs on threads that serve nothing else, so a slow server or a hung mount delays neither a shard nor local
// disk I/O. May be called on any shard; tasks resume on the calling shard. It does not retry.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "runtime/file.h"

namespace moldau::runtime {

// The body of a PUT or POST: the first `size_bytes` bytes of `file` if it is set, and otherwise of `bytes`.
struct TransferBody {
  FilePtr file;
  ByteView bytes;  // must stay valid until the transfer ends
  uint64_t size_bytes = 0;
};

struct TransferRequest {
  std::string method = "GET";        // GET, HEAD, PUT, POST or DELETE
  std::string url;                   // http or https; sent as it is
  std::vector<std::string> headers;  // "Name: value"
  TransferBody body;
  // PEM, as a file or as text. Either replaces the system's CAs.
  std::string trusted_certificates_path;
  std::string trusted_certificates;
  bool follows_redirects = false;  // up to five, and never from https to http; only for requests without a body
  bool bypasses_proxy = false;     // ignore http_proxy and https_proxy
  int64_t connect_timeout_ms = 10'000;
  int64_t stall_timeout_ms = 30'000;  // fail after this long below 1 KiB/s
  // For the whole request; 0: none. A request that has one never waits for a thread behind those that do not.
  int64_t timeout_ms = 0;
  // Applies to responses with a 2xx status. The bodies of others are cut off after 64 KiB.
  uint64_t max_response_bytes = 1 << 20;
  std::shared_ptr<std::atomic<bool>> stop;  // set to true to cancel the transfer; may be null
};

struct TransferResponse {
  int status = 0;
  std::map<std::string, std::string, std::less<>> headers;  // with lower-case names
  Bytes body;

  // Empty if the header is absent.
  [[nodiscard]] std::string_view header(std::string_view name) const {
    const auto found = headers.find(name);
    return found == headers.end() ? std::string_view() : found->second;
  }
};

struct TransferError {
  enum class Kind : uint8_t {
    network,    // no connection, a timeout, or an incomplete response
    setup,      // an untrusted certificate, an invalid URL, or no libcurl
    body,       // the request's file is unreadable or too short
    too_large,  // the response exceeds max_response_bytes
    canceled,
  };
  Kind kind = Kind::network;
  std::string message;  // only the cause; the caller adds context
};

using TransferResult = result<TransferResponse, TransferError>;

class Transfers {
 public:
  virtual ~Transfers() = default;

  // Returns the response, regardless of its status code. Transfers run concurrently and reuse connections.
  virtual task<TransferResult> send(TransferRequest request) = 0;

  // Like Environment::files(), but no awaitable operation touches the mount from a shard. Does not support locks.
  [[nodiscard]] virtual FileSystem& mounted_files() = 0;

  // A variable of the process's environment, where platforms announce their credential services; empty if unset.
  [[nodiscard]] virtual std::string environment_variable(const std::string& name) const = 0;
};

}  // namespace moldau::runtime
