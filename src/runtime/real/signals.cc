#include "runtime/real/signals.h"

#include <sys/signalfd.h>

#include <csignal>

namespace moldau::runtime::real {

namespace {

// A signalfd also reports signals that are ignored, so those must not be in the set.
bool is_ignored(int signal) {
  struct sigaction current{};
  sigaction(signal, nullptr, &current);
  return current.sa_handler == SIG_IGN;
}

sigset_t shutdown_signals() {
  sigset_t set;
  sigemptyset(&set);
  for (const int signal : {SIGTERM, SIGINT, SIGHUP})
    if (!is_ignored(signal)) sigaddset(&set, signal);
  return set;
}

}  // namespace

void block_shutdown_signals() {
  const sigset_t set = shutdown_signals();
  pthread_sigmask(SIG_BLOCK, &set, nullptr);
}

SignalWatch::SignalWatch(EventShard& shard, std::function<void(int signal)> on_signal)
    : shard_(shard), on_signal_(std::move(on_signal)) {
  const sigset_t set = shutdown_signals();
  descriptor_ = Descriptor(signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC));
  MOLDAU_ASSERT_MSG(descriptor_.valid() && shard.watch(descriptor_.get(), EPOLLIN, *this),
                    "cannot create or register a signalfd");
}

void SignalWatch::on_events(uint32_t) {
  signalfd_siginfo info{};
  while (::read(descriptor_.get(), &info, sizeof info) == sizeof info)
    shard_.post([this, signal = static_cast<int>(info.ssi_signo)] { on_signal_(signal); });
}

}  // namespace moldau::runtime::real
