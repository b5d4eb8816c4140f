// Runs one simulation per seed, each in its own process, and reports the seeds that failed.
//
//   simulate [--cluster | --balancer] [--tiered] [--seeds N | A..B] [--jobs 2] [--again 10] [--until-failure]
//            [--limit-seconds 120] [--all-checks] [--hashes] [--trace]
//
// Each run has a single node or, with --cluster, three brokers and a controller. With --balancer, it has five brokers,
// which the controller balances. --tiered adds tiered storage. --seeds 200 runs seeds 0 to 199. To check determinism,
// every seed divisible by --again runs twice and must produce the same trace. --until-failure starts no more seeds
// after a failure. --hashes prints each seed's trace hash, to compare builds. --trace requires a single seed and prints
// every event. The exit code is 1 if a seed failed or, with --all-checks, if a check had nothing to examine in any
// seed.
#include <fmt/format.h>
#include <poll.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <string>
#include <vector>

#include "run_seed.h"

namespace moldau::sim {
namespace {

struct Settings {
  bool cluster = false;
  bool balancer = false;
  bool tiered = false;
  uint64_t first_seed = 0;
  uint64_t last_seed = 199;
  int jobs = 2;
  uint64_t rerun_every = 10;
  int limit_seconds = 120;  // CPU time per seed, so that a busy machine causes no false failures
  bool until_failure = false;
  bool all_checks = false;
  bool hashes = false;
  bool trace = false;
};

[[noreturn]] void usage() {
  std::fputs(
      "usage: simulate [--cluster | --balancer] [--tiered] [--seeds N | A..B] [--jobs 2] [--again 10] "
      "[--until-failure] "
      "[--limit-seconds 120] "
      "[--all-checks] [--hashes] [--trace]\n",
      stderr);
  std::exit(2);
}

Settings parse(int argc, char** argv) {
  Settings settings;
  for (int i = 1; i < argc; ++i) {
    const std::string argument = argv[i];
    const std::map<std::string, bool*> flags{
        {"--cluster", &settings.cluster},      {"--balancer", &settings.balancer},
        {"--tiered", &settings.tiered},        {"--trace", &settings.trace},
        {"--hashes", &settings.hashes},        {"--until-failure", &settings.until_failure},
        {"--all-checks", &settings.all_checks}};
    if (const auto flag = flags.find(argument); flag != flags.end()) {
      *flag->second = true;
      continue;
    }
    if (i + 1 == argc) usage();
    const std::string value = argv[++i];
    if (argument == "--seeds") {
      const size_t dots = value.find("..");
      settings.first_seed = dots == std::string::npos ? 0 : std::strtoull(value.c_str(), nullptr, 10);
      settings.last_seed = dots == std::string::npos ? std::strtoull(value.c_str(), nullptr, 10) - 1
                                                     : std::strtoull(value.c_str() + dots + 2, nullptr, 10);
    } else if (argument == "--jobs") {
      settings.jobs = std::max(1, std::atoi(value.c_str()));
    } else if (argument == "--again") {
      settings.rerun_every = std::strtoull(value.c_str(), nullptr, 10);
    } else if (argument == "--limit-seconds") {
      settings.limit_seconds = std::atoi(value.c_str());
    } else {
      usage();
    }
  }
  if (settings.trace && settings.first_seed != settings.last_seed) usage();
  return settings;
}

// Runs a seed and writes the result to `out`: a summary line "hash H ...", then "fault TEXT" for each failure and
// "check COUNT NAME" for each check.
void run_in_child(SeedOptions options, int out) {
  const SeedResult result = run_seed(options);
  std::string text =
      fmt::format("hash {:016x} events {} simulated_ms {} acknowledged {} read {} commits {} boots {} moves {}\n",
                  result.trace_hash, result.events, result.simulated_us / 1000, result.acknowledged, result.read,
                  result.commits, result.boots, result.moves);
  for (const std::string& failure : result.failures) text += "fault " + failure + "\n";
  for (const auto& [name, count] : result.checks) text += fmt::format("check {} {}\n", count, name);
  for (size_t bytes_written = 0; bytes_written < text.size();) {
    const ssize_t n = write(out, text.data() + bytes_written, text.size() - bytes_written);
    if (n <= 0) break;
    bytes_written += static_cast<size_t>(n);
  }
}

struct Child {
  uint64_t seed;
  pid_t process;
  int pipe;
  std::string output;
};

Child start(uint64_t seed, const Settings& settings) {
  int pipe_fds[2];
  if (pipe(pipe_fds) != 0) std::exit(2);
  std::fflush(stdout);
  const pid_t process = fork();
  if (process == 0) {
    close(pipe_fds[0]);
    dup2(pipe_fds[1], STDERR_FILENO);  // a failed assertion's message is part of the result
    const itimerval limit{.it_value = {.tv_sec = settings.limit_seconds}};
    setitimer(ITIMER_PROF, &limit, nullptr);
    run_in_child({.seed = seed, .cluster = settings.cluster, .balancer = settings.balancer, .tiered = settings.tiered},
                 pipe_fds[1]);
    _exit(0);
  }
  close(pipe_fds[1]);
  return {seed, process, pipe_fds[0], {}};
}

struct ChildExit {
  std::string summary_line;
  std::vector<std::string> failures;
};

ChildExit finish(Child& child, int limit_seconds, std::map<std::string, size_t>& checks) {
  int status = 0;
  waitpid(child.process, &status, 0);
  close(child.pipe);
  ChildExit outcome;
  std::string other_output;
  if (!child.output.empty() && child.output.back() != '\n') child.output += '\n';
  for (size_t position = 0; position < child.output.size();) {
    const size_t end = child.output.find('\n', position);
    const std::string line = child.output.substr(position, end - position);
    if (line.starts_with("fault "))
      outcome.failures.push_back(line.substr(6));
    else if (line.starts_with("hash "))
      outcome.summary_line = line;
    else if (line.starts_with("check "))
      checks[line.substr(line.find(' ', 6) + 1)] += std::stoull(line.substr(6));
    else if (other_output.size() < 600)
      other_output += "\n    " + line;
    position = end + 1;
  }
  if (WIFSIGNALED(status))
    outcome.failures.push_back(WTERMSIG(status) == SIGPROF
                                   ? fmt::format("not finished after {} s of CPU time", limit_seconds)
                                   : fmt::format("terminated by signal {} ({}){}", WTERMSIG(status),
                                                 strsignal(WTERMSIG(status)), other_output));
  return outcome;
}

int run_all(const Settings& settings) {
  const auto started = std::chrono::steady_clock::now();
  std::vector<Child> running;
  std::map<uint64_t, std::string> summary_lines;
  std::map<std::string, size_t> checks;
  uint64_t next = settings.first_seed;
  std::vector<uint64_t> reruns;
  int passed = 0;
  int failed = 0;
  uint64_t acknowledged = 0;
  uint64_t events = 0;
  uint64_t moves = 0;
  while (true) {
    while (static_cast<int>(running.size()) < settings.jobs) {
      if (!reruns.empty()) {
        running.push_back(start(reruns.back(), settings));
        reruns.pop_back();
      } else if (next <= settings.last_seed && (!settings.until_failure || failed == 0)) {
        running.push_back(start(next++, settings));
      } else {
        break;
      }
    }
    if (running.empty()) break;
    std::vector<pollfd> poll_fds;
    for (const Child& child : running) poll_fds.push_back({child.pipe, POLLIN, 0});
    poll(poll_fds.data(), poll_fds.size(), -1);
    for (size_t i = running.size(); i-- > 0;) {
      if (poll_fds[i].revents == 0) continue;
      char buffer[4096];
      const ssize_t n = read(running[i].pipe, buffer, sizeof buffer);
      if (n > 0) {
        running[i].output.append(buffer, static_cast<size_t>(n));
        continue;
      }
      Child child = std::move(running[i]);
      running.erase(running.begin() + static_cast<ptrdiff_t>(i));
      ChildExit outcome = finish(child, settings.limit_seconds, checks);
      if (const auto first = summary_lines.find(child.seed); first != summary_lines.end()) {
        if (outcome.failures.empty() && first->second == outcome.summary_line) continue;
        if (first->second != outcome.summary_line)
          outcome.failures.push_back("the same seed produced a different trace: " + first->second + ", then " +
                                     outcome.summary_line);
      } else {
        summary_lines[child.seed] = outcome.summary_line;
        unsigned long long boots = 0, acks = 0, reads = 0, commits = 0, moves_started = 0, ms = 0, count = 0, hash = 0;
        if (std::sscanf(outcome.summary_line.c_str(),
                        "hash %llx events %llu simulated_ms %llu acknowledged %llu read %llu commits %llu boots %llu "
                        "moves %llu",
                        &hash, &count, &ms, &acks, &reads, &commits, &boots, &moves_started) == 8) {
          acknowledged += acks;
          events += count;
          moves += moves_started;
        }
        if (settings.hashes) fmt::print("{} {:016x}\n", child.seed, hash);
        if (settings.rerun_every > 0 && child.seed % settings.rerun_every == 0 && outcome.failures.empty())
          reruns.push_back(child.seed);
      }
      if (outcome.failures.empty()) {
        ++passed;
        continue;
      }
      ++failed;
      fmt::print("seed {}: {}\n", child.seed, outcome.summary_line);
      for (const std::string& failure : outcome.failures) fmt::print("  {}\n", failure);
      fmt::print("  reproduce with: ./dev sim {0}{1}--seeds {2}..{2} --trace\n",
                 settings.balancer  ? "--balancer "
                 : settings.cluster ? "--cluster "
                                    : "",
                 settings.tiered ? "--tiered " : "", child.seed);
      std::fflush(stdout);
    }
  }
  for (const auto& [name, count] : checks) {
    if (count > 0 || !settings.all_checks) continue;
    fmt::print("this check never fired: {}\n", name);
    ++failed;
  }
  const auto seconds =
      std::chrono::duration_cast<std::chrono::seconds>(std::chrono::steady_clock::now() - started).count();
  fmt::print("{} records acknowledged, {} moves started, {} events, {} s\n", acknowledged, moves, events, seconds);
  fmt::print("simulation: {} passed, {} failed\n", passed, failed);
  return failed == 0 ? 0 : 1;
}

int simulate(int argc, char** argv) {
  const Settings settings = parse(argc, argv);
  if (!settings.trace) return run_all(settings);
  const SeedResult result = run_seed({.seed = settings.first_seed,
                                      .cluster = settings.cluster,
                                      .balancer = settings.balancer,
                                      .tiered = settings.tiered,
                                      .trace = true});
  for (const std::string& failure : result.failures) fmt::print("{}\n", failure);
  fmt::print("hash {:016x}, {} events, {} acknowledged, {} read, {} boots, {} faults\n", result.trace_hash,
             result.events, result.acknowledged, result.read, result.boots, result.failures.size());
  return result.failures.empty() ? 0 : 1;
}

}  // namespace
}  // namespace moldau::sim

int main(int argc, char** argv) { return moldau::sim::simulate(argc, argv); }
