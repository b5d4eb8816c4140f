// The corruption sweep. Applies each corruption in corruption/corruption.h to one node of a three-node cluster, each
// time in a fresh copy of the same simulated cluster, and checks that clients and the other nodes are unaffected. See
// docs/internals/simulation.md.
//
//   sweep [--tiered | --asleep | --durable] [--only REGEX] [--every 12] [--part 0] [--list] [--verbose] [--trace]
//
// A case is one corruption in one of 12 situations, which combine the corrupted node's role with its process state.
// --every 1 runs all cases, --every 12 runs each file corruption in one situation, and --every 120 runs a tenth of the
// file corruptions. --part chooses which: the parts 0 to N - 1 of --every N cover all cases. --only selects cases by
// name (an extended regular expression); without --every, all matching cases run. --list only lists the cases,
// --verbose also prints passing cases, and --trace prints each case's events and logs (including the setup phase,
// unless --only is given). The output ends with a table of outcomes. The exit code is 1 if a case failed. With
// --tiered, two topics are tiered, and the cases corrupt their files and objects. With --asleep, the partitions fall
// asleep before the situation begins. With --durable, the nodes have a journal, which the cases corrupt, and a killed
// node loses all that it has not flushed.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <regex.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <functional>
#include <map>
#include <ranges>
#include <string>
#include <vector>

#include "base/crc32c.h"
#include "base/log.h"
#include "sweep/cases.h"
#include "sweep/sweep_cluster.h"

namespace moldau::sim {
namespace {

constexpr const char* role_names[] = {"leader", "follower", "active controller", "last to stop"};
constexpr const char* state_names[] = {"stopped", "killed", "running"};
constexpr size_t situation_count = std::size(role_names) * std::size(state_names);
constexpr int case_limit_seconds = 30;  // CPU time

struct Settings {
  std::string only;
  size_t every = 0;
  size_t part = 0;
  Variant variant = Variant::plain;
  std::string mode;  // the option that chose the variant, or --asleep
  bool list_only = false;
  bool is_verbose = false;
  bool is_tracing = false;
};

[[noreturn]] void usage() {
  std::fputs(
      "usage: sweep [--tiered | --asleep | --durable] [--only REGEX] [--every 12] [--part 0] [--list] [--verbose] "
      "[--trace]\n",
      stderr);
  std::exit(2);
}

Settings parse(int argc, char** argv) {
  Settings settings;
  for (int i = 1; i < argc; ++i) {
    const std::string argument = argv[i];
    if (argument == "--list")
      settings.list_only = true;
    else if (argument == "--tiered" || argument == "--asleep" || argument == "--durable")
      settings.mode = argument;
    else if (argument == "--verbose")
      settings.is_verbose = true;
    else if (argument == "--trace")
      settings.is_tracing = true;
    else if (argument == "--only" && i + 1 < argc)
      settings.only = argv[++i];
    else if (argument == "--every" && i + 1 < argc)
      settings.every = std::strtoull(argv[++i], nullptr, 10);
    else if (argument == "--part" && i + 1 < argc)
      settings.part = std::strtoull(argv[++i], nullptr, 10);
    else
      usage();
  }
  if (settings.mode == "--tiered") settings.variant = Variant::tiered;
  if (settings.mode == "--durable") settings.variant = Variant::durable;
  if (settings.every == 0) settings.every = settings.only.empty() ? situation_count : 1;
  return settings;
}

// --- processes ---

// Runs `work` in a forked process. Returns its result, or "fails: ..." if it throws or crashes.
std::string run_in_subprocess(const std::function<std::string()>& work) {
  int pipe_fds[2];
  if (pipe(pipe_fds) != 0) std::exit(2);
  std::fflush(stdout);
  const pid_t child = fork();
  if (child < 0) std::exit(2);
  if (child == 0) {
    dup2(pipe_fds[1], STDERR_FILENO);  // a failed assertion's message is part of the result
    try {
      std::fputs(work().c_str(), stderr);
    } catch (const InvariantViolation& violation) {
      fmt::print(stderr, "fails: {}", violation.what);
    }
    std::fflush(stdout);
    _exit(0);
  }
  close(pipe_fds[1]);
  std::string output;
  char buffer[4096];
  for (ssize_t n = 0; (n = read(pipe_fds[0], buffer, sizeof buffer)) > 0;)
    output.append(buffer, static_cast<size_t>(n));
  close(pipe_fds[0]);
  int status = 0;
  waitpid(child, &status, 0);
  if (status == 0) return output;
  const char* cause = WIFSIGNALED(status) ? strsignal(WTERMSIG(status)) : "exit";
  return fmt::format("fails: the process terminated: {}: {}", cause, output.substr(0, output.find('\n')));
}

void trace(runtime::simulated::World& world) {
  world.set_trace_sink([](std::string line) { fmt::print("{}\n", line); });
  set_log_level(LogLevel::info);
  set_log_sink([&world](LogLevel, std::string_view line) {
    const runtime::simulated::Node* node = world.current_node();
    fmt::print("{:>12} log {}: {}\n", world.now_us(), node == nullptr ? "" : node->host, line);
    std::fflush(stdout);  // a failed assertion would discard buffered output
  });
}

// --- the table ---

// Counts outcomes, by kind of file and fault.
class Table {
 public:
  enum Outcome : uint8_t { in_sync, out_of_service, failed };

