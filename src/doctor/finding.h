// What the doctor tells: a pitfall that a cluster or its clients are in, with the evidence and the next step.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace moldau::doctor {

enum class Severity : uint8_t {
  critical,  // records are lost, or will be soon, or clients are refused
  warning,   // clients suffer, or a likely event will cost records
  notice,    // may be intended; a cluster with notices alone is healthy
};
[[nodiscard]] std::string_view name_of(Severity severity);

// What a finding is about; what does not apply is empty, or -1.
struct Subject {
  std::string topic;
  int32_t partition = -1;
  std::string group;
};

struct Finding {
  Severity severity = Severity::warning;
  std::string_view pitfall;  // a constant, such as "hot partition"
  Subject subject;
  std::string summary;                // one sentence
  std::vector<std::string> evidence;  // what was seen, with figures and names
  std::vector<std::string> cure;      // commands, settings, or what else to do
};

}  // namespace moldau::doctor
