"""The tests that the makers of a client run against Apache Kafka."""
import os
import subprocess

from tests.harness.checks import check
from tests.harness.clients import BUILT
from tests.harness.network import only_loopback


def test_franz_go(world):
    """franz-go's own test of transactions passes: groups that copy from topic to topic while members come and go."""
    with only_loopback(), world.start_node() as node:
        done = subprocess.run([BUILT / "franz-go-tests", "-test.run", "TestTxnEtl" if world.options.campaign else "^TestTxnEtl$", "-test.v"], capture_output=True, text=True,
                              env={**os.environ, "KGO_SEEDS": node.bootstrap, "KGO_TEST_RF": "1", "KGO_LOG_LEVEL": "none",
                                   "KGO_TEST_RECORDS": str(20_000 * world.options.scale)})
        check(done.returncode == 0, (done.stdout + done.stderr)[-4000:])
        print("".join(f"    {line.strip()}\n" for line in done.stdout.splitlines() if line.lstrip().startswith("--- ")), end="")
