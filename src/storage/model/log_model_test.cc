// Model-based test that runs a log and a reference model in lockstep through random operations and crashes. The seed
// determines the scenario.
//
// Set MOLDAU_LOG_MODEL=SEED or FIRST..LAST to override the default seeds, as tests/CMakeLists.txt does.
#include <gtest/gtest.h>

#include <charconv>
#include <cstdlib>

#include "base/log.h"
#include "base/rounds_for_test.h"
#include "storage/model/log_scenario_for_test.h"

namespace moldau::storage::test {
namespace {

struct Seeds {
  uint64_t first = 1;
  uint64_t last = rounds_for_test(60);
};

Seeds seeds_to_run() {
  const char* const env_value = std::getenv("MOLDAU_LOG_MODEL");
  if (env_value == nullptr) return {};
  const std::string_view text(env_value);
  Seeds seeds;
  const auto first = std::from_chars(text.begin(), text.end(), seeds.first);
  seeds.last = seeds.first;
  if (text.substr(first.ptr - text.begin()).starts_with("..")) std::from_chars(first.ptr + 2, text.end(), seeds.last);
  return seeds;
}

TEST(LogModel, log_matches_reference_model) {
  const LogLevel level = log_level();
  set_log_level(LogLevel::off);
  const auto [first, last] = seeds_to_run();
  int steps = 0;
  for (uint64_t seed = first; seed <= last && !testing::Test::HasFailure(); ++seed) {
    LogScenario scenario(seed);
    scenario.run(400);
    steps += scenario.steps();
  }
  RecordProperty("steps", steps);
  fmt::print("{} steps in {} scenarios\n", steps, last - first + 1);
  set_log_level(level);
}

}  // namespace
}  // namespace moldau::storage::test
