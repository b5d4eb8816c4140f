// LineSource: reads lines from standard input, or any file descriptor, in its own thread, so that the shard can process
// responses while it waits for the next line. It reads at most a few chunks ahead.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <thread>

#include "cli/session.h"

namespace moldau::cli {

class LineSource {
 public:
  // Notifies `stop` whenever input arrives. Both must outlive the environment's run().
  LineSource(int descriptor, StopRequest& stop);
  ~LineSource();

  // Returns the next line without its newline, or null at the end of input or after a stop request. The last line
  // needs no newline.
  task<std::optional<std::string>> next();

 private:
  struct Shared;
  static void read_all(std::shared_ptr<Shared> shared, int descriptor, int wake_descriptor);

  StopRequest& stop_;
  std::shared_ptr<Shared> shared_;
  std::string buffer_;
  size_t start_ = 0;    // of the next line
  size_t scanned_ = 0;  // no newline between start_ and here
  int wake_[2] = {-1, -1};
  std::thread thread_;
};

}  // namespace moldau::cli
