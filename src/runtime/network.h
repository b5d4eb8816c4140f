// Interfaces for TCP connections and listeners.
//
// A Connection belongs to one shard, and allows at most one read and one write in progress at a time. Close the
// connection after a failed or canceled operation. Output may contain file ranges, which the real network sends with
// sendfile.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "runtime/file.h"
#include "runtime/io_error.h"
#include "runtime/task.h"

namespace moldau::runtime {

struct Address {
  std::string host;   // a name, or an IPv4 or IPv6 address without brackets; empty: all interfaces
  uint16_t port = 0;  // 0 when listening: any free port

  [[nodiscard]] std::string to_string() const;  // host:port, IPv6 in brackets
  friend bool operator==(const Address&, const Address&) = default;
};

// A piece of output: bytes, or a file range (then `bytes` is empty). The bytes must stay valid until the write ends.
struct OutputPart {
  ByteView bytes;
  FilePtr file;
  uint64_t file_position = 0;
  uint64_t file_size_bytes = 0;
};

class Connection {
 public:
  virtual ~Connection() = default;

  // The ticket that admission control issued for this connection. It is released when the connection is destroyed.
  std::shared_ptr<void> ticket;

  // Waits for at least one byte. Returns the number of bytes read, or 0 when the peer has closed its side.
  virtual task<io_result<size_t>> read(MutableByteView buffer) = 0;

  // Sends all parts in order. Fails with EPROTO if a file range extends past the end of its file, because the peer has
  // been promised bytes that cannot be sent.
  virtual task<io_result<>> write(std::span<const OutputPart> parts) = 0;

  // Closes the connection immediately; pending operations fail with ECANCELED. Idempotent.
  virtual void close() = 0;

  [[nodiscard]] virtual const Address& peer() const = 0;
  [[nodiscard]] virtual const Address& local() const = 0;
};

// Admission control: decides when a listener accepts connections and which ones it keeps. Called on the shard that
// called listen().
class Admission {
 public:
  static constexpr int64_t until_notified = INT64_MAX;

  virtual ~Admission() = default;
  // Called before each accept. Returns 0 to accept now, or the delay in microseconds until the next check. Returning
  // `until_notified` suspends accepting until Listener::recheck_admission() is called.
  [[nodiscard]] virtual int64_t wait_us() = 0;
  // Returns a ticket that the accepted connection holds for its lifetime, or null to close the connection immediately.
  [[nodiscard]] virtual std::shared_ptr<void> admit(const Address& peer) = 0;
};

class Listener {
 public:
  virtual ~Listener() = default;
  [[nodiscard]] virtual Address address() const = 0;  // the bound address, with the actual port
  virtual io_result<void> start() = 0;                // see ListenOptions::is_deferred; idempotent
  virtual void close() = 0;                           // stops accepting; existing connections stay open
  virtual void recheck_admission() = 0;               // call on the listener's shard
};

struct ListenOptions {
  static constexpr int32_t system_default = -1;

  Admission* admission = nullptr;  // must outlive the listener; null: accept everything immediately
  // Socket buffer sizes (SO_SNDBUF, SO_RCVBUF); `system_default` leaves them to kernel autotuning. A send buffer of
  // several megabytes halves per-core throughput, because queued data is evicted from the CPU caches.
  int32_t send_buffer_bytes = system_default;
  int32_t receive_buffer_bytes = system_default;
  int32_t backlog = system_default;  // accept queue length; `system_default`: the maximum
  bool is_deferred = false;          // only binds the port, which refuses connections until Listener::start()
};

class Network {
 public:
  virtual ~Network() = default;

  // Called for each accepted connection, on the shard that the connection is assigned to (round-robin). The handler is
  // not a coroutine, so it must spawn any tasks into its own Scope.
  using ConnectionHandler = std::function<void(std::unique_ptr<Connection>)>;
  virtual io_result<std::unique_ptr<Listener>> listen(const Address& address, ConnectionHandler serve,
                                                      const ListenOptions& options) = 0;
  io_result<std::unique_ptr<Listener>> listen(const Address& address, ConnectionHandler serve) {
    return listen(address, std::move(serve), {});
  }

  // Fails with ETIMEDOUT after timeout_ms. The connection belongs to the caller's shard.
  virtual task<io_result<std::unique_ptr<Connection>>> connect(Address address, int64_t timeout_ms) = 0;

  // Resolves a hostname to IP addresses, in order of preference, so that listen() need not block on a DNS lookup, which
  // may take seconds. An IP address or an empty host is returned unchanged.
  virtual task<io_result<std::vector<std::string>>> resolve_host(std::string host) {
    return ready(io_result<std::vector<std::string>>(std::vector{std::move(host)}));
  }
};

}  // namespace moldau::runtime
