#!/usr/bin/env bash
# Expected: co_await does not change which parts of a statement are evaluated.
#
# Observed with GCC 16.2.0, without any warning:
# - In an expression with co_await, a temporary of class type is created even in an operand of ?:, && or || that must be
#   skipped. The same && short-circuits correctly in the condition of an `if`, but not in that of a `while`.
# - `continue` in a do-while loop skips the loop's condition if that contains co_await.
# The output is at the end of this script. Clang 19 prints "a" for the first two lines, nothing for the next two, and
# "body a" for the last.
#
# Requires micromamba. Fails if GCC behaves differently.
set -euo pipefail
folder=$(mktemp -d)
cd "$folder"
trap 'rm -rf "$folder"' EXIT
micromamba create -qy -p "$folder/gcc" -c conda-forge gxx_linux-64=16.2.0 >/dev/null

cat >main.cc <<'CPP'
#include <coroutine>
#include <cstdio>

struct Task {
  struct promise_type {
    Task get_return_object() { return {}; }
    std::suspend_never initial_suspend() { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() {}
  };
};

struct True : std::suspend_never {
  bool await_resume() const { return true; }
};

struct Operation {
  ~Operation() {}
  True operator co_await() const { return {}; }
  bool is_done() const { return true; }
  Operation next() const { return {}; }
};

Operation start(const char* name) {
  std::printf(" %s", name);
  return {};
}

Task run(bool yes, bool no) {
  std::printf("ternary:");
  co_await (yes ? start("a") : start("skipped").next());
  std::printf("\nor:");
  if (co_await start("a") || start("skipped").is_done()) {}
  std::printf("\nif:");
  if (no && co_await start("skipped")) {}
  std::printf("\nwhile:");
  while (no && co_await start("skipped")) {}
  std::printf("\ndo:");
  int iterations = 0;
  do {
    std::printf(" body");
    if (++iterations < 3) continue;
  } while (!co_await start("a"));
}

int main() { run(true, false); }
CPP
gcc/bin/x86_64-conda-linux-gnu-g++ -std=c++23 -O2 -Wall -Wextra -Werror main.cc -o main
seen=$(./main)
echo "$seen"
[[ $seen == "ternary: skipped a
or: a skipped
if:
while: skipped
do: body body body a" ]]
