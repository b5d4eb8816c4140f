// Assertions that stay active in every build.
//
// A failed assertion is a bug in Moldau: the process writes the expression, its location and a backtrace to standard
// error, then aborts. Never assert on operational errors (bad input, a failing disk); return them as values (see
// result.h).
#pragma once

namespace moldau {

[[noreturn, gnu::cold]] void assertion_failed(const char* expression, const char* file, int line, const char* reason);

}  // namespace moldau

#define MOLDAU_ASSERT(expression)                                           \
  do {                                                                      \
    if (!(expression)) [[unlikely]]                                         \
      ::moldau::assertion_failed(#expression, __FILE__, __LINE__, nullptr); \
  } while (false)

// Like MOLDAU_ASSERT; `reason` explains in one sentence why the condition must hold.
#define MOLDAU_ASSERT_MSG(expression, reason)                              \
  do {                                                                     \
    if (!(expression)) [[unlikely]]                                        \
      ::moldau::assertion_failed(#expression, __FILE__, __LINE__, reason); \
  } while (false)

#define MOLDAU_UNREACHABLE(reason) ::moldau::assertion_failed("unreachable", __FILE__, __LINE__, reason)
