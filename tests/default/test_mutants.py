"""Each mutant (src/base/mutant.h) is found by the test that tests/data/mutants names for it."""
import os
import re
import subprocess

import pytest

from tests.harness import raw
from tests.harness.checks import check, equal
from tests.harness.node import BUILD, DATA, ROOT

LISTED = [line.split()[:2] for line in (DATA / "mutants").read_text().splitlines() if line and not line.startswith("#")]


def run(test, **environment):
    """Runs a test as CTest names it."""
    module, _, name = test.partition(".")
    command = [BUILD / "src" / f"{module}_test", f"--gtest_filter={name}"]
    if test == "vectors":
        command = [BUILD / "tests" / "programs" / "check_vectors" / "check_vectors", BUILD / "vectors"]
    if module == "fuzz_node":
        command = [BUILD / "sim" / "fuzz_node", "--only", f"^{name}$"]
    return subprocess.run(command, env={**os.environ, **environment}, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, errors="replace")


@pytest.mark.parametrize("mutant, test", LISTED, ids=[mutant for mutant, _ in LISTED])
def test_found(mutant, test):
    control = run(test)
    check(control.returncode == 0 and " 0 tests from" not in control.stdout, f"{test} must pass without the mutant:\n{control.stdout}")
    check(run(test, MOLDAU_MUTANT=mutant).returncode != 0, f"{test} passes with MOLDAU_MUTANT={mutant}")


def test_list_is_complete():
    sources = (path for path in (ROOT / "src").rglob("*") if path.suffix in (".cc", ".h") and path.name != "mutant.h")
    placed = {name for path in sources for name in re.findall(r'MOLDAU_MUTANT\(\s*"([^"]+)"', path.read_text())}
    assert placed == {mutant for mutant, _ in LISTED}


def test_the_product_has_no_switch(world, monkeypatch):
    """The variable does nothing to the program `moldau`."""
    monkeypatch.setenv("MOLDAU_MUTANT", "crc-unchecked")
    world.create("checked")
    equal(raw.produce(world.node.port, "checked", raw.batch(crc=1)).error, 2, "the error for a wrong checksum (CORRUPT_MESSAGE)")
