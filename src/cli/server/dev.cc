// `moldau dev`: a throwaway broker for test suites, on a free port, with its data in memory. It exits when its parent
// process does.
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <unistd.h>

#include <chrono>
#include <condition_variable>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <mutex>
#include <stop_token>
#include <thread>

#include "base/crash.h"
#include "base/log.h"
#include "cli/build_info.h"
#include "cli/commands.h"
#include "cli/config_file.h"
#include "server/run_server.h"

namespace moldau::cli {

namespace {

namespace fs = std::filesystem;

struct DevOptions {
  int32_t port = 0;
  std::vector<std::string> overrides;
};

constexpr std::string_view dev_directory_prefix = "moldau-dev-";
constexpr uintmax_t min_tmpfs_bytes = 1 << 30;

// Prefers tmpfs if it has enough space: containers often limit /dev/shm to 64 MB.
fs::path dev_base_directory() {
  const fs::path tmpfs_path = "/dev/shm";
  std::error_code error;
  const fs::space_info space = fs::space(tmpfs_path, error);
  return !error && space.available >= min_tmpfs_bytes && access(tmpfs_path.c_str(), W_OK) == 0
             ? tmpfs_path
             : fs::temp_directory_path();
}

// Locks a dev broker's directory. A running broker holds this lock, so an unlocked directory is a leftover from a
// broker that was killed. Returns the file descriptor that holds the lock, or -1 if the lock cannot be acquired.
int lock_dev_directory(const fs::path& directory) {
  const int file = open((directory / "lock").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (file >= 0 && flock(file, LOCK_EX | LOCK_NB) == 0) return file;
  if (file >= 0) close(file);
  return -1;
}

void remove_stale_directories(const fs::path& base_directory) {
  std::error_code error;
  // Skip recently modified directories: a broker that is starting up may not have locked its directory yet.
  const auto cutoff = fs::file_time_type::clock::now() - std::chrono::minutes(1);
  for (const fs::directory_entry& entry : fs::directory_iterator(base_directory, error)) {
    if (!entry.path().filename().string().starts_with(dev_directory_prefix)) continue;
    if (const auto mtime = entry.last_write_time(error); error || mtime > cutoff) continue;
    if (const int lock = lock_dev_directory(entry.path()); lock >= 0) {
      fs::remove_all(entry.path(), error);
      close(lock);
    }
  }
}

// Whether the original parent has already exited and this process was reparented. A process starts in its parent's
// session and can leave that session only by becoming a session leader. So if this process is not a session leader and
// `parent` is in a different session, `parent` is not the original parent.
bool is_orphaned(pid_t parent) {
  const pid_t session = getsid(0);
  const pid_t parent_session = getsid(parent);
  return parent > 0 && parent_session >= 0 && session != getpid() && session != parent_session;
}

// Starts a thread that removes `directory` and exits the process once `parent` has exited. The thread polls, because
// PR_SET_PDEATHSIG fires when the parent thread exits, not the parent process.
std::jthread exit_with_parent(fs::path directory, pid_t parent) {
  return std::jthread([directory = std::move(directory), parent](const std::stop_token& stop) {
    std::mutex mutex;
    std::condition_variable_any sleep_cv;
    std::unique_lock lock(mutex);
    while (getppid() == parent) {
      sleep_cv.wait_for(lock, stop, std::chrono::milliseconds(100), [] { return false; });
      if (stop.stop_requested()) return;
    }
    std::error_code ignored;
    fs::remove_all(directory, ignored);
    _exit(0);
  });
}

ExitCode run_dev(const DevOptions& options) {
  const pid_t parent = getppid();
  if (is_orphaned(parent)) {
    fmt::print(stderr, "moldau: the parent process has already exited; not starting the broker\n");
    return ExitCode::failed;
  }
  const fs::path base_directory = dev_base_directory();
  remove_stale_directories(base_directory);
  std::string directory = base_directory / (std::string(dev_directory_prefix) + "XXXXXX");
  // The lock is held until this process exits.
  if (mkdtemp(directory.data()) == nullptr || lock_dev_directory(directory) < 0) {
    fmt::print(stderr, "moldau: cannot create a directory in {}\n", base_directory.string());
    return ExitCode::failed;
  }
  ConfigSource source;
  source.overrides = {fmt::format("listeners=PLAINTEXT://127.0.0.1:{}", options.port),
                      "log.dirs=" + directory + "/data",
                      "moldau.http.listener=",
                      "moldau.shards=1",
                      "offsets.topic.num.partitions=1",
                      "transaction.state.log.num.partitions=1",
                      "group.initial.rebalance.delay.ms=0"};
  source.overrides.insert(source.overrides.end(), options.overrides.begin(), options.overrides.end());
  std::error_code ignored;
  auto config = load_config(source);
  if (!config) {
    fs::remove_all(directory, ignored);
    return ExitCode::usage;
  }
  set_log_level(LogLevel::error);
  report_crashes(describe_build());
  server::RunOptions run_options;
  // Do not start the parent-watching thread any earlier: it must inherit the node's signal mask, or it could receive
  // the shutdown signals that the node waits for.
  run_options.on_starting = [directory, parent](server::Node&) -> std::shared_ptr<void> {
    return std::make_shared<std::jthread>(exit_with_parent(directory, parent));
  };
  run_options.on_ready = [](server::Node& node) {
    fmt::print("{}\n", node.listeners()->addresses.front().to_string());
    std::fflush(stdout);
  };
  const auto outcome = server::run_server(std::move(*config), std::move(run_options));
  fs::remove_all(directory, ignored);
  if (outcome) return ExitCode::ok;
  fmt::print(stderr, "moldau: {}\n", outcome.error());
  return ExitCode::failed;
}

}  // namespace

void add_dev(Command app) {
  const auto options = std::make_shared<DevOptions>();
  Command command = app.add_command(
      "dev",
      "Run a throwaway broker for tests: prints its address, keeps its data in memory, exits with its parent process");
  command.add_option("--port PORT", options->port, "Listener port (default: any free port)").between(0, 65535);
  command.add_option("--override KEY=VALUE", options->overrides, "Override a node setting, KEY=VALUE; may be repeated");
  command.set_handler([options] { return run_dev(*options); });
}

}  // namespace moldau::cli
