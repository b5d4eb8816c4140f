#include "base/assert.h"

#include <csignal>
#include <cstdio>

#include "base/crash.h"

namespace moldau {

void assertion_failed(const char* expression, const char* file, int line, const char* reason) {
  char cause[1000];
  std::snprintf(cause, sizeof cause, "assertion failed: %s (%s:%d)%s%s", expression, file, line, reason ? ": " : "",
                reason ? reason : "");
  crash(cause, SIGABRT);
}

}  // namespace moldau
