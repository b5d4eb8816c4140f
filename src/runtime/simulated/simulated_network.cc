#include "runtime/simulated/simulated_network.h"

#include <algorithm>
#include <cerrno>

#include "runtime/simulated/simulated_environment.h"
#include "runtime/simulated/simulated_files.h"

namespace moldau::runtime::simulated {

namespace {

constexpr uint64_t max_segment_bytes = 16 * 1024;

// Dispatches queued connections to their shards while Admission allows it. Runs on the listener's shard.
void accept_pending(const std::shared_ptr<ListenerState>& listener) {
  while (!listener->closed && !listener->backlog.empty()) {
    if (const int64_t wait_us = listener->admission == nullptr ? 0 : listener->admission->wait_us(); wait_us > 0) {
      if (wait_us == Admission::until_notified) return;
      listener->listener_shard->call_at(listener->listener_shard->now_us() + wait_us,
                                        [listener] { accept_pending(listener); });
      return;
    }
    std::unique_ptr<Connection> accepted = std::move(listener->backlog.front().connection);
    Shard* const target = listener->backlog.front().shard;
    listener->backlog.pop_front();
    if (listener->admission != nullptr &&
        (accepted->ticket = listener->admission->admit(accepted->peer())) == nullptr) {
      accepted->close();
      continue;
    }
    target->post([listener, accepted = std::move(accepted)]() mutable {
      if (!listener->closed) listener->serve(std::move(accepted));
    });
  }
}

class SimulatedListener final : public Listener {
 public:
  SimulatedListener(Wire& wire, std::shared_ptr<ListenerState> state) : wire_(wire), state_(std::move(state)) {}
  ~SimulatedListener() override { close(); }
  [[nodiscard]] Address address() const override { return state_->address; }
  io_result<void> start() override {
    state_->is_deferred = false;
    return {};
  }
  void close() override { wire_.unlisten(*state_); }
  void recheck_admission() override { accept_pending(state_); }

