#include "metadata/config/node_config_rules.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "metadata/config/host_port.h"
#include "metadata/config/split_map.h"
#include "metadata/config/topic_defaults.h"

namespace moldau::metadata {
namespace {

struct OrderConstraint {
  std::string_view lower;
  std::string_view upper;
  bool is_strict = false;  // require lower < upper
};

constexpr OrderConstraint order_constraints[] = {
    {"replica.fetch.wait.max.ms", "replica.socket.timeout.ms"},
    {"replica.fetch.wait.max.ms", "replica.lag.time.max.ms"},
    {"group.consumer.min.heartbeat.interval.ms", "group.consumer.max.heartbeat.interval.ms"},
    {"group.consumer.min.heartbeat.interval.ms", "group.consumer.heartbeat.interval.ms"},
    {"group.consumer.heartbeat.interval.ms", "group.consumer.max.heartbeat.interval.ms"},
    {"group.consumer.min.session.timeout.ms", "group.consumer.max.session.timeout.ms"},
    {"group.consumer.min.session.timeout.ms", "group.consumer.session.timeout.ms"},
    {"group.consumer.session.timeout.ms", "group.consumer.max.session.timeout.ms"},
    {"group.consumer.heartbeat.interval.ms", "group.consumer.session.timeout.ms", true},
    {"group.share.min.heartbeat.interval.ms", "group.share.max.heartbeat.interval.ms"},
    {"group.share.min.heartbeat.interval.ms", "group.share.heartbeat.interval.ms"},
    {"group.share.heartbeat.interval.ms", "group.share.max.heartbeat.interval.ms"},
    {"group.share.min.session.timeout.ms", "group.share.max.session.timeout.ms"},
    {"group.share.min.session.timeout.ms", "group.share.session.timeout.ms"},
    {"group.share.session.timeout.ms", "group.share.max.session.timeout.ms"},
    {"group.share.heartbeat.interval.ms", "group.share.session.timeout.ms", true},
    {"group.share.delivery.count.limit", "group.share.max.delivery.count.limit"},
    {"group.share.min.delivery.count.limit", "group.share.delivery.count.limit"},
    {"group.share.partition.max.record.locks", "group.share.max.partition.max.record.locks"},
    {"group.share.min.partition.max.record.locks", "group.share.partition.max.record.locks"},
    {"group.share.min.record.lock.duration.ms", "group.share.record.lock.duration.ms"},
    {"group.share.record.lock.duration.ms", "group.share.max.record.lock.duration.ms"},
    {"group.share.max.size", "group.share.max.share.sessions"},
    {"group.streams.min.heartbeat.interval.ms", "group.streams.max.heartbeat.interval.ms"},
    {"group.streams.min.heartbeat.interval.ms", "group.streams.heartbeat.interval.ms"},
    {"group.streams.heartbeat.interval.ms", "group.streams.max.heartbeat.interval.ms"},
    {"group.streams.min.session.timeout.ms", "group.streams.max.session.timeout.ms"},
    {"group.streams.min.session.timeout.ms", "group.streams.session.timeout.ms"},
    {"group.streams.session.timeout.ms", "group.streams.max.session.timeout.ms"},
    {"group.streams.heartbeat.interval.ms", "group.streams.session.timeout.ms", true},
    {"group.streams.num.standby.replicas", "group.streams.max.standby.replicas"},
    {"group.min.session.timeout.ms", "group.max.session.timeout.ms"},
};

constexpr OrderConstraint dynamic_order_constraints[] = {
    {"group.consumer.min.assignment.interval.ms", "group.consumer.max.assignment.interval.ms"},
    {"group.consumer.min.assignment.interval.ms", "group.consumer.assignment.interval.ms"},
    {"group.consumer.assignment.interval.ms", "group.consumer.max.assignment.interval.ms"},
    {"group.share.min.assignment.interval.ms", "group.share.max.assignment.interval.ms"},
    {"group.share.min.assignment.interval.ms", "group.share.assignment.interval.ms"},
    {"group.share.assignment.interval.ms", "group.share.max.assignment.interval.ms"},
    {"group.streams.min.assignment.interval.ms", "group.streams.max.assignment.interval.ms"},
    {"group.streams.min.assignment.interval.ms", "group.streams.assignment.interval.ms"},
    {"group.streams.assignment.interval.ms", "group.streams.max.assignment.interval.ms"},
    {"log.cleaner.min.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms"},
};

void check_order(const ConfigMap& props, const OrderConstraint& order, std::vector<std::string>& errors) {
  const auto lower = node_integer(props, order.lower);
  const auto upper = node_integer(props, order.upper);
  if (order.is_strict ? lower < upper : lower <= upper) return;
  errors.push_back(fmt::format("{} ({}) must be {} {} ({})", order.lower, lower,
                               order.is_strict ? "less than" : "at most", order.upper, upper));
}

void check_connection_limits(const ConfigMap& props, std::vector<std::string>& errors) {
  const auto overrides = node_value<"max.connections.per.ip.overrides">(props);
  for (const auto& entry : split_map(overrides)) {
    const auto colon = entry.rfind(':');
    const auto count = colon == std::string::npos
                           ? std::nullopt
                           : parse_integer(trimmed(entry.substr(colon + 1)), INT32_MIN, INT32_MAX);
    if (!count || !has_valid_host_characters(trimmed(std::string_view(entry).substr(0, colon))))
      errors.push_back(fmt::format("max.connections.per.ip.overrides: {} is not of the form ADDRESS:COUNT", entry));
  }
  if (node_value<"max.connections.per.ip">(props) == 0 && split_map(overrides).empty())
    errors.push_back("max.connections.per.ip can be 0 only if max.connections.per.ip.overrides is set");
}

void check_cordoned(const ConfigMap& props, std::vector<std::string>& errors) {
  const auto cordoned = node_value<"cordoned.log.dirs">(props);
  if (std::ranges::find(cordoned, "*") != cordoned.end()) {
    if (cordoned.size() > 1) errors.push_back("When cordoned.log.dirs is set to *, it must not contain other values");
    return;
  }
  const auto directories = configured_log_dirs(props);
  std::vector<std::string> missing;
  for (const auto& directory : cordoned)
    if (std::ranges::find(directories, directory) == directories.end()) missing.push_back(directory);
  if (!missing.empty())
    errors.push_back(
        fmt::format("All entries in cordoned.log.dirs must be present in log.dirs or log.dir. Missing entries : {}",
                    fmt::join(missing, ", ")));
}

}  // namespace

std::vector<std::string> configured_log_dirs(const ConfigMap& props) {
  return props.contains("log.dirs") ? node_value<"log.dirs">(props) : node_value<"log.dir">(props);
}

std::vector<std::string> cordoned_log_dirs(const ConfigMap& props) {
  auto cordoned = node_value<"cordoned.log.dirs">(props);
  return cordoned == std::vector<std::string>{"*"} ? configured_log_dirs(props) : cordoned;
}

void check_dynamic_config_ranges(const ConfigMap& props, std::vector<std::string>& errors) {
  if (topic_default_integer("segment.ms", props) < 1) errors.push_back("log.roll.ms must be at least 1");
  if (topic_default_integer("segment.jitter.ms", props) < 0) errors.push_back("log.roll.jitter.ms must be at least 0");
  if (topic_default_integer("retention.ms", props) == 0)
    errors.push_back("log.retention.ms must be at least 1, or -1 for no limit");
  if (node_value<"log.cleaner.threads">(props) < 1) errors.push_back("log.cleaner.threads must be at least 1");
}

void check_dynamic_config_constraints(const ConfigMap& props, std::vector<std::string>& errors) {
  for (const auto& order : dynamic_order_constraints) check_order(props, order, errors);
  check_dynamic_config_ranges(props, errors);
  const auto cleaners = node_value<"log.cleaner.threads">(props);
  if (cleaners >= 1 && node_value<"log.cleaner.dedupe.buffer.size">(props) / cleaners <= 1024 * 1024)
    errors.push_back(
        "log.cleaner.dedupe.buffer.size must be more than 1048576 bytes per cleaner thread (log.cleaner.threads)");
  check_connection_limits(props, errors);
  check_cordoned(props, errors);
}

void check_config_constraints(const ConfigMap& props, std::vector<std::string>& errors) {
  for (const auto& order : order_constraints) check_order(props, order, errors);
  check_dynamic_config_constraints(props, errors);
  const auto heartbeat = node_value<"broker.heartbeat.interval.ms">(props);
  const auto session = node_value<"broker.session.timeout.ms">(props);
  if (heartbeat > session / 2)
    errors.push_back(
        fmt::format("broker.heartbeat.interval.ms ({}) must be at most half of broker.session.timeout.ms ({})",
                    heartbeat, session));
  const auto queued = node_value<"queued.max.request.bytes">(props);
  if (queued > 0 && queued < node_value<"socket.request.max.bytes">(props))
    errors.push_back("queued.max.request.bytes must be at least socket.request.max.bytes");
  const auto idle = node_value<"connections.max.idle.ms">(props);
  if (idle >= 0 && node_value<"connection.failed.authentication.delay.ms">(props) >= idle)
    errors.push_back("connection.failed.authentication.delay.ms must be less than connections.max.idle.ms");
  const auto codec = node_value<"offsets.topic.compression.codec">(props);
  if (codec < 0 || codec > 4)
    errors.push_back("offsets.topic.compression.codec must be 0 (none), 1 (gzip), 2 (snappy), 3 (lz4) or 4 (zstd)");
  if (node_value<"group.share.assignors">(props).size() > 1)
    errors.push_back("group.share.assignors must contain exactly one assignor");
}

}  // namespace moldau::metadata
