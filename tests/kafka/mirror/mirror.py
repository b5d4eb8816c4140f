"""Mirror: a mirror in the world's Moldau node, which a test controls with the moldau command."""
from tests.harness.checks import equal
from tests.harness.command import as_json


class Mirror:
    def __init__(self, world, source, options=""):
        """Creates the mirror. `source` is anything with a `bootstrap` address."""
        self.world = world
        self.run("create", f"--from {source.bootstrap} {options}")

    def run(self, verb, options="", code=0):
        return as_json(self.world, f"mirror {verb} old {options}", code=code)

    def stop(self):
        """A planned stop. No partition may have failed before, not even briefly."""
        self.run("stop")
        equal([line for line in self.world.node.log_file.read_text().splitlines() if "FAILED" in line], [], "the logged failures")

    def partitions(self, topic):
        """Returns what `describe` says about each of a topic's partitions; nothing if the topic is not here yet."""
        return next((found["partitions"] for found in self.run("describe")["topics"] if found["name"] == topic), [])


def start_kafka(world, port_for_clients=None):
    """Starts a source of one node. With `port_for_clients`, a second listener at its port + 3 advertises that port."""
    kafka = world.new_node(target="kafka", offsets_topic_num_partitions=1, transaction_state_log_num_partitions=1)
    if port_for_clients:
        kafka.properties["listeners"] += f",CLIENTS://127.0.0.1:{kafka.port + 3}"
        kafka.properties["advertised.listeners"] += f",CLIENTS://127.0.0.1:{port_for_clients}"
        kafka.properties["listener.security.protocol.map"] += ",CLIENTS:PLAINTEXT"
    kafka.start()
    return kafka