 private:
  Wire& wire_;
  std::shared_ptr<ListenerState> state_;
};

auto suspend_into(std::coroutine_handle<>& slot) {
  struct Awaiter {
    std::coroutine_handle<>& slot;
    [[nodiscard]] bool await_ready() const { return false; }
    void await_suspend(std::coroutine_handle<> caller) const {
      MOLDAU_ASSERT_MSG(!slot, "concurrent reads or concurrent writes on one connection");
      slot = caller;
    }
    void await_resume() const {}
  };
  return Awaiter{slot};
}

// Delivers a new connection to the server process, on its assigned shard.
void deliver_connection(World& world, const LinkPtr& link, const std::shared_ptr<ListenerState>& listener) {
  SimulatedEnvironment* const server = world.environment_of(listener->incarnation);
  if (server == nullptr) return;
  auto connection = std::make_unique<SimulatedConnection>(*server, link, 1);
  if (listener->admission == nullptr) {
    link->sides[1].shard->post([listener, accepted = std::move(connection)]() mutable {
      if (!listener->closed) listener->serve(std::move(accepted));
    });
    return;
  }
  listener->listener_shard->post([listener, target = link->sides[1].shard, accepted = std::move(connection)]() mutable {
    listener->backlog.push_back({std::move(accepted), target});
    accept_pending(listener);
  });
}

}  // namespace

Address SimulatedNetwork::resolve(Address address) const {
  if (address.host.empty() || address.host == "localhost" || address.host == "127.0.0.1" || address.host == "0.0.0.0" ||
      address.host == "::")
    address.host = environment_.node().host;
  return address;
}

io_result<std::unique_ptr<Listener>> SimulatedNetwork::listen(const Address& address, ConnectionHandler serve,
                                                              const ListenOptions& options) {
  auto state = std::make_shared<ListenerState>();
  state->address = resolve(address);
  state->incarnation = environment_.incarnation();
  state->serve = std::move(serve);
  state->listener_shard = &current_shard();
  state->admission = options.admission;
  state->is_deferred = options.is_deferred;
  if (state->address.host != environment_.node().host)
    return fail(IoError{EADDRNOTAVAIL, "listen on", address.to_string()});
  Wire& wire = environment_.world().wire();
  if (const int error = wire.listen(state)) return fail(IoError{error, "listen on", address.to_string()});
  return std::make_unique<SimulatedListener>(wire, std::move(state));
}

task<io_result<std::unique_ptr<Connection>>> SimulatedNetwork::connect(Address address, int64_t timeout_ms) {
  World& world = environment_.world();
  Wire& wire = world.wire();
  SimulatedShard& shard = current_shard();
  const std::string& local_host = environment_.node().host;
  Address target = resolve(address);
  target.host = wire.destination(local_host, target.host);
  const int64_t deadline_us = shard.now_us() + timeout_ms * 1000;
  const auto failed = [&](int error_number) { return fail(IoError{error_number, "connect to", address.to_string()}); };
  co_await suspend_for_us(wire.choose_latency(local_host, target.host));
  Node* const node = world.node_of(target.host);
  if (node == nullptr) co_return failed(EHOSTUNREACH);
  const bool silent = !node->is_running() && world.random().chance(wire.faults.powered_off);
  if (silent || wire.is_blocked(local_host, target.host) || wire.is_blocked(target.host, local_host)) {
    co_await suspend_for_us(std::max<int64_t>(deadline_us - shard.now_us(), 1));
    co_return failed(ETIMEDOUT);
  }
  const auto listener = wire.listener_at(target);
  const bool refused = world.random().chance(wire.faults.refuse);
  if (!listener || listener->is_deferred || refused) {
    co_await suspend_for_us(wire.choose_latency(target.host, local_host));
    world.trace("refuse", target.host, target.port);
    co_return failed(ECONNREFUSED);
  }
  const LinkPtr link = wire.connect(environment_.incarnation(), shard, local_host, *listener);
  world.trace("connect", target.host, target.port, link->id);
  auto connection = std::make_unique<SimulatedConnection>(environment_, link, 0);
  deliver_connection(world, link, listener);
  co_await suspend_for_us(wire.choose_latency(target.host, local_host));
  co_return std::move(connection);
}

SimulatedConnection::~SimulatedConnection() {
  close();
  MOLDAU_ASSERT_MSG(!local_side().reader && !local_side().writer, "a connection was destroyed while a task used it");
}

void SimulatedConnection::close() { environment_.world().wire().close(link_, side_); }

std::unexpected<IoError> SimulatedConnection::error(int error_number, const char* operation) const {
  return fail(IoError{error_number, operation, local_side().peer.to_string()});
}

int SimulatedConnection::pending_error() const { return local_side().closed ? ECANCELED : local_side().error; }

uint64_t SimulatedConnection::free_window_bytes() const {
  const uint64_t used = remote_side().in_flight_bytes + remote_side().unread_bytes();
  const uint64_t window = environment_.world().wire().faults.window_bytes;
  return used < window ? window - used : 0;
}

task<io_result<size_t>> SimulatedConnection::read(MutableByteView buffer) {
  MOLDAU_ASSERT_MSG(!buffer.empty(), "the read buffer must not be empty, because 0 bytes means EOF");
  World& world = environment_.world();
  while (true) {
    Side& side = local_side();
    if (side.closed) co_return error(ECANCELED, "read from");
    if (side.unread_bytes() > 0) {
      size_t size = std::min<size_t>(buffer.size(), side.unread_bytes());
      if (world.random().chance(world.wire().faults.short_read)) size = 1 + world.random().below(size);
      std::copy_n(side.received.begin() + static_cast<ptrdiff_t>(side.read_position), size, buffer.begin());
      side.read_position += size;
      if (side.read_position == side.received.size()) {
        side.received.clear();
        side.read_position = 0;
      }
      world.wire().send_window_update(link_, side_);
      co_return size;
    }
    if (side.error != 0) co_return error(side.error, "read from");
    if (side.eof) co_return size_t{0};
    co_await suspend_into(side.reader);
  }
}

size_t SimulatedConnection::copy_part(const OutputPart& part, uint64_t offset, MutableByteView buffer) {
  if (part.file == nullptr) {
    const size_t size = std::min<size_t>(buffer.size(), part.bytes.size() - offset);
    std::copy_n(part.bytes.begin() + static_cast<ptrdiff_t>(offset), size, buffer.begin());
    return size;
  }
  const size_t size = std::min<size_t>(buffer.size(), part.file_size_bytes - offset);
  const size_t bytes_read = Disk::read(static_cast<const SimulatedFile&>(*part.file).inode(),
                                       part.file_position + offset, buffer.first(size));
  return bytes_read;
}

task<io_result<>> SimulatedConnection::write(std::span<const OutputPart> parts) {
  World& world = environment_.world();
  for (const OutputPart& part : parts) {
    const uint64_t size = part.file != nullptr ? part.file_size_bytes : part.bytes.size();
    for (uint64_t offset = 0; offset < size;) {
      if (const int error_number = pending_error()) co_return error(error_number, "write to");
      if (local_side().eof && world.random().chance(0.5)) co_return error(EPIPE, "write to");
      const uint64_t available = free_window_bytes();
      if (available == 0) {
        co_await suspend_into(local_side().writer);
        continue;
      }
      Bytes segment(std::min({available, size - offset, 1 + world.random().below(max_segment_bytes)}));
      const size_t copied = copy_part(part, offset, segment);
      if (copied == 0) co_return error(EPROTO, "write to");
      segment.resize(copied);
      offset += copied;
      world.wire().send(link_, side_, std::move(segment));
    }
  }
  if (const int error_number = pending_error()) co_return error(error_number, "write to");
  if (world.random().chance(0.2)) {
    co_await suspend_for_us(world.wire().choose_latency());
    if (const int error_number = pending_error()) co_return error(error_number, "write to");
  }
  co_return io_result<>{};
}

}  // namespace moldau::runtime::simulated
