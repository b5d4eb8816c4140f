"""Every program in examples/ does what its page says: each `run` kills, slows and checks its own."""
import os
import subprocess

import pytest

from tests.harness.checks import TIMEOUT, equal
from tests.harness.node import ROOT


@pytest.mark.parametrize("example", sorted(run.parent.name for run in ROOT.glob("examples/*/run")))
def test_example(world, example):
    world.folder.chmod(0o755)  # for PostgreSQL's user
    environment = {**os.environ, "PORT": str(world.port), "FOLDER": str(world.folder / "files"), "MIN_TIMEOUT": str(TIMEOUT)}
    with open(world.folder / "run.log", "wb") as log:
        done = subprocess.run([ROOT / "examples" / example / "run"], env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    equal(done.returncode, 0, f"the exit code of examples/{example}/run")
