// ProcessFrames: the coroutine frames of one simulated process, for the leak checker.
//
// The objects of a killed process are never destroyed, and many of its coroutine frames are reachable only through each
// other: a coroutine waiting on a connection is referenced only by that connection. The process's environment holds
// this list of frames and is retained forever after a kill, so the leak checker considers the frames reachable. A
// process that exits normally destroys its list, so its leaks are still detected. Builds without AddressSanitizer keep
// no list.
#pragma once

#include "runtime/frame_memory.h"

namespace moldau::runtime::simulated {

class ProcessFrames {
 public:
  ProcessFrames() = default;
  ProcessFrames(const ProcessFrames&) = delete;
  ProcessFrames& operator=(const ProcessFrames&) = delete;
#if __has_feature(address_sanitizer)
  ~ProcessFrames() {
    while (head_.next != &head_) {
      internal::FrameLink* const link = head_.next;
      head_.next = link->next;
      link->previous = link->next = link;
    }
  }
  // Frames allocated between enter() and leave() belong to this process.
  void enter() { internal::current_process_frames = &head_; }
  void leave() { internal::current_process_frames = nullptr; }

 private:
  internal::FrameLink head_;
#else
  void enter() {}
  void leave() {}
#endif
};

}  // namespace moldau::runtime::simulated
