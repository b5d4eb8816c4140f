"""Client libraries' own integration tests, written for Apache Kafka."""
import os
import subprocess

from tests.harness.checks import check
from tests.harness.clients import BUILT
from tests.harness.network import loopback_only


def test_franz_go(world):
    """franz-go's transaction test passes: groups copy between topics while members join and leave."""
    with loopback_only(), world.start_node() as node:
        result = subprocess.run([BUILT / "franz-go-tests", "-test.run", "TestTxnEtl" if world.options.qualify else "^TestTxnEtl$", "-test.v"], capture_output=True, text=True,
                                env={**os.environ, "KGO_SEEDS": node.bootstrap, "KGO_TEST_RF": "1", "KGO_LOG_LEVEL": "none",
                                     "KGO_TEST_RECORDS": str(20_000 * world.options.scale)})
        check(result.returncode == 0, (result.stdout + result.stderr)[-4000:])
        print("".join(f"    {line.strip()}\n" for line in result.stdout.splitlines() if line.lstrip().startswith("--- ")), end="")
