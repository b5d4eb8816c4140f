// TransferThreads: the real Transfers. Each transfer occupies one low-priority thread; threads start on demand. Large
// uploads have threads of their own, so that no download waits for them.
#pragma once

#include "runtime/guarded.h"
#include "runtime/real/curl_session.h"
#include "runtime/real/io_pool.h"
#include "runtime/real/mounted_file_system.h"
#include "runtime/transfers.h"

namespace moldau::runtime::real {

class TransferThreads final : public Transfers {
 public:
  task<TransferResult> send(TransferRequest request) override;
  [[nodiscard]] FileSystem& mounted_files() override { return mounted_files_; }
  [[nodiscard]] std::string environment_variable(const std::string& name) const override;

  // Completes the running work, and joins the threads.
  void stop();

 private:
  using Sessions = std::vector<std::unique_ptr<CurlSession>>;
  TransferResult perform(const TransferRequest& request);

  Guarded<Sessions> idle_sessions_;  // a stack, so that the warmest connection is used next
  IoPool upload_threads_{8, Priority::low};
  IoPool other_threads_{32, Priority::low};
  IoPool urgent_threads_{2};  // a login may wait for them
  MountedFileSystem mounted_files_;
};

}  // namespace moldau::runtime::real
