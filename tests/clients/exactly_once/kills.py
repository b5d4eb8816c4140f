"""Repeatedly kills a node and a stream processing application, waiting for progress between kills."""
import random
import time

from tests.harness.checks import eventually
from tests.harness.records import committed_size


def kill_under_load(node, output, kills, restart):
    """Kills the node `kills` times, each time after more records are committed to the topic `output`. On every other
    kill, while the node is down, calls `restart` to kill and restart the application.
    """
    rng = random.Random(kills)
    for number in range(kills):
        size = committed_size(node, output)
        eventually(lambda: committed_size(node, output) > size, f"{output} grows after {number} kills")
        time.sleep(rng.uniform(0, 0.3))
        node.kill()
        if number % 2:
            restart()
        node.start()
