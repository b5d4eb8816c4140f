// StartupStatus: a node's current startup or shutdown step, as reported by the /ready endpoint. Thread-safe.
#pragma once

#include <atomic>
#include <memory>
#include <string>

namespace moldau::server {

class StartupStatus {
 public:
  void set(std::string message) { message_.store(std::make_shared<const std::string>(std::move(message))); }
  [[nodiscard]] std::string get() const { return *message_.load(); }

 private:
  std::atomic<std::shared_ptr<const std::string>> message_{std::make_shared<const std::string>("the node is starting")};
};

}  // namespace moldau::server
