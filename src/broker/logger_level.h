// LoggerLevel: the log level of the process under Kafka's names. Clients change it through the resource BROKER_LOGGER
// (KIP-412), whose only logger is "root".
//
// Set and read on any shard. It is not stored: after a restart the level is INFO.
#pragma once

#include <atomic>
#include <string_view>

namespace moldau::broker {

class LoggerLevel {
 public:
  // `name` is one of TRACE, DEBUG, INFO, WARN, ERROR, FATAL. Takes effect at once, for the whole process.
  void set(std::string_view name);
  [[nodiscard]] std::string_view name() const;

 private:
  std::atomic<size_t> index_{2};  // into the names above; 2: INFO
};

}  // namespace moldau::broker
