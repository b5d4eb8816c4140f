// Sends valid but extreme requests for every API to a complete node. See docs/internals/memory.md.
//
//   fuzz_node [--only REGEX] [--every N] [--part K] [--seed S] [--list] [--verbose]
//
// A round runs one scenario in which one field of one request is extreme. Then time advances, the node restarts, and
// the scenario runs again. --only selects rounds by name. --every N splits the rounds into N parts, and --part selects
// one. The seed chooses versions, codecs and unusual values. --verbose shows responses and the node's log. The exit
// code is 1 if a round failed.
#include <fmt/format.h>
#include <regex.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <set>

#include "base/crc32c.h"
#include "base/log.h"
#include "broker/broker.h"
#include "fuzz/monitored_node.h"
#include "fuzz/requests.h"

namespace moldau::sim::fuzz {
namespace {

struct Round {
  std::string name;  // such as records/plain/3.Fetch/topics.partitions:same
  const Scenario* scenario = nullptr;
  std::string topic;
  const Step* step = nullptr;
  Attack attack;
};

struct Options {
  std::string only;
  uint32_t every = 1;
  uint32_t part = 0;
  uint64_t seed = 0;
  bool list_only = false;
  bool is_verbose = false;
};

std::vector<Round> all_rounds() {
  std::vector<Round> rounds;
  std::set<const protocol::ApiInfo*> attacked;
  for (const Scenario& scenario : scenarios())
    for (const Step& step : scenario.steps) {
      if (!step.is_attacked) continue;
      attacked.insert(step.api);
      for (const Attack& attack : attacks_on(*step.api)) {
        // The decoder rejects oversized arrays before any handler sees them, so testing a few APIs is enough.
        if (attack.kind == "beyond" && step.api->name != "Fetch" && step.api->name != "ShareFetch") continue;
        if (attack.kind == "flood" && attack.path.size() > 2) continue;  // flooding the outer array covers this
        const bool depends_on_topic = attack.path.back()->type->kind == protocol::ValueKind::records;
        for (const std::string& topic : std::span(scenario.topics).first(depends_on_topic ? scenario.topics.size() : 1))
          rounds.push_back({fmt::format("{}/{}/{}.{}/{}", scenario.name, topic, &step - scenario.steps.data() + 1,
                                        step.api->name, attack.name()),
                            &scenario, topic, &step, attack});
      }
    }
  for (const protocol::ApiInfo& api : protocol::api_table())
    if (!attacked.contains(&api) && !(api.broker_versions.is_empty() && api.controller_versions.is_empty())) {
      fmt::print(stderr, "{} is not covered by any scenario: add it to sim/fuzz/scenarios.cc\n", api.name);
      std::exit(2);
    }
  return rounds;
}

// `round` is null if nothing is attacked.
void run_scenario(const Scenario& scenario, const Round* round, RequestBuilder& builder, MonitoredNode& node,
                  const Options& options) {
  for (const Step& step : scenario.steps) {
    const Attack* const attack = round != nullptr && round->step == &step ? &round->attack : nullptr;
    RequestBuilder::Request request = builder.build(step, attack, node.wall_clock_ms());
    std::string outcome = "no response";
    if (attack != nullptr && attack->kind == "flood") {
      node.flood(request.frame, request.listener, 24);
    } else if (const auto response = node.exchange(request.frame, request.listener)) {
      const auto errors = builder.capture(step, request.version, *response);
      MOLDAU_ASSERT_MSG(errors.has_value(), "a response cannot be decoded");
      outcome = fmt::format("{} bytes {}", response->size(), *errors);
    }
    if (options.is_verbose)
      fmt::print("  {} v{}, {} bytes: {}; {}\n", step.api->name, request.version, request.frame.size(), outcome,
                 node.take_peaks());
    node.run_for(100);
  }
}

// Runs the round in a forked process, so that each round starts from the same node state.
bool run_round(const Round& round, RequestBuilder prepared, MonitoredNode& node, const Options& options) {
  if (const pid_t child = fork(); child != 0) {
    int status = 0;
    return waitpid(child, &status, 0) == child && status == 0;
  }
  const rlimit cpu_seconds{300, 300};  // catches infinite loops: iterations are measured only when they end
  setrlimit(RLIMIT_CPU, &cpu_seconds);
  RequestBuilder builder(prepared.variables,
                         runtime::MemoryPlan::of(node.memory_limit_bytes, node.shards).max_request_weight_bytes,
                         options.seed << 32 | crc32c(as_bytes(round.name)));
  builder.variables["topic"] = round.topic;
  if (const metadata::Topic* topic = node.node().broker().replicas.first_shard().image->find_topic(round.topic))
    builder.variables["topicId"] = topic->id.to_string();
  run_scenario(*round.scenario, &round, builder, node, options);
  node.run_for(12'000);  // lets timeouts, scheduled delivery and compaction run
  node.restart();
  node.run_for(500);  // lets the coordinators load
  run_scenario(*round.scenario, nullptr, builder, node, options);
  _exit(0);
}

int run(const Options& options) {
  regex_t only;
  if (regcomp(&only, options.only.c_str(), REG_EXTENDED | REG_NOSUB) != 0) return 2;
  std::vector<Round> rounds = all_rounds();
  std::erase_if(rounds, [&](const Round& round) {
    return regexec(&only, round.name.c_str(), 0, nullptr, 0) != 0 ||
           crc32c(as_bytes(round.name)) % options.every != options.part;
  });
  regfree(&only);
  if (options.list_only) {
    for (const Round& round : rounds) fmt::print("{}\n", round.name);
    return 0;
  }
  set_log_sink([&options](LogLevel, std::string_view line) {
    if (options.is_verbose) fmt::print("    {}\n", line.substr(0, 300));
  });
  static MonitoredNode& node = *new MonitoredNode;  // never destroyed, because it is still running
  RequestBuilder builder(
      {{"topic", "plain"},
       {"groupId", "group"},
       {"member", "member"},
       {"instanceId", "instance"},
       {"transactionalId", "id"},
       {"protocolType", "consumer"},
       {"protocolName", "range"},
       {"resourceName", "name"},
       {"newTopic", "new"},
       {"subtopologyId", "0"},
       {"brokerId", "2"},
       {"features",
        "metadata.version|kraft.version|group.version|transaction.version|share.version|streams.version|"
        "eligible.leader.replicas.version"},
       {"producerId", "0"},
       {"producerEpoch", "0"},
       {"longText", std::string(4000, 't')}},
      0, 0);
  const std::span<const Step> steps = setup_scenario().steps;
  run_scenario({.steps = {steps.begin(), steps.begin() + 1}}, nullptr, builder, node, options);
  builder.variables["topicId"] = node.node().broker().replicas.first_shard().image->find_topic("plain")->id.to_string();
  run_scenario({.steps = {steps.begin() + 1, steps.end()}}, nullptr, builder, node, options);
  size_t failed = 0;
  for (const Round& round : rounds) {
    if (options.is_verbose) fmt::print("{}\n", round.name);
    if (run_round(round, builder, node, options)) continue;
    fmt::print("FAILED: fuzz_node --seed {} --verbose --only '^{}$'\n", options.seed, round.name);
    ++failed;
  }
  fmt::print("{} of {} rounds failed\n", failed, rounds.size());
  return failed == 0 && !rounds.empty() ? 0 : 1;
}

}  // namespace
}  // namespace moldau::sim::fuzz

int main(int argc, char** argv) {
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  moldau::sim::fuzz::Options options;
  for (int i = 1; i < argc; ++i) {
    const std::string_view argument = argv[i];
    const auto number = [&] { return static_cast<uint32_t>(std::strtoul(argv[++i], nullptr, 10)); };
    const bool has_value = i + 1 < argc;
    if (argument == "--only" && has_value) {
      options.only = argv[++i];
    } else if (argument == "--every" && has_value) {
      options.every = std::max(number(), 1U);
    } else if (argument == "--part" && has_value) {
      options.part = number();
    } else if (argument == "--seed" && has_value) {
      options.seed = number();
    } else if (argument == "--list") {
      options.list_only = true;
    } else if (argument == "--verbose") {
      options.is_verbose = true;
    } else {
      fmt::print(stderr, "usage: fuzz_node [--only REGEX] [--every N] [--part K] [--seed S] [--list] [--verbose]\n");
      return 2;
    }
  }
  _exit(moldau::sim::fuzz::run(options));
}
