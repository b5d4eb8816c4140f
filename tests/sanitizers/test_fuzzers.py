"""Each fuzzer mutates its corpus under AddressSanitizer and UndefinedBehaviorSanitizer. An input that fails stays in the case's folder."""
import subprocess

import pytest

from tests.harness.checks import TIMEOUT, equal
from tests.harness.node import ROOT

BUILT = ROOT / "build" / "fuzz"
INPUTS = 5000  # not seconds, so that a slow machine tries the same ones
FIXED_ADDRESSES = ["setarch", "--addr-no-randomize"]  # libFuzzer lets addresses guide its mutations
# libFuzzer compares its limit with ru_maxrss, which execve keeps (getrusage(2)). A child of this process would begin with the peak of
# all cases that ran here before; the child of a shell begins with the shell's.
OWN_PEAK_RSS = ["sh", "-c", '"$@"; exit', "sh"]


@pytest.mark.timeout(0)  # a campaign takes long, and libFuzzer ends an input that hangs
@pytest.mark.parametrize("fuzzer", sorted(source.stem for source in ROOT.glob("src/**/*_fuzz.cc")))
def test_fuzzer(world, fuzzer):
    grown = world.folder / "corpus"
    grown.mkdir()
    command = [BUILT / "src" / fuzzer, grown, BUILT / "seeds" / fuzzer, f"-runs={INPUTS * world.options.scale}", f"-seed={world.options.seed}",
               "-reload=0", "-rss_limit_mb=512", f"-timeout={TIMEOUT}", f"-artifact_prefix={world.folder}/"]
    with open(world.folder / "fuzzer.log", "wb") as log:
        done = subprocess.run([*OWN_PEAK_RSS, *FIXED_ADDRESSES, *command], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    equal(done.returncode, 0, f"the exit code of {fuzzer}")
