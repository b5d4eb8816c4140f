// The fuzzer's scenarios: short sequences of valid requests that exercise each part of a node.
//
// Scenarios specify only the relevant values. The field lists come from schema/, so a new field is fuzzed without any
// change here. A new API does need a scenario: the fuzzer refuses to run until every API has one.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "protocol/api_table.h"

namespace moldau::sim::fuzz {

// Field values, keyed by field name or `parent.field`. A value is `null`; a number, UUID or string; `hex:` followed by
// bytes; or `$name`, the last value of that field in the scenario's requests and responses. `field#` sets an array's
// size. With `a|b`, array elements cycle through the alternatives.
using Values = std::map<std::string, std::string, std::less<>>;

enum class Listener : uint8_t { broker, controller, sasl };  // on consecutive ports starting at 9092

struct Step {
  const protocol::ApiInfo* api = nullptr;
  Values values;
  bool is_attacked = true;  // false if the step is attacked in another scenario
};

struct Scenario {
  std::string name;
  std::vector<std::string> topics;  // candidates for $topic
  std::vector<Step> steps;
};

// Creates the resources that the other scenarios need. Runs once, without an attack.
[[nodiscard]] const Scenario& setup_scenario();
[[nodiscard]] const std::vector<Scenario>& scenarios();
// Values for fields that a step does not set. All other fields keep their schema default, and arrays have one element.
[[nodiscard]] const Values& default_values();

}  // namespace moldau::sim::fuzz
