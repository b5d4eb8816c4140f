"""World: the resources owned by one test. tests/conftest.py creates one per test."""
import contextlib
import functools

from tests.harness import clients, ports, requests
from tests.harness.checks import equal, eventually
from tests.harness.cluster import Cluster
from tests.harness.node import Node
from tests.harness.transcript import Transcript
from tests.harness.volume import Volume

FIRST_NODE_PORT = 100  # offset into the port block


class World(contextlib.ExitStack):
    """Owns a test's directory, its block of ports, and the nodes that it creates. On exit, kills the nodes and fails
    if any of them had crashed.

    The first 100 ports, starting at `port`, are for a cluster or the test's other servers.
    """

    def __init__(self, directory, options, tools, shards=None, program=None):
        super().__init__()
        self.directory, self.options, self.tools, self.shards, self.program = directory, options, tools, shards, program
        self.target = options.target
        self.port = self.enter_context(ports.reserved_block())
        self.node_ports = iter(range(self.port + FIRST_NODE_PORT, self.port + ports.BLOCK_SIZE, 10))
        self.mounts = self.enter_context(contextlib.ExitStack())

    def new_volume(self, name, size_mb, directory=None):
        """It stays mounted until all nodes are killed, because a node that loses its disk exits with an error."""
        return self.mounts.enter_context(contextlib.closing(Volume(directory or self.directory, name, size_mb)))

    def new_node(self, properties=None, *, target=None, directory=None, **settings):
        """Returns an unstarted node with ten ports. `settings` are properties with `_` instead of `.`."""
        port = next(self.node_ports)
        properties = {**(properties or {}), **{name.replace("_", "."): str(value) for name, value in settings.items()}}
        return self.enter_context(Node(target or self.target, directory or self.directory / f"node-{port}", port, properties,
                                       self.shards, program=self.program))

    def start_node(self, properties=None, **settings):
        node = self.new_node(properties, **settings)
        node.start()
        return node

    def new_cluster(self, **options):
        """Returns an unstarted Cluster. A test can have at most one cluster."""
        cluster = Cluster(self.directory, self.port, self.tools, **{"target": self.target, "shards": self.shards, **options})
        self.callback(cluster.close)
        self.callback(cluster.check_nodes)
        return cluster

    # ---- single-node tests

    @functools.cached_property
    def node(self):
        """The default node, started on first use. A test that needs different properties assigns its own node first."""
        return self.start_node()

    @property
    def bootstrap(self):
        return self.node.bootstrap

    @functools.cached_property
    def clients(self):
        return clients.all_clients(self.tools)

    def client(self, name):
        return next(client for client in self.clients if client.name == name)

    def tool(self, name, *args, stdin=""):
        """Runs one of Kafka's tools against the node."""
        return self.tools.run(name, "--bootstrap-server", self.bootstrap, *args, stdin=stdin)

    def create(self, topic, partitions=1, **configs):
        """Creates a topic, and waits until the node serves it. Names in `configs` use `_` instead of `.`."""
        port, configs = self.node.port, {name.replace("_", "."): str(value) for name, value in configs.items()}
        equal(requests.create_topic(port, topic, partitions, configs=configs), (0, ""), f"CreateTopics error for {topic}")
        eventually(lambda: not any(requests.list_offsets_error(port, topic, p, -1) for p in range(partitions)),
                   f"the node serves {topic}")

    def transcript(self, name):
        return Transcript(self, name)
