// Test support for runtime/real: runs a coroutine in a fresh environment, and provides a temporary directory.
#pragma once

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>

#include "runtime/real/environment.h"

namespace moldau::runtime::real {

// Runs the task that `body(environment)` returns on shard 0, and returns when it has ended.
template <class Body>
void run_in_environment(int shards, Body body) {
  const auto environment = make_real_environment({.shards = shards});
  environment->run([&] { return body(*environment); });
}

class TemporaryDirectory {
 public:
  TemporaryDirectory() {
    std::string pattern = std::filesystem::temp_directory_path() / "moldau-test-XXXXXX";
    path_ = mkdtemp(pattern.data());
  }
  ~TemporaryDirectory() { std::filesystem::remove_all(path_); }
  [[nodiscard]] std::string operator/(const char* name) const { return path_ + "/" + name; }
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  std::string path_;
};

}  // namespace moldau::runtime::real