  static std::string line(const Case& test_case, Outcome outcome) {
    const std::string prefix = test_case.owner == "__cluster_metadata" ? "metadata log: "
                               : test_case.owner == "store"            ? "object: "
                                                                       : "partition: ";
    return fmt::format("{}{}{}\t{}\n", static_cast<int>(outcome), test_case.owner == "volume" ? "" : prefix,
                       test_case.kind, test_case.corruption.fault);
  }
  void add(std::string_view lines) {
    for (const auto part : std::views::split(lines, '\n')) {
      const std::string line(part.begin(), part.end());
      if (line.empty()) continue;
      const size_t tab = line.find('\t');
      const auto outcome = static_cast<size_t>(line.front() - '0');
      ++cells_[line.substr(1, tab - 1)][line.substr(tab + 1)].at(outcome);
      ++total.at(outcome);
    }
  }
  void print() {
    static constexpr const char* faults[] = {"flip",   "zero",       "shorten",     "empty",
                                             "delete", "older copy", "foreign copy"};
    fmt::print("\n| file | {} |\n|---|---|---|---|---|---|---|---|\n", fmt::join(faults, " | "));
    for (auto& [kind, row] : cells_) {
      if (kind == "nothing") continue;
      fmt::print("| {} |", kind);
      for (const char* fault : faults) fmt::print(" {} |", cell(row[fault]));
      fmt::print("\n");
    }
    fmt::print("\nsweep: {} passed, {} failed; {} in sync, {} out\n", total[in_sync] + total[out_of_service],
               total[failed], total[in_sync], total[out_of_service]);
  }

  using Counts = std::array<int, 3>;
  Counts total{};

 private:
  static std::string cell(const Counts& counts) {
    std::vector<std::string> parts;
    if (counts[in_sync] > 0) parts.push_back(fmt::format("{} in sync", counts[in_sync]));
    if (counts[out_of_service] > 0) parts.push_back(fmt::format("{} out", counts[out_of_service]));
    if (counts[failed] > 0) parts.push_back(fmt::format("**{} failed**", counts[failed]));
    return fmt::format("{}", fmt::join(parts, ", "));
  }

