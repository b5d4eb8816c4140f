#include "cli/server/service_manager.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <mutex>
#include <stop_token>
#include <thread>

namespace moldau::cli {

void notify_service_manager(std::string_view state) {
  const char* socket_name = std::getenv("NOTIFY_SOCKET");
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  const std::string_view path = socket_name == nullptr ? "" : socket_name;
  if (path.empty() || path.size() >= sizeof address.sun_path) return;
  std::memcpy(address.sun_path, path.data(), path.size());
  if (path.front() == '@') address.sun_path[0] = '\0';  // abstract socket namespace
  const int socket_fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (socket_fd < 0) return;
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size());
  (void)sendto(socket_fd, state.data(), state.size(), MSG_NOSIGNAL, reinterpret_cast<const sockaddr*>(&address), size);
  close(socket_fd);
}

std::shared_ptr<void> start_watchdog_thread(server::Node& node) {
  const char* timeout_us = std::getenv("WATCHDOG_USEC");
  if (timeout_us == nullptr) return nullptr;
  const auto interval = std::chrono::microseconds(std::strtoll(timeout_us, nullptr, 10)) / 3;
  if (interval.count() <= 0) return nullptr;
  return std::make_shared<std::jthread>([&node, interval](const std::stop_token& stop) {
    std::mutex mutex;
    std::condition_variable_any sleep_cv;
    std::unique_lock lock(mutex);
    while (!stop.stop_requested()) {
      // During startup and shutdown, send keep-alives without checking the shards: the systemd unit has separate
      // timeouts for those phases.
      if (node.is_ready())
        node.ping_shards([] { notify_service_manager("WATCHDOG=1"); });
      else
        notify_service_manager("WATCHDOG=1\nSTATUS=" + node.not_ready_reason());
      sleep_cv.wait_for(lock, stop, interval, [] { return false; });
    }
  });
}

}  // namespace moldau::cli
