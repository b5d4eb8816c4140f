// LossReport: `moldau.lost`, the list of a log directory's replicas that went on without records that they had promised
// to keep, because no other replica could supply them.
//
// Such a log is sound again, so nothing else remembers the loss. The node reports it, also across restarts, until an
// operator deletes the file. The contents are only for people to read.
#pragma once

#include <string>

#include "runtime/environment.h"
#include "runtime/guarded.h"
#include "runtime/signal.h"

namespace moldau::storage {

inline constexpr std::string_view loss_report_file = "moldau.lost";

class LossReport {
 public:
  LossReport(runtime::Environment& environment, const std::string& log_dir);

  [[nodiscard]] const std::string& path() const { return path_; }
  // Call at startup if the directory has the file.
  void mark_present();
  // Thread-safe, like is_empty().
  void add(std::string_view loss);
  [[nodiscard]] bool is_empty() const;
  // Writes the new losses, and notices if the file has been deleted. After an error, the next call tries again.
  runtime::task<> update();

 private:
  struct State {
    std::string unwritten;
    bool has_file = false;
  };

  runtime::Environment& environment_;
  const std::string path_;
  mutable runtime::Guarded<State> state_;
  runtime::Mutex update_mutex_;
};

}  // namespace moldau::storage
