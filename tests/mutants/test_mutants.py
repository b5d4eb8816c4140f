"""Each mutant is caught by the tests that it names, in the patched copy of the sources."""
import functools
import os
import subprocess

import pytest

from tests.harness.checks import check
from tests.harness.node import ROOT
from tests.mutants import catalog

BUILD = ROOT / "build" / "mutants" / "build" / "dev"


@functools.cache
def run(test, mutant=""):
    """Runs a test, given its CTest name."""
    module, _, name = test.partition(".")
    command = [BUILD / "src" / f"{module}_test", f"--gtest_filter={name}"]
    if test == "vectors":
        command = [BUILD / "tests" / "programs" / "check_vectors" / "check_vectors", BUILD / "vectors"]
    if module == "fuzz_node":
        command = [BUILD / "sim" / "fuzz_node", "--only", f"^{name}$"]
    return subprocess.run(command, env={**os.environ, "MOLDAU_MUTANT": mutant}, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, errors="replace")


@pytest.mark.parametrize("mutant", catalog.load(), ids=lambda mutant: mutant.name)
def test_mutant_is_caught(mutant):
    for test in mutant.tests:
        control = run(test)
        check(control.returncode == 0 and " 0 tests from" not in control.stdout, f"{test} must pass without the mutant:\n{control.stdout}")
        check(run(test, mutant.name).returncode != 0, f"{test} passes although {mutant.bug}")
