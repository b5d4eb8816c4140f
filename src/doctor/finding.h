// A finding is a problem that the doctor detected in a cluster or its clients, with evidence and remedies.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace moldau::doctor {

enum class Severity : uint8_t {
  critical,  // a broker is down, data loss has occurred or is imminent, or clients are rejected
  warning,   // clients are degraded, or a likely failure would lose data
  notice,    // may be intentional; a cluster with only notices is healthy
};
[[nodiscard]] std::string_view name_of(Severity severity);

// The resource that a finding concerns. Fields that do not apply are empty or -1.
struct Subject {
  std::string topic;
  int32_t partition = -1;
  std::string group;
};

// A record that a finding shows as bytes, and that the tools may decode.
struct QuotedRecord {
  std::string topic;
  int32_t partition = -1;
  int64_t offset = -1;
  size_t evidence_index = 0;  // of the line that shows it
};

struct Finding {
  Severity severity = Severity::warning;
  std::string_view pitfall;  // the category of the problem, such as "hot partition"
  Subject subject;
  std::string summary;                // one sentence
  std::vector<std::string> evidence;  // observations, with numbers and names
  std::vector<std::string> remedies;  // commands, settings or other actions
  std::optional<QuotedRecord> record;
};

}  // namespace moldau::doctor
