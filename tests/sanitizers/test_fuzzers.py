"""Each fuzzer mutates its corpus under AddressSanitizer and UndefinedBehaviorSanitizer. An input that fails stays in the case's folder."""
import subprocess

import pytest

from tests.harness.checks import TIMEOUT, equal
from tests.harness.node import ROOT

BUILT = ROOT / "build" / "fuzz"
INPUTS = 5000  # not seconds, so that a slow machine tries the same ones


@pytest.mark.timeout(0)  # a campaign takes long, and libFuzzer ends an input that hangs
@pytest.mark.parametrize("fuzzer", sorted(source.stem for source in ROOT.glob("src/**/*_fuzz.cc")))
def test_fuzzer(world, fuzzer):
    grown = world.folder / "corpus"
    grown.mkdir()
    command = [BUILT / "src" / fuzzer, grown, BUILT / "seeds" / fuzzer, f"-runs={INPUTS * world.options.scale}", f"-seed={world.options.seed}",
               "-reload=0", "-rss_limit_mb=512", f"-timeout={TIMEOUT}", f"-artifact_prefix={world.folder}/"]
    with open(world.folder / "fuzzer.log", "wb") as log:
        # At the same addresses each time, because libFuzzer lets them guide its mutations.
        done = subprocess.run(["setarch", "--addr-no-randomize", *command], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    equal(done.returncode, 0, f"the exit code of {fuzzer}")