  std::map<std::string, std::map<std::string, Counts>> cells_;
};

// --- the sweep ---

std::string run_case(SweepCluster& cluster, const Case& test_case, const Settings& settings) {
  const itimerval limit{.it_value = {.tv_sec = case_limit_seconds}};
  setitimer(ITIMER_PROF, &limit, nullptr);
  if (settings.is_tracing) {
    fmt::print("corrupting node {} at {}\n", cluster.victim(), test_case.corruption.path);
    trace(cluster.world());
  }
  std::string problem;
  if (test_case.owner != "store")
    problem = cluster.corrupt_and_verify(test_case.corruption.path.empty() ? nullptr : &test_case.corruption);
  else if (test_case.kind.starts_with("local "))
    cluster.corrupt_upload_and_verify(test_case.corruption);
  else
    problem = cluster.corrupt_only_copy_and_verify(test_case.corruption);
  return problem.empty() ? "in sync" : "out: " + problem;
}

// Directory-level corruptions are few and depend heavily on the situation, so they are sampled more densely.
bool is_sampled(const Case& candidate, size_t shift, size_t every) {
  if (candidate.corruption.path.empty()) return true;
  if (candidate.kind == "directory" || candidate.kind == "volume") every = std::max<size_t>(every / situation_count, 1);
  return (crc32c(as_bytes(candidate.name())) + shift) % every == 0;
}

// Runs the selected cases in one situation. Returns one outcome line per case, in the format that Table::add() reads.
std::string run_situation(SweepCluster& cluster, size_t situation_index, const std::map<int, Files>& foreign,
                          const Settings& settings) {
  regex_t only;
  if (regcomp(&only, settings.only.c_str(), REG_EXTENDED | REG_NOSUB) != 0) usage();
  const size_t role = situation_index / std::size(state_names);
  const size_t state = situation_index % std::size(state_names);
  cluster.enter_situation({static_cast<Situation::Role>(role), static_cast<Situation::State>(state)});
  std::vector<Case> cases = settings.variant == Variant::tiered
                                ? list_tiered_cases(cluster.files(), cluster.older_files(), cluster.objects())
                                : list_cases(cluster.files(), cluster.older_files(), foreign.at(cluster.victim()));
  if (settings.variant == Variant::durable)
    std::erase_if(cases,
                  [](const Case& one) { return !one.kind.ends_with(".journal") && !one.kind.ends_with(".cleaned"); });
  cases.insert(cases.begin(), {"volume", "nothing", {.fault = "no damage"}});

  std::string lines;
  for (const Case& test_case : cases) {
    const std::string name = fmt::format("{}, {}: {}", role_names[role], state_names[state], test_case.name());
    if (!is_sampled(test_case, situation_index + settings.part, settings.every) ||
        regexec(&only, name.c_str(), 0, nullptr, 0) != 0)
      continue;
    if (settings.list_only) {
      fmt::print("{}\n", name);
      continue;
    }
    const std::string output = run_in_subprocess([&] { return run_case(cluster, test_case, settings); });
    const auto outcome = output == "in sync"           ? Table::in_sync
                         : output.starts_with("out: ") ? Table::out_of_service
                                                       : Table::failed;
    if (outcome == Table::failed || settings.is_verbose) fmt::print("{} => {}\n", name, output);
    lines += Table::line(test_case, outcome);
  }
  return lines;
}

// The foreign cluster has the same addresses but higher epochs.
std::map<int, Files> prepare_foreign_volumes() {
  SweepCluster& cluster = *new SweepCluster("foreign", 2);
  cluster.prepare(3);
  return cluster.stop_and_copy_volumes();
}

int sweep(const Settings& settings) {
  set_log_level(LogLevel::off);
  SweepCluster& cluster = *new SweepCluster("own", 1, settings.variant);
  if (settings.is_tracing && settings.only.empty()) trace(cluster.world());
  cluster.prepare(1);
  if (settings.mode == "--asleep") cluster.let_partitions_sleep();
  const std::map<int, Files> foreign =
      settings.variant != Variant::plain ? std::map<int, Files>{{1, {}}, {2, {}}, {3, {}}} : prepare_foreign_volumes();
  Table table;
  for (size_t situation_index = 0; situation_index < situation_count; ++situation_index) {
    const std::string lines =
        run_in_subprocess([&] { return run_situation(cluster, situation_index, foreign, settings); });
    if (lines.starts_with("fails: ")) throw InvariantViolation{lines};
    table.add(lines);
  }
  if (settings.list_only) return 0;
  table.print();
  if (table.total[Table::failed] > 0)
    fmt::print("reproduce a case with: ./dev sim --sweep {} --only 'NAME$' --trace\n", settings.mode);
  return table.total[Table::failed] == 0 && table.total != Table::Counts{} ? 0 : 1;
}

}  // namespace
}  // namespace moldau::sim

int main(int argc, char** argv) {
  try {
    return moldau::sim::sweep(moldau::sim::parse(argc, argv));
  } catch (const moldau::sim::InvariantViolation& violation) {
    fmt::print("setup failed before any corruption: {}\n", violation.what);
    return 1;
  }
}
