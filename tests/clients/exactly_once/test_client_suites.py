"""The tests that the makers of a client run against Apache Kafka."""
import os
import subprocess

from harness.clients import BUILT
from harness.runner import case, check


@case("franz-go: its own test of transactions passes: groups that copy from topic to topic while members come and go")
def franz_go(world):
    with world.new_node() as node:
        done = subprocess.run([BUILT / "franz-go-tests", "-test.run", world.given.franz_go, "-test.v"], capture_output=True, text=True,
                              env={**os.environ, "KGO_SEEDS": node.bootstrap, "KGO_TEST_RF": "1", "KGO_LOG_LEVEL": "none",
                                   "KGO_TEST_RECORDS": str(world.given.records)})
        check(done.returncode == 0, (done.stdout + done.stderr)[-4000:])
        print("".join(f"    {line.strip()}\n" for line in done.stdout.splitlines() if line.lstrip().startswith("--- ")), end="")
