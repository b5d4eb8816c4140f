// The definition of a config key: its type, default, valid values, dynamic update mode, and level of support in Moldau.
// The tables are generated from schema/configs and have static lifetime. This header is plain data; see config_value.h
// for parsing and config_tables.h for lookup.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string_view>

namespace moldau::metadata {

// The values match DescribeConfigsResponse.ConfigType (KIP-569).
enum class ConfigType : int8_t {
  boolean_ = 1,
  string_ = 2,
  int_ = 3,
  short_ = 4,
  long_ = 5,
  double_ = 6,
  list_ = 7,
  class_ = 8,
  password_ = 9,
};

enum class Importance : uint8_t { high, medium, low };

// The widest scope in which a config can be updated dynamically (KIP-226).
enum class UpdateMode : uint8_t { read_only, per_broker, cluster_wide };

// Moldau's support for a key: `effective` keys are honored, and `none` keys are accepted but have no effect. Startup
// fails if a `rejected` key has a non-default value.
enum class Support : uint8_t { effective, none, rejected };

// The time unit of a broker config that supplies the default for a topic config in milliseconds; `same` if no
// conversion is needed.
enum class TimeUnit : uint8_t { same, minutes, hours };

struct BrokerSynonym {
  std::string_view name;
  TimeUnit unit;
};

// The valid values of a config key, like Kafka's ConfigDef.Validator.
struct Validator {
  enum class Kind : uint8_t {
    any,
    range,               // minimum <= value <= maximum, or value == sentinel
    one_of,              // one of `choices`
    one_of_ignore_case,  // one of `choices`, ignoring case
    list_of,             // non-empty entries, limited to `choices` if set; duplicates are dropped
    non_empty_string,    // null is allowed
    non_null,
    quorum_voters,       // ID@HOST:PORT,...
    bootstrap_servers,   // HOST:PORT,...
    throttled_replicas,  // PARTITION:BROKER,... or *
    offset_reset,        // latest, earliest, by_duration:ISO-8601
  };
  Kind kind = Kind::any;
  double minimum = -std::numeric_limits<double>::infinity();
  double maximum = std::numeric_limits<double>::infinity();
  std::optional<int64_t> sentinel = std::nullopt;
  std::span<const std::string_view> choices = {};
  bool empty_list = true;
  bool null = false;
};

struct ConfigKey {
  std::string_view name;
  ConfigType type;
  std::optional<std::string_view> default_value;  // as Kafka prints it; unset if the key has no default
  bool required;
  Validator allowed;
  Importance importance;
  UpdateMode update_mode;
  Support support;
  bool internal;                               // hidden from DescribeConfigs unless set
  std::span<const std::string_view> synonyms;  // for broker keys: the same setting in other units
  std::span<const BrokerSynonym> broker_keys;  // for topic and group keys: sources of the default, by precedence
  std::string_view description;                // one or two sentences of documentation
};

[[nodiscard]] constexpr bool is_sensitive(const ConfigKey& key) { return key.type == ConfigType::password_; }

// A key that Kafka 4.4 does not define: either removed, or specific to an authorizer. `name` may end in '*'.
struct RemovedKey {
  std::string_view name;
  bool is_authorizer_key;
  std::string_view advice;
};

}  // namespace moldau::metadata
