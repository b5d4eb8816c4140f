"""Each fuzzer mutates its corpus under AddressSanitizer and UndefinedBehaviorSanitizer. Failing inputs are kept in
the test's directory.
"""
import subprocess

import pytest

from tests.harness.checks import TIMEOUT, equal
from tests.harness.node import ROOT

BUILT = ROOT / "build" / "fuzz"
INPUTS = 1000  # a count rather than a duration, so that a slow machine tries the same inputs
FIXED_ADDRESSES = ["setarch", "--addr-no-randomize"]  # libFuzzer's mutations depend on addresses
# Runs the fuzzer as a child of a shell. libFuzzer compares -rss_limit_mb with ru_maxrss, which execve preserves
# (getrusage(2)). A direct child would inherit the peak RSS of all tests that ran in this process; a shell's child
# inherits only the shell's peak.
OWN_PEAK_RSS = ["sh", "-c", '"$@"; exit', "sh"]


@pytest.mark.timeout(0)  # the qualification runs them for a long time, and libFuzzer has its own per-input timeout
@pytest.mark.parametrize("fuzzer", sorted(source.stem for source in ROOT.glob("src/**/*_fuzz.cc")))
def test_fuzzer(world, fuzzer):
    corpus = world.directory / "corpus"
    corpus.mkdir()
    command = [BUILT / "src" / fuzzer, corpus, BUILT / "seeds" / fuzzer, f"-runs={INPUTS * world.options.scale}", f"-seed={world.options.seed}",
               "-reload=0", "-rss_limit_mb=512", f"-timeout={TIMEOUT}", f"-artifact_prefix={world.directory}/"]
    with open(world.directory / "fuzzer.log", "wb") as log:
        result = subprocess.run([*OWN_PEAK_RSS, *FIXED_ADDRESSES, *command], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    equal(result.returncode, 0, f"the exit code of {fuzzer}")
