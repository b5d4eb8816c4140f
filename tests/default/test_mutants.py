"""Each mutant (src/base/mutant.h) is killed by the test listed for it in tests/data/mutants."""
import os
import re
import subprocess

import pytest

from tests.harness import raw
from tests.harness.checks import check, equal
from tests.harness.node import BUILD, DATA, ROOT

MUTANTS = [line.split()[:2] for line in (DATA / "mutants").read_text().splitlines() if line and not line.startswith("#")]


def run(test, **environment):
    """Runs a test, given its CTest name."""
    module, _, name = test.partition(".")
    command = [BUILD / "src" / f"{module}_test", f"--gtest_filter={name}"]
    if test == "vectors":
        command = [BUILD / "tests" / "programs" / "check_vectors" / "check_vectors", BUILD / "vectors"]
    if module == "fuzz_node":
        command = [BUILD / "sim" / "fuzz_node", "--only", f"^{name}$"]
    return subprocess.run(command, env={**os.environ, **environment}, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, errors="replace")


@pytest.mark.parametrize("mutant, test", MUTANTS, ids=[mutant for mutant, _ in MUTANTS])
def test_mutant_is_killed(mutant, test):
    control = run(test)
    check(control.returncode == 0 and " 0 tests from" not in control.stdout, f"{test} must pass without the mutant:\n{control.stdout}")
    check(run(test, MOLDAU_MUTANT=mutant).returncode != 0, f"{test} passes with MOLDAU_MUTANT={mutant}")


def test_list_is_complete():
    sources = (path for path in (ROOT / "src").rglob("*") if path.suffix in (".cc", ".h") and path.name != "mutant.h")
    in_source = {name for path in sources for name in re.findall(r'MOLDAU_MUTANT\(\s*"([^"]+)"', path.read_text())}
    assert in_source == {mutant for mutant, _ in MUTANTS}


def test_production_binary_has_no_mutants(world, monkeypatch):
    """MOLDAU_MUTANT has no effect on the `moldau` binary."""
    monkeypatch.setenv("MOLDAU_MUTANT", "crc-unchecked")
    world.create("checked")
    equal(raw.produce(world.node.port, "checked", raw.batch(crc=1)).error, 2, "the error for a wrong checksum (CORRUPT_MESSAGE)")
