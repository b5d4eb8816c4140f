// The fuzzer's stories: short sequences of valid requests that lead into each part of a node.
//
// Only the values that matter are written down. schema/ supplies the fields, so a new field is attacked without a
// change here, and the fuzzer refuses to run until a new API has a story.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "protocol/api_table.h"

namespace moldau::sim::fuzz {

// By the name of a field, or `parent.field`. The text `null`; a number, uuid or string; `hex:` and bytes; or `$name`:
// what the story's requests and responses last had in a field of that name. `field#` has the size of an array, whose
// elements take turns among alternatives `a|b`.
using Values = std::map<std::string, std::string, std::less<>>;

enum class Listener : uint8_t { broker, controller, sasl };  // on the ports from 9092 on

struct Step {
  const protocol::ApiInfo* api = nullptr;
  Values values;
  bool is_attacked = true;  // false if the step is attacked in another story
};

struct Story {
  std::string name;
  std::vector<std::string> topics;  // of which one is $topic
  std::vector<Step> steps;
};

// Creates what the other stories need. Is played once, without an attack.
[[nodiscard]] const Story& preparation();
[[nodiscard]] const std::vector<Story>& stories();
// For fields that a step does not name. Others keep the default of the schema, and arrays have one element.
[[nodiscard]] const Values& default_values();

}  // namespace moldau::sim::fuzz
