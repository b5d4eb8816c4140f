// The network as seen by one simulated process.
#pragma once

#include "runtime/network.h"
#include "runtime/simulated/wire.h"

namespace moldau::runtime::simulated {

class SimulatedEnvironment;

class SimulatedNetwork final : public Network {
 public:
  explicit SimulatedNetwork(SimulatedEnvironment& environment) : environment_(environment) {}

  io_result<std::unique_ptr<Listener>> listen(const Address& address, ConnectionHandler serve,
                                              const ListenOptions& options) override;
  task<io_result<std::unique_ptr<Connection>>> connect(Address address, int64_t timeout_ms) override;

 private:
  // Replaces an empty host, localhost, 127.0.0.1 and wildcard addresses with this node's host.
  [[nodiscard]] Address resolve(Address address) const;

  SimulatedEnvironment& environment_;
};

class SimulatedConnection final : public Connection {
 public:
  SimulatedConnection(SimulatedEnvironment& environment, LinkPtr link, int side)
      : environment_(environment), link_(std::move(link)), side_(side) {}
  ~SimulatedConnection() override;

  task<io_result<size_t>> read(MutableByteView buffer) override;
  task<io_result<>> write(std::span<const OutputPart> parts) override;
  void close() override;
  [[nodiscard]] const Address& peer() const override { return local_side().peer; }
  [[nodiscard]] const Address& local() const override { return local_side().local; }

 private:
  [[nodiscard]] Side& local_side() const { return link_->sides[static_cast<size_t>(side_)]; }
  [[nodiscard]] Side& remote_side() const { return link_->sides[static_cast<size_t>(1 - side_)]; }
  // The free space in the send window.
  [[nodiscard]] uint64_t free_window_bytes() const;
  [[nodiscard]] int pending_error() const;  // 0, or the errno with which every further operation fails
  // Copies bytes of `part`, starting at `offset`, until `buffer` is full. Returns 0 if the file is too short.
  [[nodiscard]] static size_t copy_part(const OutputPart& part, uint64_t offset, MutableByteView buffer);
  [[nodiscard]] std::unexpected<IoError> error(int error_number, const char* operation) const;

  SimulatedEnvironment& environment_;
  LinkPtr link_;
  int side_;
};

}  // namespace moldau::runtime::simulated
