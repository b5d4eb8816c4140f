// The accepting side of SocketNetwork.
#include <netinet/in.h>
#include <sys/socket.h>

#include <cerrno>

#include "base/log.h"
#include "runtime/real/addresses.h"
#include "runtime/real/socket.h"
#include "runtime/real/socket_network.h"

namespace moldau::runtime::real {

namespace {

// How long to stop accepting when the process has run out of file descriptors.
constexpr int64_t accept_backoff_us = 100'000;
// The maximum number of connections accepted per event loop iteration, so that a burst does not monopolize the shard.
constexpr int max_accepts_per_iteration = 64;

// Shared with all shards, because the listener may be closed while accepted connections are still being dispatched to
// those shards.
struct SharedListenerState {
  Network::ConnectionHandler serve;
  std::atomic<bool> closed{false};
};

class SocketListener final : public Listener, private Pollable {
 public:
  SocketListener(EventShard& shard, const std::vector<std::unique_ptr<EventShard>>& shards, Descriptor descriptor,
                 Network::ConnectionHandler serve, const ListenOptions& options)
      : shard_(shard),
        shards_(shards),
        admission_(options.admission),
        backlog_(options.backlog == ListenOptions::system_default ? SOMAXCONN : options.backlog),
        descriptor_(std::move(descriptor)),
        address_(local_address(descriptor_.get())),
        shared_(std::make_shared<SharedListenerState>()),
        next_shard_(static_cast<size_t>(shard.index())) {
    shared_->serve = std::move(serve);
  }
  ~SocketListener() override { close(); }

  io_result<void> start() override {
    if (is_started_) return {};
    if (::listen(descriptor_.get(), backlog_) != 0 || !shard_.watch(descriptor_.get(), EPOLLIN, *this))
      return fail(IoError{errno, "listen on", address_.to_string()});
    is_started_ = true;
    return {};
  }

  [[nodiscard]] Address address() const override { return address_; }

  void recheck_admission() override {
    if (accept_timer_ != no_timer) shard_.cancel(std::exchange(accept_timer_, no_timer));
    schedule_accept(0);
  }

  void close() override {
    shared_->closed = true;
    descriptor_.reset();
    if (accept_timer_ != no_timer) shard_.cancel(std::exchange(accept_timer_, no_timer));
  }

 private:
  // Accepts from a timer rather than a posted job, because close() can cancel a timer.
  void on_events(uint32_t) override { schedule_accept(0); }

  void schedule_accept(int64_t wait_us) {
    if (accept_timer_ != no_timer || !descriptor_.valid() || !is_started_) return;
    accept_timer_ = shard_.call_at(shard_.now_us() + wait_us, [this] {
      accept_timer_ = no_timer;
      accept_some();
    });
  }

  void accept_some() {
    for (int i = 0; i < max_accepts_per_iteration; ++i) {
      if (const int64_t wait_us = admission_ == nullptr ? 0 : admission_->wait_us(); wait_us > 0) {
        if (wait_us != Admission::until_notified) schedule_accept(wait_us);
        return;
      }
      SocketAddress peer;
      peer.size = sizeof peer.storage;
      Descriptor accepted(accept4(descriptor_.get(), reinterpret_cast<sockaddr*>(&peer.storage), &peer.size,
                                  SOCK_NONBLOCK | SOCK_CLOEXEC));
      if (accepted.valid()) {
        dispatch(std::move(accepted), to_address(peer));
      } else if (errno == EAGAIN) {
        return;
      } else if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
        log_accept_error(errno);
        schedule_accept(accept_backoff_us);
        return;
      }  // other errors, such as ECONNABORTED, affect only one connection
    }
    schedule_accept(0);
  }

