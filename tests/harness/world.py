"""World: all that one case owns. tests/conftest.py makes one for each case."""
import contextlib
import functools

from tests.harness import clients, ports, requests
from tests.harness.checks import equal, eventually
from tests.harness.cluster import Cluster
from tests.harness.node import Node
from tests.harness.transcript import Transcript

FIRST_NODE_PORT = 100  # in the block of ports


class World(contextlib.ExitStack):
    """A folder, a block of ports, and the nodes that were made here. At its end it kills them, and fails if one had crashed.

    The 100 ports from `port` on are for a cluster, or for the case's other servers.
    """

    def __init__(self, folder, options, tools, shards=None, program=None):
        super().__init__()
        self.folder, self.options, self.tools, self.shards, self.program = folder, options, tools, shards, program
        self.target = options.target
        self.port = self.enter_context(ports.reserved_block())
        self.node_ports = iter(range(self.port + FIRST_NODE_PORT, self.port + ports.BLOCK_SIZE, 10))

    def new_node(self, properties=None, *, target=None, folder=None, **settings):
        """Returns a node that is not started, with ten ports. `settings` are properties with `_` in place of `.`."""
        port = next(self.node_ports)
        properties = {**(properties or {}), **{name.replace("_", "."): str(value) for name, value in settings.items()}}
        return self.enter_context(Node(target or self.target, folder or self.folder / f"node-{port}", port, properties,
                                       self.shards, program=self.program))

    def start_node(self, properties=None, **settings):
        node = self.new_node(properties, **settings)
        node.start()
        return node

    def new_cluster(self, **options):
        """Returns a Cluster that is not started. A case has at most one."""
        cluster = Cluster(self.folder, self.port, self.tools, **{"guest": self.target, "shards": self.shards, **options})
        self.callback(cluster.close)
        self.callback(cluster.check_nodes)
        return cluster

    # ---- for cases with a single node

    @functools.cached_property
    def node(self):
        """Starts when it is first used. A case that needs other properties assigns a node before that."""
        return self.start_node()

    @property
    def bootstrap(self):
        return self.node.bootstrap

    @functools.cached_property
    def clients(self):
        return clients.every_client(self.tools)

    def client(self, name):
        return next(client for client in self.clients if client.name == name)

    def tool(self, name, *args, stdin=""):
        """Runs one of Kafka's tools against the node."""
        return self.tools.run(name, "--bootstrap-server", self.bootstrap, *args, stdin=stdin)

    def create(self, topic, partitions=1, **configs):
        """Creates a topic, and waits until the node serves it. `configs` have `_` in place of `.`."""
        port, configs = self.node.port, {name.replace("_", "."): str(value) for name, value in configs.items()}
        equal(requests.create_topic(port, topic, partitions, configs=configs), (0, ""), f"the error of creating {topic}")
        eventually(lambda: not any(requests.error_of_list_offsets(port, topic, p, -1) for p in range(partitions)),
                   f"the node serves {topic}")

    def transcript(self, name):
        return Transcript(self, name)
