#include "server/network/client_session.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/log.h"
#include "broker/broker.h"
#include "broker/metered_time.h"
#include "security/tls/distinguished_name.h"

namespace moldau::server {

using runtime::task;

static constexpr int64_t memory_wait_us = 30'000'000;
static constexpr int64_t memory_recheck_us = 100'000;
static constexpr size_t max_parts_per_write = 256;

ClientSession::ClientSession(broker::Broker& broker, broker::ApiShard& shard,
                             std::unique_ptr<runtime::Connection> connection, std::string listener_name,
                             const ListenerSecurity& security, MemoryBudget& budget,
                             UnauthenticatedSessions& unauthenticated, const SessionLimits& limits,
                             SessionCounters& counters)
    : broker_(broker),
      shard_(shard),
      connection_(std::move(connection)),
      budget_(budget),
      unauthenticated_(unauthenticated),
      memory_(shard.request_memory, [this] { evict(); }),
      security_(security),
      limits_(limits),
      counters_(counters),
      buffer_(budget, limits.max_frame_bytes),
      timers_(limits.deadlines, {.is_serving = [this] { return in_flight_ > 0; },
                                 .incomplete_bytes = [this] { return buffer_.pending_bytes(); },
                                 .on_idle = [this] { close("idle"); },
                                 .on_slow = [this] { reject_slow(); }}) {
  if (security.tls != nullptr) {
    std::unique_ptr<tls::Connection> encrypted = security.tls->wrap(std::move(connection_));
    tls_ = encrypted.get();
    connection_ = std::move(encrypted);
  }
  client_.peer = connection_->peer();
  client_.local = connection_->local();
  client_.listener_name = std::move(listener_name);
  client_.role = broker.role_of(client_.listener_name);
  client_.software_name = client_.software_version = "unknown";
  client_.watch = std::make_shared<broker::ConnectionWatch>();
  client_.memory = &memory_;
  if (security.sasl != nullptr) {
    client_.sasl = std::make_shared<security::SaslSession>(security.sasl);
    buffer_.set_limits(unauthenticated.budget, std::min(limits.max_frame_bytes, security.sasl->max_receive_bytes));
  }
}

task<void> ClientSession::run() {
  timers_.start();
  if (tls_ != nullptr || awaits_authentication()) begin_authentication();
  if (co_await authenticate()) {
    runtime::Scope loops;
    loops.spawn(read_requests());
    loops.spawn(write_responses());
    co_await loops.join();
    co_await requests_.join();
  }
  end_authentication();
  timers_.stop();
}

// Registers this connection as unauthenticated, and closes the oldest unauthenticated connections above the limit.
// Otherwise connections that never authenticate could crowd out legitimate clients.
void ClientSession::begin_authentication() {
  unauthenticated_entry_ = unauthenticated_.sessions.insert(unauthenticated_.sessions.end(), this);
  // Lower the limit during a memory alarm, because OpenSSL allocates the declared size of each handshake message, up to
  // 170 KiB.
  const bool is_memory_low = tls_ != nullptr && broker_.replicas.environment.memory_alarm() != AlarmLevel::none;
  while (unauthenticated_.sessions.size() > limits_.max_unauthenticated / (is_memory_low ? 4 : 1)) {
    ClientSession& oldest = *unauthenticated_.sessions.front();
    oldest.reject({broker::RejectionKind::slow, "too many unauthenticated connections, and this one is the oldest"});
    oldest.end_authentication();  // reject() does nothing if the session was already closed
  }
}

void ClientSession::end_authentication() {
  if (!unauthenticated_entry_) return;
  unauthenticated_.sessions.erase(*std::exchange(unauthenticated_entry_, std::nullopt));
  buffer_.set_limits(budget_, limits_.max_frame_bytes);
}

void ClientSession::evict() {
  reject(
      {broker::RejectionKind::memory, fmt::format("requests and unsent responses exceed this shard's memory limit of "
                                                  "{} bytes, and this connection uses {} bytes",
                                                  shard_.request_memory.limit_bytes(), memory_.bytes())});
}

task<bool> ClientSession::authenticate() {
  if (tls_ == nullptr) co_return true;
  timers_.set_incomplete(true);
  const auto done = co_await tls_->handshake();
  timers_.set_incomplete(false);
  if (done && !closed_) {
    const tls::CertificatePtr certificate = tls_->peer_certificate();
    if (certificate == nullptr || client_.sasl != nullptr) co_return true;
    const std::string subject = tls::subject_of(*certificate);
    if (auto name = security_.principal_mapping.map(subject)) {
      client_.principal.name = *std::move(name);
      co_return true;
    }
    reject({broker::RejectionKind::tls, fmt::format("no rule in ssl.principal.mapping.rules matches {}", subject)});
  }
  if (closed_) co_return false;
  if (tls_->failure_reason().empty())
    close("the connection was lost during the TLS handshake");
  else
    reject({broker::RejectionKind::tls, tls_->failure_reason()});
  co_return false;
}

void ClientSession::close(std::string_view reason) {
  if (closed_) return;
  closed_ = true;
  reading_ = false;
  log_debug("closing the connection from {}: {}", client_.peer.to_string(), reason);
  if (buffer_.lacks_memory()) buffer_.budget().freed.notify_all();  // wakes up wait_for_memory()
  end_authentication();
  memory_.mark_closed();
  client_.watch->close();
  connection_->close();
  changed_.notify_all();
  response_ready_.notify_all();
}

void ClientSession::reject(broker::Rejection rejection) {
  if (closed_) return;
  shard_.rejections.record(rejection, client_.listener_name, client_.peer.host);
  close(rejection.detail);
}

bool ClientSession::uses_logs_since(int64_t time_us) const {
  using protocol::ApiKey;
  return std::ranges::any_of(slots_, [time_us](const Slot& slot) {
    const auto api = static_cast<ApiKey>(slot.api_key);
    return !slot.finished && slot.started_us <= time_us &&
           (api == ApiKey::produce || api == ApiKey::fetch || api == ApiKey::list_offsets ||
            api == ApiKey::delete_records);
  });
}

void ClientSession::reject_slow() {
  if (awaits_authentication())
    return reject({broker::RejectionKind::slow, "authentication timed out (moldau.request.receive.timeout.ms)"});
  reject({broker::RejectionKind::slow,
          fmt::format("the request arrived too slowly: {} of {} bytes received (moldau.request.receive.timeout.ms)",
                      buffer_.pending_bytes(), buffer_.next_frame_bytes())});
}

// Waits until there is memory for a large block; false if the connection was closed meanwhile.
task<bool> ClientSession::wait_for_memory() {
  counters_.memory_waits->add();
  const int64_t start_us = runtime::Shard::current().now_us();
  bool is_in_time = true;
  while (!closed_ && buffer_.lacks_memory() && is_in_time)
    is_in_time = co_await buffer_.budget().freed.wait_until(start_us + memory_wait_us);
  if (!is_in_time)
    reject({broker::RejectionKind::memory,
            "waited 30 s for request memory (queued.max.request.bytes or moldau.request.memory.bytes)"});
  timers_.extend_deadline(runtime::Shard::current().now_us() - start_us);
  co_return !closed_;
}

// Guesses the client's protocol from the first bytes of an invalid frame.
static broker::Rejection diagnose_invalid_frame(ByteView bytes, FrameError error, std::string_view limit,
                                                uint32_t max_frame_bytes) {
  using broker::RejectionKind;
  const std::string_view text = as_text(bytes);
  if (text.starts_with("\x16\x03")) return {RejectionKind::tls, "TLS on a plaintext listener"};
  for (const std::string_view method : {"GET ", "POST", "HEAD", "PUT ", "OPTI", "DELE"})
    if (text.starts_with(method)) return {RejectionKind::http, "HTTP on a Kafka listener"};
  const auto size = load_be<int32_t>(bytes.data());
  if (error == FrameError::negative_size)
    return {RejectionKind::frame_size, fmt::format("invalid frame size {}", size)};
  return {RejectionKind::frame_size, fmt::format("frame size {} exceeds {} = {}", size, limit, max_frame_bytes)};
}

task<bool> ClientSession::wait_for_slot(bool is_concurrent) {
  while (!closed_ && !is_closing_) {
    const bool may_start = is_concurrent ? exclusive_in_flight_ == 0 : in_flight_ == 0;
    const bool has_memory = slots_.empty() || (memory_.can_start_request() && budget_.bytes.has_room(0));
    if (may_start && slots_.size() < limits_.max_in_flight_requests && has_memory) co_return true;
    co_await changed_.wait();
  }
  co_return false;
}

bool ClientSession::awaits_authentication() const {
  return client_.sasl != nullptr && !client_.sasl->is_authenticated();
}
bool ClientSession::is_authenticating() const {
  return awaits_authentication() || (client_.sasl != nullptr && client_.sasl->is_authenticating());
}

// Mutes the connection after a quota violation. The response includes the throttle time, but not every client honors it
// (KIP-219). In the meantime, requests stay in the socket buffers.
task<void> ClientSession::wait_for_throttle() {
  timers_.set_incomplete(false);  // the receive timeout starts after the throttle
  buffer_.shrink();
  while (!closed_ && runtime::Shard::current().now_us() < client_.throttled_until_us)
    co_await changed_.wait_until(client_.throttled_until_us);
  client_.throttled_until_us = 0;
}

// A request's memory use peaks while it is being processed. When many large requests arrive together, the later
// requests wait briefly so that other connections do not have to be evicted. Produce requests are exempt, because they
// have already waited for frame memory.
static bool is_under_pressure(const broker::RequestMemory& memory) {
  return memory.used_bytes() > memory.limit_bytes() / 4 * 3;
}

static bool should_delay_request(const broker::RequestMemory& memory, ByteView frame) {
  return is_under_pressure(memory) && frame.size() > 1024 &&
         load_be<int16_t>(frame.data()) != static_cast<int16_t>(protocol::ApiKey::produce);
}

static task<void> wait_for_lower_memory_use(const broker::RequestMemory& memory) {
  for (int round = 0; round < 10 && is_under_pressure(memory); ++round) co_await runtime::sleep_ms(5);
}

task<void> ClientSession::read_requests() {
  while (!closed_ && !is_closing_) {
    if (client_.throttled_until_us > 0) co_await wait_for_throttle();
    if (closed_) break;
    if (!awaits_authentication()) end_authentication();
    auto next = buffer_.next();
    if (!next) {
      reject(diagnose_invalid_frame(buffer_.pending(), next.error(),
                                    awaits_authentication() ? "sasl.server.max.receive.size" : limits_.max_frame_reason,
                                    buffer_.max_frame_bytes()));
      break;
    }
    if (next->has_value()) {
      timers_.set_incomplete(false);
      if (should_delay_request(shard_.request_memory, (*next)->bytes))
        co_await wait_for_lower_memory_use(shard_.request_memory);
      bool is_concurrent = broker::can_pipeline_request((*next)->bytes);
      if (!co_await wait_for_slot(is_concurrent)) break;
      if (is_concurrent && is_authenticating()) {  // a raw SASL token can look like any request
        is_concurrent = false;
        if (!co_await wait_for_slot(is_concurrent)) break;
      }
      Slot& slot = slots_.emplace_back();
      slot.is_concurrent = is_concurrent;
      ++in_flight_;
      if (!is_concurrent) ++exclusive_in_flight_;
      requests_.spawn(serve(std::move(**next), slot));
      if (shard_.shard.should_yield()) co_await runtime::yield();
      continue;
    }
    // Only one frame at a time may overcommit the memory budget, and other connections wait until that frame is
    // released. So read such a frame only after this connection's earlier requests have completed; otherwise a long
    // poll could block the other connections.
    if (!slots_.empty() && buffer_.would_overcommit()) {
      timers_.set_incomplete(false);
      co_await changed_.wait_until(shard_.shard.now_us() + memory_recheck_us);
      continue;
    }
    timers_.set_incomplete(buffer_.pending_bytes() > 0 || awaits_authentication());
    if (buffer_.lacks_memory() && !co_await wait_for_memory()) break;
    if (buffer_.pending_bytes() > shard_.memory_plan.max_batch_bytes &&
        broker_.replicas.environment.memory_alarm() == AlarmLevel::no_growth) {
      reject({broker::RejectionKind::memory, fmt::format("received a frame larger than {} bytes during a memory alarm",
                                                         shard_.memory_plan.max_batch_bytes)});
      break;
    }
    const MutableByteView space = buffer_.space();
    const auto read = co_await connection_->read(space);
    if (!read || *read == 0) {
      close(read ? "closed by the client" : "read failed");
      break;
    }
    buffer_.commit_read(*read);
    counters_.memory_used_bytes->set(static_cast<int64_t>(budget_.bytes.used()));
    counters_.bytes_in->add(*read);
    timers_.record_activity();
  }
  reading_ = false;
  response_ready_.notify_all();
}

static size_t memory_of(const broker::Reply& response) {
  return response.frame.capacity() + response.ranges.size() * sizeof(broker::Reply::FileRange);
}

task<void> ClientSession::serve(Frame frame, Slot& slot) {
  const ByteView bytes = frame.bytes;
  slot.started_us = shard_.shard.now_us();
  if (bytes.size() >= sizeof(int16_t)) slot.api_key = load_be<int16_t>(bytes.data());
  slot.response = co_await broker::serve_request(broker_, shard_, client_, bytes, std::move(frame.owner));
  slot.finished = true;
  is_closing_ = is_closing_ || slot.response.close_connection || slot.response.rejection;
  --in_flight_;
  if (!slot.is_concurrent) --exclusive_in_flight_;
  if (!awaits_authentication()) end_authentication();
  if (!closed_) {
    slot.memory = broker::RequestMemory::Charge(memory_, memory_of(slot.response));
    unconfirmed_memory_ = {};
    unconfirmed_memory_ = broker::RequestMemory::Charge(memory_, client_.unconfirmed_batches.size_bytes());
  }
  if (closed_) {  // free the memory now, since more requests may be served before the session is destroyed
    slot.response = {};
    slot.memory = {};
  }
  changed_.notify_all();
  response_ready_.notify_all();
}

// Appends a response's in-memory bytes and file ranges to `parts`, in the order in which they must be sent. Returns the
// total size of the file ranges in bytes.
static size_t append_parts(const broker::Reply& response, std::vector<runtime::OutputPart>& parts) {
  ByteView rest = response.frame;
  size_t done = 0;
  size_t range_bytes = 0;
  for (const broker::Reply::FileRange& range : response.ranges) {
    parts.push_back({.bytes = rest.first(range.after_bytes - done)});
    rest = rest.subspan(range.after_bytes - done);
    done = range.after_bytes;
    parts.push_back({.file = range.file, .file_position = range.position, .file_size_bytes = range.size_bytes});
    range_bytes += range.size_bytes;
  }
  if (!rest.empty()) parts.push_back({.bytes = rest});
  return range_bytes;
}

task<void> ClientSession::write_responses() {
  std::vector<runtime::OutputPart> parts;
  while (true) {
    while (!closed_ && (slots_.empty() || !slots_.front().finished)) co_await response_ready_.wait();
    // Pipelined appends to one log end in consecutive rounds of the event loop. Their responses share a system call.
    for (auto before = in_flight_ + 1; in_flight_ > 0 && in_flight_ < before; co_await runtime::yield())
      before = in_flight_;
    if (closed_) break;
    parts.clear();
    size_t sent = 0;
    size_t sent_bytes = 0;
    size_t sent_range_bytes = 0;
    bool should_close = false;
    for (const Slot& slot : slots_) {
      if (!slot.finished || parts.size() >= max_parts_per_write) break;
      if (slot.response.rejection) break;
      ++sent;
      sent_bytes += slot.response.frame.size();
      sent_range_bytes += append_parts(slot.response, parts);
      should_close = slot.response.close_connection;
      if (should_close) break;
    }
    if (!parts.empty()) {
      const broker::MeteredClientPtr metered_client = slots_.front().response.metered_client;
      auto write = connection_->write(parts);
      const auto written = metered_client == nullptr ? co_await std::move(write)
                                                     : co_await charge_request_time(metered_client, std::move(write));
      if (!written) {
        close("write failed");
        break;
      }
    }
    counters_.bytes_out->add(sent_bytes + sent_range_bytes);
    slots_.erase(slots_.begin(), slots_.begin() + static_cast<ptrdiff_t>(sent));
    timers_.record_activity();
    changed_.notify_all();
    if (should_close) {
      close("a failed request, such as an acks=0 produce or a SASL exchange, requires a disconnect");
      break;
    }
    if (!slots_.empty() && slots_.front().finished && slots_.front().response.rejection) {
      reject(*slots_.front().response.rejection);
      break;
    }
  }
}

}  // namespace moldau::server