  void dispatch(Descriptor accepted, Address peer) {
    std::shared_ptr<void> ticket;
    if (admission_ != nullptr && (ticket = admission_->admit(peer)) == nullptr)
      return;  // rejected: closes the descriptor
    EventShard& target = *shards_[next_shard_++ % shards_.size()];
    target.post([&target, shared = shared_, accepted = std::move(accepted), peer = std::move(peer),
                 ticket = std::move(ticket)]() mutable {
      if (shared->closed) return;
      auto socket = Socket::adopt(target, std::move(accepted), std::move(peer));
      if (socket == nullptr) return;
      socket->ticket = std::move(ticket);
      shared->serve(std::move(socket));
    });
  }

  void log_accept_error(int error_number) {
    if (shard_.now_us() < next_warning_us_) return;
    next_warning_us_ = shard_.now_us() + 10'000'000;
    log_warning("{}; new connections must wait until others are closed (raise the open file limit, ulimit -n)",
                IoError{error_number, "accept on", address_.to_string()}.message());
  }

  EventShard& shard_;
  const std::vector<std::unique_ptr<EventShard>>& shards_;
  Admission* admission_;
  int backlog_;
  bool is_started_ = false;
  Descriptor descriptor_;
  Address address_;
  std::shared_ptr<SharedListenerState> shared_;
  size_t next_shard_;
  TimerId accept_timer_ = no_timer;
  int64_t next_warning_us_ = 0;
};

// Binds a socket. Returns the descriptor or a negative errno. Accepted connections inherit the buffer sizes; setting
// the receive buffer later would not affect the window that the handshake negotiates.
int open_listen_socket(const SocketAddress& address, bool dual_stack, const ListenOptions& options) {
  Descriptor descriptor(socket(address.family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!descriptor.valid()) return -errno;
  const int yes = 1;
  const int only_v6 = dual_stack ? 0 : 1;
  setsockopt(descriptor.get(), SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
  if (address.family() == AF_INET6) setsockopt(descriptor.get(), IPPROTO_IPV6, IPV6_V6ONLY, &only_v6, sizeof only_v6);
  if (options.send_buffer_bytes != ListenOptions::system_default)
    setsockopt(descriptor.get(), SOL_SOCKET, SO_SNDBUF, &options.send_buffer_bytes, sizeof options.send_buffer_bytes);
  if (options.receive_buffer_bytes != ListenOptions::system_default)
    setsockopt(descriptor.get(), SOL_SOCKET, SO_RCVBUF, &options.receive_buffer_bytes,
               sizeof options.receive_buffer_bytes);
  if (bind(descriptor.get(), address.get(), address.size) != 0) return -errno;
  return descriptor.release();
}

// Listens on all interfaces: one socket for IPv6 and IPv4, or IPv4 alone if the machine has no IPv6.
int open_on_all_interfaces(uint16_t port, const ListenOptions& options) {
  const int fd = open_listen_socket(*parse_literal({"::", port}), true, options);
  return fd >= 0 || fd == -EADDRINUSE ? fd : open_listen_socket(*parse_literal({"0.0.0.0", port}), false, options);
}

}  // namespace

io_result<std::unique_ptr<Listener>> SocketNetwork::listen(const Address& address, ConnectionHandler serve,
                                                           const ListenOptions& options) {
  auto& shard = static_cast<EventShard&>(Shard::current());
  int fd = -EADDRNOTAVAIL;
  if (address.host.empty()) {
    fd = open_on_all_interfaces(address.port, options);
  } else if (const auto literal = parse_literal(address)) {
    fd = open_listen_socket(*literal, false, options);
  } else {
    MOLDAU_TRY(const std::vector<SocketAddress> addresses, resolve_address(address));
    for (size_t i = 0; i < addresses.size() && fd < 0; ++i) fd = open_listen_socket(addresses[i], false, options);
  }
  if (fd < 0) return fail(IoError{-fd, "listen on", address.to_string()});
  auto listener = std::make_unique<SocketListener>(shard, shards_, Descriptor(fd), std::move(serve), options);
  if (!options.is_deferred) MOLDAU_CHECK(listener->start());
  return listener;
}

}  // namespace moldau::runtime::real
