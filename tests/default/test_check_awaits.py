"""tools/check_awaits.py accepts the uses of co_await that GCC compiles correctly, and rejects the others."""
import subprocess

import pytest

from tests.harness.node import ROOT

ACCEPTED = [
    "if (a && b && !co_await f()) g(a ? 1 : 2);",
    "if (a || b) co_await f();",
    "const bool x = (a && b) || co_await f();",
    "const auto x = a && b ? co_await f() : g();",
    "auto&& x = co_await f();",
    "co_await f([] { return a ? 1 : 2; });",
    """co_await f(1'000, '?', "a || b", R"(" && )");  // or not?""",
    "while (co_await f()) {}",
]
REJECTED = [
    "co_await (a ? f() : g());",
    "co_await f({.x = a && g()});",
    "x = a ? co_await f() : g();",
    "T x = a ? co_await f() : g();",
    "auto x = a ? *co_await f() : *co_await g();",
    "co_return a && co_await f();",
    "co_return a == b&& co_await f();",  # as clang-format sometimes spaces it
    "if (co_await f() || g()) {}",
    "if (a || co_await f() || co_await g()) {}",
    "if (!(a && co_await f())) {}",
    "if (a && co_await f(b ? 1 : 2)) {}",
    "while (a && co_await f()) {}",
    "do { g(); } while (co_await f());",
    "g([]() -> task<> { co_await f(a || b); });",
]


@pytest.mark.parametrize("statement", ACCEPTED + REJECTED)
def test_statement(tmp_path, statement):
    (tmp_path / "a.cc").write_text(f"namespace n {{\ntask<> run() {{\n  {statement}\n}}\n}}\n")
    result = subprocess.run([ROOT / "tools/check_awaits.py", tmp_path], capture_output=True, text=True)
    assert result.returncode == (statement in REJECTED)
    assert ("a.cc:3: GCC may miscompile" in result.stderr) == (statement in REJECTED)
