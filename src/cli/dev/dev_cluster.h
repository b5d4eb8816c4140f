// DevCluster: the state that the processes of one `moldau dev` share: its supervisor, its nodes, and each `moldau
// fault`.
//
// It is a file in the cluster's temporary directory, which only its owner can enter, and each process maps it. So a
// fault applies to all nodes at once, and no port accepts faults from anybody else. Thread-safe.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <filesystem>
#include <string>

#include "base/result.h"

namespace moldau::cli {

struct DevNode {
  enum class TargetState : int32_t { running, stopped, killed };
  enum class State : int32_t { down, starting, ready };

  std::atomic<TargetState> target;  // the supervisor acts on it
  std::atomic<State> state;
  std::array<char, 128> address;  // host:port, from the first time that it is ready
};

// Applies to the next `remaining` requests of an API.
struct DevFault {
  enum class Kind : int32_t { delay, lose, error };
  struct Rule {
    Kind kind;
    int16_t api_key;
    int16_t error_code;
    int32_t node_id;  // 0: any
    int64_t delay_ms;
  };

  std::atomic<int64_t> remaining;  // 0: unused; negative: being written
  Rule rule;
};

struct DevCluster {
  static constexpr int32_t max_nodes = 9;

  int32_t supervisor_pid;  // it may have been killed before a node can ask for its parent
  int32_t node_count;
  std::array<DevNode, max_nodes> nodes;  // node ids start at 1
  std::array<DevFault, 32> faults;

  // Creates a directory, which stays locked until this process exits, and removes those of killed clusters.
  [[nodiscard]] static result<std::filesystem::path, std::string> create_directory();
  // Maps the state of that directory until this process exits. Null if there is none.
  [[nodiscard]] static DevCluster* open(const std::filesystem::path& directory);
  // Finds this user's running cluster that has a node on the port. Null if there is none.
  [[nodiscard]] static DevCluster* find(uint16_t port);

  // The addresses of all nodes, or of those that are ready, separated by commas.
  [[nodiscard]] std::string bootstrap_servers(bool only_ready = false) const;
};

}  // namespace moldau::cli
