// LoggerLevel exposes the process log level under Kafka's level names. Clients change it through the BROKER_LOGGER
// resource (KIP-412), whose only logger is "root".
//
// The level may be set and read on any shard. It is not persisted: after a restart the level is INFO.
#pragma once

#include <atomic>
#include <string_view>

namespace moldau::broker {

class LoggerLevel {
 public:
  // `name` is one of TRACE, DEBUG, INFO, WARN, ERROR, FATAL. Takes effect immediately for the whole process.
  void set(std::string_view name);
  [[nodiscard]] std::string_view name() const;

 private:
  std::atomic<size_t> index_{2};  // index into the names above; 2 is INFO
};

}  // namespace moldau::broker
