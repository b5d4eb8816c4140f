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
#include "fuzz/requests.h"
#include "fuzz/watched_node.h"

namespace moldau::sim::fuzz {
namespace {

struct Round {
  std::string name;  // such as records/plain/3.Fetch/topics.partitions:same
  const Story* story = nullptr;
  std::string topic;
  const Step* step = nullptr;
  Attack attack;
};

struct Options {
  std::string only;
  uint32_t every = 1;
  uint32_t part = 0;
  uint64_t seed = 0;
  bool lists = false;
  bool is_verbose = false;
};

std::vector<Round> all_rounds() {
  std::vector<Round> rounds;
  std::set<const protocol::ApiInfo*> attacked;
  for (const Story& story : stories())
    for (const Step& step : story.steps) {
      if (!step.is_attacked) continue;
      attacked.insert(step.api);
      for (const Attack& attack : attacks_on(*step.api)) {
        // The decoder rejects such requests before any handler sees them, so a few APIs are representative.
        if (attack.kind == "beyond" && step.api->name != "Fetch" && step.api->name != "ShareFetch") continue;
        if (attack.kind == "flood" && attack.path.size() > 2) continue;  // the outer array uses as much memory
        const bool depends_on_topic = attack.path.back()->type->kind == protocol::ValueKind::records;
        for (const std::string& topic : std::span(story.topics).first(depends_on_topic ? story.topics.size() : 1))
          rounds.push_back({fmt::format("{}/{}/{}.{}/{}", story.name, topic, &step - story.steps.data() + 1,
                                        step.api->name, attack.name()),
                            &story, topic, &step, attack});
      }
    }
  for (const protocol::ApiInfo& api : protocol::api_table())
    if (!attacked.contains(&api) && !(api.broker_versions.is_empty() && api.controller_versions.is_empty())) {
      fmt::print(stderr, "{} is not covered by any scenario: add it to sim/fuzz/stories.cc\n", api.name);
      std::exit(2);
    }
  return rounds;
}

// `round` is null if nothing is attacked.
void play(const Story& story, const Round* round, RequestMaker& maker, WatchedNode& node, const Options& options) {
  for (const Step& step : story.steps) {
    const Attack* const attack = round != nullptr && round->step == &step ? &round->attack : nullptr;
    RequestMaker::Request request = maker.make(step, attack, node.wall_clock_ms());
    std::string outcome = "no response";
    if (attack != nullptr && attack->kind == "flood") {
      node.flood(request.frame, request.listener, 24);
    } else if (const auto response = node.exchange(request.frame, request.listener)) {
      const auto errors = maker.learn(step, request.version, *response);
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
bool passes(const Round& round, RequestMaker prepared, WatchedNode& node, const Options& options) {
  if (const pid_t child = fork(); child != 0) {
    int status = 0;
    return waitpid(child, &status, 0) == child && status == 0;
  }
  const rlimit cpu_seconds{300, 300};  // a turn is measured only when it ends
  setrlimit(RLIMIT_CPU, &cpu_seconds);
  RequestMaker maker(prepared.known,
                     runtime::MemoryPlan::of(node.memory_limit_bytes, node.shards).max_request_weight_bytes,
                     options.seed << 32 | crc32c(as_bytes(round.name)));
  maker.known["topic"] = round.topic;
  if (const metadata::Topic* topic = node.node().broker().replicas.first_shard().image->find_topic(round.topic))
    maker.known["topicId"] = topic->id.to_string();
  play(*round.story, &round, maker, node, options);
  node.run_for(12'000);  // for timeouts, delivery and compaction
  node.restart();
  node.run_for(500);  // lets the coordinators load
  play(*round.story, nullptr, maker, node, options);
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
  if (options.lists) {
    for (const Round& round : rounds) fmt::print("{}\n", round.name);
    return 0;
  }
  set_log_sink([&options](LogLevel, std::string_view line) {
    if (options.is_verbose) fmt::print("    {}\n", line.substr(0, 300));
  });
  static WatchedNode& node = *new WatchedNode;  // never destroyed, because it is still running
  RequestMaker maker({{"topic", "plain"},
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
  const std::span<const Step> steps = preparation().steps;
  play({.steps = {steps.begin(), steps.begin() + 1}}, nullptr, maker, node, options);
  maker.known["topicId"] = node.node().broker().replicas.first_shard().image->find_topic("plain")->id.to_string();
  play({.steps = {steps.begin() + 1, steps.end()}}, nullptr, maker, node, options);
  size_t failed = 0;
  for (const Round& round : rounds) {
    if (options.is_verbose) fmt::print("{}\n", round.name);
    if (passes(round, maker, node, options)) continue;
    fmt::print("FAILED: fuzz_node --seed {} --verbose --only '^{}$'\n", options.seed, round.name);
    ++failed;
  }
  fmt::print("{} of {} rounds failed\n", failed, rounds.size());
  return failed == 0 && !rounds.empty() ? 0 : 1;
}

}  // namespace
}  // namespace moldau::sim::fuzz

int main(int count, char** words) {
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  moldau::sim::fuzz::Options options;
  for (int i = 1; i < count; ++i) {
    const std::string_view word = words[i];
    const auto number = [&] { return static_cast<uint32_t>(std::strtoul(words[++i], nullptr, 10)); };
    const bool has_value = i + 1 < count;
    if (word == "--only" && has_value) {
      options.only = words[++i];
    } else if (word == "--every" && has_value) {
      options.every = std::max(number(), 1U);
    } else if (word == "--part" && has_value) {
      options.part = number();
    } else if (word == "--seed" && has_value) {
      options.seed = number();
    } else if (word == "--list") {
      options.lists = true;
    } else if (word == "--verbose") {
      options.is_verbose = true;
    } else {
      fmt::print(stderr, "usage: fuzz_node [--only REGEX] [--every N] [--part K] [--seed S] [--list] [--verbose]\n");
      return 2;
    }
  }
  _exit(moldau::sim::fuzz::run(options));
}
