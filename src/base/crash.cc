#include "base/crash.h"

#include <execinfo.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstring>
#include <memory>

#include "base/log.h"

namespace moldau {

namespace {

std::array<char, 200> crashed_build{};
volatile std::sig_atomic_t crash_signal = 0;

void write_crash_text(std::initializer_list<std::string_view> parts) {
  for (const std::string_view part : parts)
    if (::write(STDERR_FILENO, part.data(), part.size()) < 0) return;
}

void end_with(int signal) {
  sigset_t only;
  sigemptyset(&only);
  sigaddset(&only, signal);
  std::signal(signal, SIG_DFL);
  pthread_sigmask(SIG_UNBLOCK, &only, nullptr);
}

[[noreturn]] void raise_crash_signal() {
  raise(crash_signal);
  _exit(128 + crash_signal);  // process 1 of a container ignores its own signals
}

}  // namespace

// Allocates nothing, because the heap may be corrupt.
void crash(std::string_view cause, int signal) {
  end_with(signal);
  // In case standard error is blocked.
  crash_signal = signal;
  end_with(SIGALRM);
  std::signal(SIGALRM, [](int) { raise_crash_signal(); });
  alarm(5);
  flush_log();
  write_crash_text({"moldau: ", cause, "\n", crashed_build.data()});
  std::array<void*, 64> frames{};
  backtrace_symbols_fd(frames.data(), backtrace(frames.data(), frames.size()), STDERR_FILENO);
  raise_crash_signal();
}

void reserve_crash_stack() {
  struct Stack {
    static constexpr size_t size_bytes() { return 128 << 10; }  // untouched until a crash
    std::unique_ptr<char[]> memory = std::make_unique_for_overwrite<char[]>(size_bytes());
    ~Stack() {
      const stack_t none{.ss_flags = SS_DISABLE};
      sigaltstack(&none, nullptr);
    }
  };
  if (crashed_build[0] == '\0') return;
  thread_local const Stack stack;
  const stack_t description{.ss_sp = stack.memory.get(), .ss_size = Stack::size_bytes()};
  sigaltstack(&description, nullptr);
}

void report_crashes(const std::string& build) {
  struct sigaction action{};
  if (sigaction(SIGSEGV, nullptr, &action) != 0 || action.sa_handler != SIG_DFL) return;
  (build + "\n").copy(crashed_build.data(), crashed_build.size() - 1);
  void* frame = nullptr;
  backtrace(&frame, 1);  // the first call loads a library
  reserve_crash_stack();
  action.sa_flags = SA_ONSTACK;
  action.sa_handler = [](int signal) {
    std::array<char, 32> cause{"crashed with SIG"};
    crash(std::strcat(cause.data(), sigabbrev_np(signal)), signal);
  };
  for (const int signal : {SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT, SIGTRAP}) sigaction(signal, &action, nullptr);
}

}  // namespace moldau
