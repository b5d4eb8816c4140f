#include "runtime/real/transfer_threads.h"

#include <cstdlib>

namespace moldau::runtime::real {

task<TransferResult> TransferThreads::send(TransferRequest request) {
  IoPool& threads = request.timeout_ms > 0              ? urgent_threads_
                    : request.body.size_bytes > 1 << 20 ? upload_threads_
                                                        : other_threads_;
  co_return co_await on_io_thread(threads, [&] { return perform(request); });
}

TransferResult TransferThreads::perform(const TransferRequest& request) {
  std::unique_ptr<CurlSession> session = idle_sessions_.with([](Sessions& idle) {
    if (idle.empty()) return std::make_unique<CurlSession>();
    std::unique_ptr<CurlSession> last = std::move(idle.back());
    idle.pop_back();
    return last;
  });
  auto response = session->perform(request);
  idle_sessions_.with([&](Sessions& idle) { idle.push_back(std::move(session)); });
  return response;
}

std::string TransferThreads::environment_variable(const std::string& name) const {
  const char* const value = std::getenv(name.c_str());
  return value != nullptr ? value : "";
}

void TransferThreads::stop() {
  upload_threads_.stop();
  other_threads_.stop();
  urgent_threads_.stop();
  mounted_files_.stop();
  idle_sessions_.with([](Sessions& idle) { idle.clear(); });
}

}  // namespace moldau::runtime::real
