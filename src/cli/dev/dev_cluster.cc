#include "cli/dev/dev_cluster.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <chrono>
#include <fstream>

namespace moldau::cli {

namespace {

namespace fs = std::filesystem;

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

}  // namespace

result<fs::path, std::string> DevCluster::create_directory() {
  const fs::path base_directory = dev_base_directory();
  remove_stale_directories(base_directory);
  std::string directory = base_directory / (std::string(dev_directory_prefix) + "XXXXXX");
  if (mkdtemp(directory.data()) == nullptr || lock_dev_directory(directory) < 0 ||
      !(std::ofstream(directory + "/cluster") << std::string(sizeof(DevCluster), 0) << std::flush))
    return fail(fmt::format("cannot create a directory in {}", base_directory.string()));
  return directory;
}

DevCluster* DevCluster::open(const fs::path& directory) {
  const int file = ::open((directory / "cluster").c_str(), O_RDWR | O_CLOEXEC | O_NOFOLLOW);
  if (file < 0) return nullptr;
  struct stat status{};
  const bool is_own = fstat(file, &status) == 0 && status.st_uid == geteuid() && status.st_size == sizeof(DevCluster);
  void* memory = is_own ? mmap(nullptr, sizeof(DevCluster), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0) : MAP_FAILED;
  close(file);
  return memory == MAP_FAILED ? nullptr : static_cast<DevCluster*>(memory);
}

DevCluster* DevCluster::find(uint16_t port) {
  std::error_code error;
  for (const fs::path& base_directory : {fs::path("/dev/shm"), fs::temp_directory_path(error)})
    for (const fs::directory_entry& entry : fs::directory_iterator(base_directory, error)) {
      DevCluster* cluster =
          entry.path().filename().string().starts_with(dev_directory_prefix) ? open(entry.path()) : nullptr;
      if (cluster == nullptr || !(cluster->bootstrap_servers() + ",").contains(fmt::format(":{},", port))) continue;
      const int lock = lock_dev_directory(entry.path());
      if (lock < 0) return cluster;
      close(lock);
    }
  return nullptr;
}

std::string DevCluster::bootstrap_servers(bool only_ready) const {
  std::string text;
  for (const DevNode& node : nodes)
    if (node.address.front() != 0 && (!only_ready || node.state == DevNode::State::ready))
      text += fmt::format("{}{}", text.empty() ? "" : ",", node.address.data());
  return text;
}

}  // namespace moldau::cli
