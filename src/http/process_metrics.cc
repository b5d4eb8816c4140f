#include "http/process_metrics.h"

#include <dirent.h>
#include <malloc.h>
#include <sys/resource.h>
#include <unistd.h>

#include <fstream>
#include <optional>
#include <sstream>
#include <string>

namespace moldau::http {

namespace {

// Returns the fields of /proc/self/stat after the command's name, which may contain spaces and parentheses.
std::vector<std::string> process_stat() {
  std::ifstream file("/proc/self/stat");
  std::string line;
  std::getline(file, line);
  const size_t end_of_name = line.rfind(')');
  if (end_of_name == std::string::npos) return {};
  std::istringstream rest(line.substr(end_of_name + 1));
  std::vector<std::string> fields;
  for (std::string field; rest >> field;) fields.push_back(field);
  return fields;
}

std::optional<double> boot_time_seconds() {
  std::ifstream file("/proc/stat");
  for (std::string key; file >> key;) {
    double seconds = 0;
    if (key == "btime" && file >> seconds) return seconds;
    file.ignore(1 << 20, '\n');
  }
  return std::nullopt;
}

// Adds the process's disk I/O counters, if /proc/self/io is readable.
void add_disk_bytes(MetricFamilies& families) {
  std::ifstream file("/proc/self/io");
  for (std::string name; file >> name;) {
    double bytes = 0;
    file >> bytes;
    if (name == "read_bytes:") families.counter("moldau_disk_read_bytes_total", "Bytes read from disks.").add(bytes);
    if (name == "write_bytes:")
      families.counter("moldau_disk_written_bytes_total", "Bytes written to disks.").add(bytes);
  }
}

int count_open_fds() {
  DIR* directory = ::opendir("/proc/self/fd");
  if (directory == nullptr) return -1;
  int count = -3;  // excludes ".", ".." and the descriptor that opendir() uses
  while (::readdir(directory) != nullptr) ++count;
  ::closedir(directory);
  return count;
}

}  // namespace

std::vector<MetricFamily> process_metrics(std::string_view version) {
  MetricFamilies families;
  const std::vector<std::string> stat = process_stat();
  const auto field = [&stat](size_t number) { return std::stod(stat[number - 3]); };  // numbered as in proc(5)
  if (stat.size() >= 22) {
    const auto ticks_per_second = static_cast<double>(::sysconf(_SC_CLK_TCK));
    families.counter("process_cpu_seconds_total", "CPU time used, user and system.")
        .add((field(14) + field(15)) / ticks_per_second);
    families.gauge("process_threads", "Number of threads in the process.").add(field(20));
    families.gauge("process_virtual_memory_bytes", "Virtual memory size in bytes.").add(field(23));
    families.gauge("process_resident_memory_bytes", "Resident memory size in bytes.")
        .add(field(24) * static_cast<double>(::sysconf(_SC_PAGESIZE)));
    if (const auto boot = boot_time_seconds())
      families.gauge("process_start_time_seconds", "Process start time, in seconds since the Unix epoch.")
          .add(*boot + field(22) / ticks_per_second);
  }
  add_disk_bytes(families);
  if (const int count = count_open_fds(); count >= 0)
    families.gauge("process_open_fds", "Open file descriptors.").add(count);
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) == 0)
    families.gauge("process_max_fds", "The limit on open file descriptors.").add(limit.rlim_cur);
  const struct mallinfo2 heap = ::mallinfo2();
  families.gauge("moldau_heap_bytes", "Heap bytes in use.").add(heap.uordblks + heap.hblkhd);
  families.gauge("moldau_build_info", "Always 1; the labels identify the build.")
      .add(1, {{"version", std::string(version)}, {"compiler", __VERSION__}});
  return families.take();
}

}  // namespace moldau::http
