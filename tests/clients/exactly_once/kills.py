"""Kills a node and a program that processes records, over and over, but only while the program makes progress."""
import random
import time

from tests.harness.checks import eventually
from tests.harness.records import committed_size


def kill_at_work(node, output, kills, restart):
    """Kills the node `kills` times, each time after more of the topic `output` was committed. Calls `restart`, which
    kills the program and starts it again, at every other kill while the node is down."""
    chance = random.Random(kills)
    for number in range(kills):
        size = committed_size(node, output)
        eventually(lambda: committed_size(node, output) > size, f"{output} grows after {number} kills")
        time.sleep(chance.uniform(0, 0.3))
        node.kill()
        if number % 2:
            restart()
        node.start()
