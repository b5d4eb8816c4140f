"""Cluster: a local cluster of Moldau and Apache Kafka nodes.

The brokers under test run Moldau, or Apache Kafka to validate the test itself. Their peers run Apache Kafka. The
dedicated controller runs either; a Moldau controller without peers gives a Moldau-only cluster. Without a
dedicated controller, all nodes run in combined mode.

    directory/controller-100, directory/broker-1, ...    the node directories (see node.py)
"""
import contextlib
import json
import signal

from tests.harness import apache_kafka
from tests.harness.checks import TIMEOUT, eventually, settle
from tests.harness.cluster_node import CONTROLLER, INTERNAL_PARTITIONS, ClusterNode
from tests.harness.node import NodeFailed
from tests.harness.requests import create_topic, list_offsets_error, metadata_of

NEW_BROKER = 9
NEW_CONTROLLER = 7
STANDBY = 8
NOT_LEADER_OR_FOLLOWER = 6

INTERNAL_TOPICS = {
    "__consumer_offsets": {"cleanup.policy": "compact", "compression.type": "producer"},
    "__transaction_state": {"cleanup.policy": "compact", "compression.type": "uncompressed"},
}


class Cluster:
    def __init__(self, directory, port, tools, *, peers=2, brokers_under_test=1, target="moldau", controller="kafka",
                 static_quorum=False, standby=False, features=None, shards=None, network=None):
        """`port` is the controller's port; broker ports follow in steps of ten. `tools` determines the Apache Kafka
        version. `controller` is "kafka", "moldau", or None for combined mode. `standby` adds a second controller.
        `features` overrides the default feature levels. `network` (see network.py) gives each broker its own
        host; by default, all nodes use loopback.
        """
        self.directory, self.port, self.tools, self.shards, self.network = directory, port, tools, shards, network
        self.cluster_id = apache_kafka.CLUSTER_ID
        at = f"127.0.0.1:{port}"
        self.quorum = {"controller.quorum.bootstrap.servers": at}
        if not controller:
            static_quorum = True
            self.quorum = {"controller.quorum.voters": ",".join(
                f"{n}@{self.host(n)}:{port + 10 * n + 1}" for n in range(1, peers + brokers_under_test + 1))}
        elif standby:
            static_quorum = True
            self.quorum = {"controller.quorum.voters": f"{CONTROLLER}@{at},{CONTROLLER + STANDBY}@127.0.0.1:{port + 10 * STANDBY}"}
        elif static_quorum:
            self.quorum = {"controller.quorum.voters": f"{CONTROLLER}@{at}"}
        levels = (arg for name, level in (features or {}).items() for arg in ("--feature", f"{name}={level}"))
        self.format_options = (*levels, *(() if static_quorum else ("--standalone",)))
        self.controllers = [ClusterNode(self, controller, CONTROLLER, "controller")] if controller else []
        if standby:
            self.controllers.append(ClusterNode(self, controller, CONTROLLER + STANDBY, "controller"))
        role = "broker" if controller else "broker,controller"
        self.peers = [ClusterNode(self, "kafka", n + 1, role) for n in range(peers)]
        self.brokers_under_test = [ClusterNode(self, target, peers + n + 1, role) for n in range(brokers_under_test)]

    def host(self, number):
        """Returns the address of a node's host."""
        return self.network.address(number) if self.network else "127.0.0.1"

    def new_broker(self, properties):
        """Returns an extra broker of the implementation under test. It is not started, and not added to `brokers`."""
        return ClusterNode(self, self.broker_under_test.target, NEW_BROKER, "broker", properties)

    def new_controller(self):
        """Returns an unstarted controller of the implementation under test, configured to join the quorum."""
        joining = ClusterNode(self, self.broker_under_test.target, CONTROLLER + NEW_CONTROLLER, "controller",
                              {"controller.quorum.bootstrap.servers": f"127.0.0.1:{self.port}"})
        joining.properties.pop("controller.quorum.voters", None)
        self.controllers.append(joining)
        return joining

    @property
    def controller(self):
        return self.controllers[0]

    @property
    def brokers(self):
        return [*self.peers, *self.brokers_under_test]

    @property
    def broker_under_test(self):
        return self.brokers_under_test[0]

    def broker(self, number):
        return self.brokers[number - 1]

    def live_brokers(self):
        return [b for b in self.brokers if b.running() and not b.frozen]

    @property
    def bootstrap(self):
        return ",".join(b.bootstrap for b in self.live_brokers())

    # ---- starting and monitoring nodes

    def start(self):
        """Starts or thaws every node that is not running. If there are Apache Kafka peers, the internal topics are
        created on those peers before the brokers under test first join.
        """
        if not self.controllers:
            return self.run(self.brokers)  # no node becomes ready without a quorum
        self.run([*self.controllers, *self.peers])
        if self.peers:
            known = self.metadata().topics
            for name in INTERNAL_TOPICS.keys() - known.keys():
                self.create_topic(name, replicas_on(self.peers, INTERNAL_PARTITIONS), INTERNAL_TOPICS[name])
        self.run(self.brokers_under_test)

    def run(self, nodes):
        launched = []
        for node in nodes:
            if node.frozen:
                node.thaw()
            if node.process is None:
                launched.append((node, node.launch()))
        for node, started in launched:
            node.wait_until_ready(started)

    def ensure_healthy(self):
        """Starts or thaws every node that is not running, and waits until every replica is in its ISR."""
        self.start()
        settle(self.health_problems)

    def health_problems(self):
        """Returns the fenced brokers and the leaderless or under-replicated partitions.

        Queries every broker, because a broker that was frozen may respond with stale metadata.
        """
        problems = set()
        for broker in self.live_brokers():
            view = self.metadata(broker)
            problems |= {f"{b} is fenced" for b in self.brokers if b.number not in view.brokers}
            problems |= {f"{topic}-{p}: {state}" for topic, partitions in view.topics.items()
                         for p, state in partitions.items()
                         if state.leader < 0 or set(state.isr) != set(state.replicas)}
        return sorted(problems)

    def check_nodes(self):
        """Fails if a node has exited unexpectedly."""
        exited = [n for n in (*self.controllers, *self.brokers) if n.process is not None and not n.running()]
        failures = [f"{n} exited with code {n.end(signal.SIGKILL, 1)}; its output:\n{n.output()}" for n in exited]
        if failures:
            raise NodeFailed("\n".join(failures))

    def close(self):
        for node in (*self.brokers, *self.controllers):
            node.end(signal.SIGKILL, TIMEOUT)

    def metadata(self, at=None):
        """Returns the Metadata (see requests.py) from broker `at`, or from any broker that responds."""
        if at:
            return metadata_of(at.port, at.host)

        def from_any_broker():
            for broker in self.live_brokers():
                with contextlib.suppress(OSError):
                    return metadata_of(broker.port, broker.host, timeout=5)  # the broker may be unreachable

        return eventually(from_any_broker, "a broker responds")

    # ---- admin operations

    def tool(self, name, *args, at=None):
        """Runs a Kafka tool, bootstrapping from broker `at` or from all live brokers."""
        servers = ("--bootstrap-server", at.bootstrap if at else self.bootstrap)
        if name == "kafka-cluster":  # its subcommand comes first
            return self.tools.run(name, args[0], *servers, *args[1:])
        return self.tools.run(name, *servers, *args)

    def create_topic(self, name, replicas, configs=None):
        """Creates a topic from a replica assignment, and waits until every live broker knows the leaders and the
        leaders serve requests.
        """
        bootstrap_broker = self.live_brokers()[0]
        error, reason = create_topic(bootstrap_broker.port, name, configs=configs, replicas=replicas, host=bootstrap_broker.host)
        if error:
            raise AssertionError(f"{name} cannot be created: {reason or error}")

        def stale_brokers():
            leaders = {b: [p.leader for p in self.metadata(b).topics.get(name, {}).values()] for b in self.live_brokers()}
            return [broker for broker, known in leaders.items() if min(known, default=-1) < 0]

        # Both Moldau and Apache Kafka brokers report themselves as leader before they have opened the log.
        def unavailable_partitions():
            return [f"{name}-{p}" for b in self.live_brokers() for p, state in self.metadata(b).topics[name].items()
                    if state.leader == b.number and list_offsets_error(b.port, name, p, -1, b.host) == NOT_LEADER_OR_FOLLOWER]

        settle(stale_brokers)
        settle(unavailable_partitions)

    def reassign(self, replicas):
        """Applies a reassignment, {(topic, partition): [broker]}, and waits for it to complete."""
        plan = self.plan([{"topic": t, "partition": p, "replicas": brokers} for (t, p), brokers in replicas.items()],
                         version=1)
        self.tool("kafka-reassign-partitions", "--reassignment-json-file", plan, "--execute").ok()

        def unfinished():
            topics = self.metadata().topics
            return [f"{t}-{p}" for (t, p), brokers in replicas.items() if topics[t][p].replicas != brokers]

        settle(unfinished)

    def move_leadership_to(self, topic, broker):
        """Makes `broker` the leader of each of the topic's partitions that it hosts."""
        hosted = {p: s.replicas for p, s in self.metadata().topics[topic].items() if broker.number in s.replicas}
        self.reassign({(topic, p): sorted(replicas, key=lambda r: r != broker.number) for p, replicas in hosted.items()})
        plan = self.plan([{"topic": topic, "partition": p} for p in hosted])
        self.tool("kafka-leader-election", "--election-type", "preferred", "--path-to-json-file", plan).ok()
        settle(lambda: [f"{topic}-{p} is led by {s.leader}" for p, s in self.metadata().topics[topic].items()
                        if p in hosted and s.leader != broker.number])

    def plan(self, partitions, **more):
        """Writes a JSON partition list for Kafka's tools and returns its path."""
        path = self.directory / "partitions.json"
        path.write_text(json.dumps({**more, "partitions": partitions}))
        return path


def replicas_on(brokers, partitions):
    """Returns an assignment that places every partition on all of `brokers`, with round-robin leaders."""
    ids = [b.number for b in brokers]
    return [ids[p % len(ids):] + ids[:p % len(ids)] for p in range(partitions)]
