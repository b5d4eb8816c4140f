#include "runtime/real/socket.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include <algorithm>
#include <cerrno>

#include "runtime/real/addresses.h"
#include "runtime/real/disk_file.h"

namespace moldau::runtime::real {

namespace {

// Below this size, copying through memory is cheaper than calling sendfile.
constexpr uint64_t min_sendfile_bytes = 32 * 1024;
// Limit for one sendfile call, so that a fast reader does not occupy the shard for a whole megabyte.
constexpr uint64_t max_sendfile_bytes = 256 * 1024;
constexpr size_t max_iovecs_per_send = 64;

bool is_file_range(const OutputPart& part) { return part.file != nullptr; }
uint64_t size_of(const OutputPart& part) { return is_file_range(part) ? part.file_size_bytes : part.bytes.size(); }
DiskFile& disk_file(const OutputPart& part) { return static_cast<DiskFile&>(*part.file); }

}  // namespace

void Socket::Cursor::skip_empty() {
  while (part < parts.size() && offset == size_of(parts[part])) {
    ++part;
    offset = 0;
  }
}

void Socket::Cursor::advance(uint64_t sent_bytes) {
  while (sent_bytes > 0) {
    const uint64_t part_bytes = std::min(sent_bytes, size_of(parts[part]) - offset);
    offset += part_bytes;
    sent_bytes -= part_bytes;
    skip_empty();
  }
}

std::unique_ptr<Socket> Socket::adopt(EventShard& shard, Descriptor descriptor, Address peer) {
  const int yes = 1;
  setsockopt(descriptor.get(), IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
  setsockopt(descriptor.get(), SOL_SOCKET, SO_KEEPALIVE, &yes, sizeof yes);
  const int fd = descriptor.get();
  std::unique_ptr<Socket> socket(new Socket(shard, std::move(descriptor), std::move(peer)));
  if (!shard.watch(fd, EPOLLIN | EPOLLOUT | EPOLLRDHUP, *socket)) return nullptr;
  return socket;
}

Socket::Socket(EventShard& shard, Descriptor descriptor, Address peer)
    : shard_(shard),
      descriptor_(std::move(descriptor)),
      peer_(std::move(peer)),
      local_(local_address(descriptor_.get())) {}

Socket::~Socket() {
  close();
  MOLDAU_ASSERT_MSG(!reader_ && !writer_, "a connection was destroyed while a task used it");
}

std::unexpected<IoError> Socket::error(int error_number, const char* operation) const {
  return fail(IoError{error_number, operation, peer_.to_string()});
}

void Socket::close() {
  if (closed_) return;
  closed_ = true;
  descriptor_.reset();
  wake(reader_);
  wake(writer_);
}

void Socket::on_events(uint32_t events) {
  if ((events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0) peer_closed_ = true;
  if (peer_closed_ || (events & EPOLLIN) != 0) {
    readable_ = true;
    wake(reader_);
  }
  if ((events & (EPOLLOUT | EPOLLHUP | EPOLLERR)) != 0) {
    writable_ = true;
    wake(writer_);
  }
}

ssize_t Socket::receive(MutableByteView buffer) {
  while (true) {
    const ssize_t n = recv(descriptor_.get(), buffer.data(), buffer.size(), 0);
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) {
      if (errno == EAGAIN) readable_ = peer_closed_;
      return -errno;
    }
    // A short read has drained the socket, so wait for the next epoll edge. But if the peer has closed, stay readable:
    // an EOF that arrived together with this data triggers no further edge.
    if (static_cast<size_t>(n) < buffer.size()) readable_ = peer_closed_;
    return n;
  }
}

task<io_result<size_t>> Socket::read(MutableByteView buffer) {
  MOLDAU_ASSERT_MSG(!buffer.empty(), "the read buffer must not be empty, because 0 bytes means EOF");
  if (closed_) return ready(io_result<size_t>(error(ECANCELED, "read from")));
  if (readable_ && !shard_.is_time_slice_expired()) {
    const ssize_t n = receive(buffer);
    if (n >= 0) return ready(io_result<size_t>(static_cast<size_t>(n)));
    if (n != -EAGAIN) return ready(io_result<size_t>(error(static_cast<int>(-n), "read from")));
  }
  return read_slow(buffer);
}

task<io_result<size_t>> Socket::read_slow(MutableByteView buffer) {
  if (readable_) co_await yield();
  while (true) {
    if (!readable_ && !closed_) co_await wait(reader_);
    if (closed_) co_return error(ECANCELED, "read from");
    const ssize_t n = receive(buffer);
    if (n >= 0) co_return static_cast<size_t>(n);
    if (n != -EAGAIN) co_return error(static_cast<int>(-n), "read from");
    readable_ = false;
  }
}

task<io_result<>> Socket::write(std::span<const OutputPart> parts) {
  if (closed_) return ready(io_result<>(error(ECANCELED, "write to")));
  Cursor cursor{.parts = parts};
  cursor.skip_empty();
  while (!cursor.done()) {
    const SendResult send_result = send_some(cursor);
    if (send_result == SendResult::failed) return ready(io_result<>(error(error_, "write to")));
    if (cursor.done()) break;
    if (send_result != SendResult::sent || shard_.is_time_slice_expired(EventShard::send_time_slice_us))
      return write_slow(cursor, send_result);
  }
  return ready(io_result<>{});
}

task<io_result<>> Socket::write_slow(Cursor cursor, SendResult send_result) {
  while (!cursor.done()) {
    if (send_result == SendResult::sent) {
      if (shard_.is_time_slice_expired(EventShard::send_time_slice_us)) co_await yield();
    } else if (send_result == SendResult::buffer_full) {
      if (!writable_) co_await wait(writer_);
    } else if (send_result == SendResult::not_cached) {
      // The range is not in the page cache. Prefetch it on an I/O thread, so that only this connection waits for the
      // disk, not the whole shard.
      const OutputPart& part = cursor.parts[cursor.part];
      const uint64_t size = std::min(part.file_size_bytes - cursor.offset, max_sendfile_bytes);
      co_await disk_file(part).prefetch(part.file_position + cursor.offset, size);
      cursor.may_block = true;
    }
    if (closed_) co_return error(ECANCELED, "write to");
    send_result = send_some(cursor);
    if (send_result == SendResult::failed) co_return error(error_, "write to");
  }
  co_return io_result<>{};
}

Socket::SendResult Socket::send_failed(int error_number) {
  if (error_number == EAGAIN) {
    writable_ = false;
    return SendResult::buffer_full;
  }
  error_ = error_number;
  return SendResult::failed;
}

Socket::SendResult Socket::send_some(Cursor& cursor) {
  const OutputPart& part = cursor.parts[cursor.part];
  return is_file_range(part) && part.file_size_bytes >= min_sendfile_bytes ? send_range(cursor) : send_gathered(cursor);
}

// Sends in-memory parts and small file ranges, from the cursor up to the next large file range, in one system call.
Socket::SendResult Socket::send_gathered(Cursor& cursor) {
  [[clang::uninitialized]] iovec vectors[max_iovecs_per_send];
  size_t count = 0;
  uint64_t offset = cursor.offset;
  MutableByteView scratch;
  int flags = MSG_NOSIGNAL;
  for (size_t i = cursor.part; i < cursor.parts.size(); ++i, offset = 0) {
    const OutputPart& part = cursor.parts[i];
    const uint64_t size = size_of(part) - offset;
    if (size == 0) continue;
    if (count == max_iovecs_per_send || (is_file_range(part) && part.file_size_bytes >= min_sendfile_bytes)) {
      flags |= MSG_MORE;
      break;
    }
    if (!is_file_range(part)) {
      vectors[count++] = {const_cast<std::byte*>(part.bytes.data()) + offset, size};
      continue;
    }
    if (scratch.data() == nullptr) scratch = shard_.scratch();
    if (scratch.size() < size) {
      flags |= MSG_MORE;
      break;
    }
    const MutableByteView buffer = scratch.first(size);
    const uint64_t position = part.file_position + offset;
    ssize_t n = disk_file(part).read_cached(position, buffer);
    if (n != static_cast<ssize_t>(size) && cursor.may_block && i == cursor.part)
      n = pread_fully(part.file->native_handle(), position, buffer);
    if (n == static_cast<ssize_t>(size)) {
      vectors[count++] = {buffer.data(), buffer.size()};
      scratch = scratch.subspan(size);
      continue;
    }
    if (count > 0) {  // send the preceding parts first, then retry this one
      flags |= MSG_MORE;
      break;
    }
    if (!cursor.may_block) return SendResult::not_cached;
    return send_failed(n < 0 ? static_cast<int>(-n) : EPROTO);
  }
  msghdr message{};
  message.msg_iov = vectors;
  message.msg_iovlen = count;
  ssize_t sent = 0;
  do
    sent = count == 1 ? send(descriptor_.get(), vectors[0].iov_base, vectors[0].iov_len, flags)
                      : sendmsg(descriptor_.get(), &message, flags);
  while (sent < 0 && errno == EINTR);
  if (sent < 0) return send_failed(errno);
  cursor.advance(static_cast<uint64_t>(sent));
  cursor.may_block = false;
  return SendResult::sent;
}

Socket::SendResult Socket::send_range(Cursor& cursor) {
  const OutputPart& part = cursor.parts[cursor.part];
  const uint64_t size = std::min(part.file_size_bytes - cursor.offset, max_sendfile_bytes);
  off_t position = static_cast<off_t>(part.file_position + cursor.offset);
  if (!cursor.may_block && !disk_file(part).is_cached(static_cast<uint64_t>(position), size))
    return SendResult::not_cached;
  ssize_t sent = 0;
  do sent = sendfile(descriptor_.get(), part.file->native_handle(), &position, size);
  while (sent < 0 && errno == EINTR);
  if (sent < 0) return send_failed(errno);
  if (sent == 0) return send_failed(EPROTO);  // the file ends inside the range
  cursor.advance(static_cast<uint64_t>(sent));
  cursor.may_block = false;
  return SendResult::sent;
}

}  // namespace moldau::runtime::real
