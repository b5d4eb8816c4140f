// Reads lines from standard input, or any file descriptor, on a dedicated thread, so that the shard can process produce
// responses while waiting for the next line. Read-ahead is limited to a few chunks.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <thread>

#include "cli/session.h"

namespace moldau::cli {

class LineSource {
 public:
  // Signals `stop.changed` whenever input arrives, so that next() can wait for input and for a stop request at the same
  // time. `stop` must outlive Environment::run(), and `descriptor` must stay open while this object exists.
  LineSource(int descriptor, StopRequest& stop);
  ~LineSource();

  // Returns the next line without its newline, or null at the end of input or after a stop request. The last line
  // needs no newline.
  task<std::optional<std::string>> next();

 private:
  struct SharedState;
  static void read_all(std::shared_ptr<SharedState> shared, int descriptor, int wake_descriptor);

  StopRequest& stop_;
  std::shared_ptr<SharedState> shared_;
  std::string buffer_;
  size_t line_start_ = 0;     // position of the next line in buffer_
  size_t scan_position_ = 0;  // position at which the search for a newline resumes
  int wake_pipe_[2] = {-1, -1};
  std::thread thread_;
};

}  // namespace moldau::cli
