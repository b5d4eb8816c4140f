// NodeEnvironment: the process's Environment, extended so that a stopping node can end all its outgoing connections at
// once. Otherwise each component would in turn wait for its own timeouts when other nodes do not respond.
//
// Owned by the node, and used by all its components on all shards. Incoming connections are not affected.
#pragma once

#include <atomic>
#include <list>

#include "runtime/environment.h"
#include "runtime/guarded.h"

namespace moldau::server {

class NodeEnvironment final : public runtime::Environment, private runtime::Network {
 public:
  explicit NodeEnvironment(runtime::Environment& process) : process_(process) {}

  // Makes future connection attempts fail by `deadline_us`, and future calls of resolve_host() fail immediately.
  void set_connect_deadline(int64_t deadline_us) { connect_deadline_us_ = deadline_us; }
  // Closes all outgoing connections, and makes further attempts fail.
  [[nodiscard]] runtime::task<void> disconnect();

  [[nodiscard]] runtime::Environment& process() { return process_; }
  [[nodiscard]] runtime::Network& network() override { return *this; }

  // Every other method of Environment must be forwarded.
  [[nodiscard]] const std::vector<runtime::Shard*>& shards() const override { return process_.shards(); }
  [[nodiscard]] runtime::Shard& quorum_shard() const override { return process_.quorum_shard(); }
  [[nodiscard]] runtime::FileSystem& files() override { return process_.files(); }
  [[nodiscard]] int64_t wall_clock_ms() const override { return process_.wall_clock_ms(); }
  [[nodiscard]] bool is_clock_synchronized() const override { return process_.is_clock_synchronized(); }
  [[nodiscard]] int64_t uptime_ms() const override { return process_.uptime_ms(); }
  [[nodiscard]] std::string boot_id() const override { return process_.boot_id(); }
  [[nodiscard]] uint64_t random() override { return process_.random(); }
  [[nodiscard]] size_t descriptor_limit() const override { return process_.descriptor_limit(); }
  [[nodiscard]] size_t memory_limit_bytes() const override { return process_.memory_limit_bytes(); }
  [[nodiscard]] AlarmLevel memory_alarm() override { return process_.memory_alarm(); }
  runtime::task<void> run_off_shard(runtime::Job work) override { return process_.run_off_shard(std::move(work)); }
  runtime::task<void> run_low_priority(runtime::Job work) override {
    return process_.run_low_priority(std::move(work));
  }
  [[nodiscard]] runtime::Transfers& transfers() override { return process_.transfers(); }

 private:
  class OutgoingConnection;
  using Connections = std::list<OutgoingConnection*>;
  static constexpr int64_t no_deadline = INT64_MAX;

  runtime::io_result<std::unique_ptr<runtime::Listener>> listen(const runtime::Address& address,
                                                                ConnectionHandler serve,
                                                                const runtime::ListenOptions& options) override {
    return process_.network().listen(address, std::move(serve), options);
  }
  runtime::task<runtime::io_result<std::unique_ptr<runtime::Connection>>> connect(runtime::Address address,
                                                                                  int64_t timeout_ms) override;
  runtime::task<runtime::io_result<std::vector<std::string>>> resolve_host(std::string host) override;

  runtime::Environment& process_;
  std::atomic<int64_t> connect_deadline_us_{no_deadline};
  runtime::Guarded<Connections> connections_;
};

}  // namespace moldau::server
