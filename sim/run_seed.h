// Runs the simulation for one seed (a node or a cluster, plus clients and faults) and checks the result.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace moldau::sim {

struct SeedOptions {
  uint64_t seed = 0;
  bool cluster = false;   // three brokers and a controller instead of a single node
  bool balancer = false;  // five brokers, which the controller balances
  bool tiered = false;    // with tiered storage
  bool trace = false;     // print all events and log lines to standard error
};

struct SeedResult {
  std::vector<std::string> failures;     // empty if the seed passed
  std::map<std::string, size_t> checks;  // how often each check for this kind of run had something to examine
  uint64_t trace_hash = 0;
  uint64_t events = 0;
  int64_t simulated_us = 0;
  size_t acknowledged = 0;
  size_t read = 0;
  int boots = 0;
  size_t commits = 0;
  size_t moves = 0;  // log directory moves and reassignments started
};

[[nodiscard]] SeedResult run_seed(const SeedOptions& options);

}  // namespace moldau::sim
