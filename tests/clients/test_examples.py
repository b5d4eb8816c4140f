"""Every example in examples/ behaves as documented. Each `run` script injects its own faults and checks the results."""
import os
import subprocess

import pytest

from tests.harness.checks import TIMEOUT, equal
from tests.harness.node import ROOT


@pytest.mark.parametrize("example", sorted(run.parent.name for run in ROOT.glob("examples/*/run")))
def test_example(world, example):
    world.directory.chmod(0o755)  # for PostgreSQL's user
    environment = {**os.environ, "PORT": str(world.port), "FOLDER": str(world.directory / "files"), "MIN_TIMEOUT": str(TIMEOUT)}
    with open(world.directory / "run.log", "wb") as log:
        result = subprocess.run([ROOT / "examples" / example / "run"], env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    equal(result.returncode, 0, f"the exit code of examples/{example}/run")
