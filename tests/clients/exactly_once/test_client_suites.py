"""Client libraries' own integration tests, written for Apache Kafka."""
import os
import re
import subprocess

from tests.harness.checks import check
from tests.harness.clients import BUILT
from tests.harness.network import loopback_only

ROUTINE_LINE = re.compile(r"^=== |\[INFO\]|--- PASS|: deleting (group|topic) | completed in |NOT DELETING")


def test_franz_go(world):
    """franz-go's transaction test passes: groups copy between topics while members join and leave."""
    with loopback_only(), world.start_node() as node:
        result = subprocess.run([BUILT / "franz-go-tests", "-test.run", "TestTxnEtl" if world.options.qualify else "^TestTxnEtl$", "-test.v"],
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                                env={**os.environ, "KGO_SEEDS": node.bootstrap, "KGO_TEST_RF": "1", "KGO_LOG_LEVEL": "info",
                                     "KGO_TEST_RECORDS": str(20_000 * world.options.scale)})
        (world.directory / "franz-go.txt").write_text(result.stdout)
        lines = result.stdout.splitlines()
        # The cause is at the start of the output: the other subtests keep running after one fails.
        problems = [line[:400] for line in lines if not ROUTINE_LINE.search(line)]
        check(result.returncode == 0, "\n".join(problems[:20]))
        print("".join(f"    {line.strip()}\n" for line in lines if line.lstrip().startswith("--- ")), end="")
