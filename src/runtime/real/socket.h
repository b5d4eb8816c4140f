// A TCP connection of one shard. Reads and writes try the system call first and wait only if the kernel's buffers are
// empty or full.
#pragma once

#include "runtime/network.h"
#include "runtime/real/descriptor.h"
#include "runtime/real/event_shard.h"

namespace moldau::runtime::real {

class Socket final : public Connection, private Pollable {
 public:
  // Takes ownership of a connected, non-blocking descriptor. Returns null and sets errno if the descriptor cannot be
  // added to the shard's epoll set.
  static std::unique_ptr<Socket> adopt(EventShard& shard, Descriptor descriptor, Address peer);
  ~Socket() override;

  task<io_result<size_t>> read(MutableByteView buffer) override;
  task<io_result<>> write(std::span<const OutputPart> parts) override;
  void close() override;
  [[nodiscard]] const Address& peer() const override { return peer_; }
  [[nodiscard]] const Address& local() const override { return local_; }

 private:
  // The progress of a write. File data is not buffered between send calls: after a short send, the unsent data is read
  // from the file again.
  struct Cursor {
    std::span<const OutputPart> parts;
    size_t part = 0;
    uint64_t offset = 0;     // within the part
    bool may_block = false;  // the data at the cursor was just prefetched: send it even if that blocks on disk I/O
    [[nodiscard]] bool done() const { return part == parts.size(); }
    void skip_empty();
    void advance(uint64_t sent_bytes);
  };
  enum class SendResult : uint8_t { sent, buffer_full, not_cached, failed };

  Socket(EventShard& shard, Descriptor descriptor, Address peer);
  void on_events(uint32_t events) override;
  // Calls recv. Returns the number of bytes or a negative errno.
  ssize_t receive(MutableByteView buffer);
  task<io_result<size_t>> read_slow(MutableByteView buffer);
  task<io_result<>> write_slow(Cursor cursor, SendResult send_result);
  SendResult send_some(Cursor& cursor);
  SendResult send_gathered(Cursor& cursor);
  SendResult send_range(Cursor& cursor);
  SendResult send_failed(int error_number);
  [[nodiscard]] std::unexpected<IoError> error(int error_number, const char* operation) const;

  auto wait(std::coroutine_handle<>& waiter) {
    struct Awaiter {
      std::coroutine_handle<>& slot;
      [[nodiscard]] bool await_ready() const { return false; }
      void await_suspend(std::coroutine_handle<> caller) const {
        MOLDAU_ASSERT_MSG(!slot, "concurrent reads or concurrent writes on one connection");
        slot = caller;
      }
      void await_resume() const {}
    };
    return Awaiter{waiter};
  }
  void wake(std::coroutine_handle<>& waiter) {
    if (waiter) shard_.resume_soon(std::exchange(waiter, {}));
  }

  EventShard& shard_;
  Descriptor descriptor_;
  bool readable_ = true;      // recv may return data
  bool peer_closed_ = false;  // closed or reset by the peer: no further events will come
  bool writable_ = true;
  bool closed_ = false;
  int error_ = 0;  // errno of the current write
  std::coroutine_handle<> reader_;
  std::coroutine_handle<> writer_;
  Address peer_;
  Address local_;
};

}  // namespace moldau::runtime::real
