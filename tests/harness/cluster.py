"""Cluster: a controller and brokers of both kinds on this machine.

The brokers under test are the guests: Moldau, or Apache Kafka to check a test itself. Their peers are Apache Kafka's.
The controller is Apache Kafka's too, or Moldau's: then Moldau runs alone if there are no peers. Or there is none, and each
broker is a controller too.

    folder/controller-100, folder/broker-1, ...    the folders of the nodes (see node.py)
"""
import contextlib
import json
import signal

from tests.harness import apache_kafka
from tests.harness.checks import TIMEOUT, eventually, settle
from tests.harness.cluster_node import CONTROLLER, INTERNAL_PARTITIONS, ClusterNode
from tests.harness.node import NodeFailed
from tests.harness.requests import create_topic, error_of_list_offsets, metadata_of

NEWCOMER = 9
NEW_CONTROLLER = 7
STANDBY = 8
NOT_LEADER_OR_FOLLOWER = 6

INTERNAL_TOPICS = {
    "__consumer_offsets": {"cleanup.policy": "compact", "compression.type": "producer"},
    "__transaction_state": {"cleanup.policy": "compact", "compression.type": "uncompressed"},
}


class Cluster:
    def __init__(self, folder, port, tools, *, peers=2, guests=1, guest="moldau", controller="kafka",
                 static_quorum=False, standby=False, features=None, shards=None, network=None):
        """`port` is the controller's; brokers follow in steps of ten. `tools` has the version of Apache Kafka.
        `controller` is its kind, or None: then every broker is one too. `standby` adds a second one. `features` are levels that differ from that
        version's. `network` (see network.py) has a host for each broker; without one, all are on this machine."""
        self.folder, self.port, self.tools, self.shards, self.network = folder, port, tools, shards, network
        self.cluster_id = apache_kafka.CLUSTER_ID
        at = f"127.0.0.1:{port}"
        self.quorum = {"controller.quorum.bootstrap.servers": at}
        if not controller:
            static_quorum = True
            self.quorum = {"controller.quorum.voters": ",".join(
                f"{n}@{self.host(n)}:{port + 10 * n + 1}" for n in range(1, peers + guests + 1))}
        elif standby:
            static_quorum = True
            self.quorum = {"controller.quorum.voters": f"{CONTROLLER}@{at},{CONTROLLER + STANDBY}@127.0.0.1:{port + 10 * STANDBY}"}
        elif static_quorum:
            self.quorum = {"controller.quorum.voters": f"{CONTROLLER}@{at}"}
        levels = (word for name, level in (features or {}).items() for word in ("--feature", f"{name}={level}"))
        self.format_options = (*levels, *(() if static_quorum else ("--standalone",)))
        self.controllers = [ClusterNode(self, controller, CONTROLLER, "controller")] if controller else []
        if standby:
            self.controllers.append(ClusterNode(self, controller, CONTROLLER + STANDBY, "controller"))
        role = "broker" if controller else "broker,controller"
        self.peers = [ClusterNode(self, "kafka", n + 1, role) for n in range(peers)]
        self.guests = [ClusterNode(self, guest, peers + n + 1, role) for n in range(guests)]

    def host(self, number):
        """Returns the address of a node's host."""
        return self.network.address(number) if self.network else "127.0.0.1"

    def newcomer(self, properties):
        """Returns another broker of the guests' kind, which is not started and not counted among them."""
        return ClusterNode(self, self.guest.target, NEWCOMER, "broker", properties)

    def new_controller(self):
        """Returns a controller of the guests' kind, which is not started and is to join the quorum."""
        joining = ClusterNode(self, self.guest.target, CONTROLLER + NEW_CONTROLLER, "controller",
                              {"controller.quorum.bootstrap.servers": f"127.0.0.1:{self.port}"})
        joining.properties.pop("controller.quorum.voters", None)
        self.controllers.append(joining)
        return joining

    @property
    def controller(self):
        return self.controllers[0]

    @property
    def brokers(self):
        return [*self.peers, *self.guests]

    @property
    def guest(self):
        return self.guests[0]

    def broker(self, number):
        return self.brokers[number - 1]

    def awake(self):
        return [b for b in self.brokers if b.running() and not b.frozen]

    @property
    def bootstrap(self):
        return ",".join(b.bootstrap for b in self.awake())

    # ---- starting and watching nodes

    def start(self):
        """Starts and thaws whatever does not run. Before the guests first join, the peers get the internal topics,
        which Moldau cannot lead yet."""
        if not self.controllers:
            return self.run(self.brokers)  # none is there before the others
        self.run([*self.controllers, *self.peers])
        if self.peers:
            known = self.look().topics
            for name in INTERNAL_TOPICS.keys() - known.keys():
                self.create_topic(name, replicas_on(self.peers, INTERNAL_PARTITIONS), INTERNAL_TOPICS[name])
        self.run(self.guests)

    def run(self, nodes):
        launched = []
        for node in nodes:
            if node.frozen:
                node.thaw()
            if node.process is None:
                launched.append((node, node.launch()))
        for node, started in launched:
            node.wait_for_answer(started)

    def make_whole(self):
        """Starts and thaws whatever does not run, and waits until every replica is in its ISR."""
        self.start()
        settle(self.what_is_missing)

    def what_is_missing(self):
        """Returns the fenced brokers, and the partitions that lack a leader or whose ISR lacks a replica.

        Asks every broker, because one that was frozen may answer from old metadata.
        """
        missing = set()
        for broker in self.awake():
            seen = self.look(broker)
            missing |= {f"{b} is fenced" for b in self.brokers if b.number not in seen.brokers}
            missing |= {f"{topic}-{p}: {state}" for topic, partitions in seen.topics.items()
                        for p, state in partitions.items()
                        if state.leader < 0 or set(state.isr) != set(state.replicas)}
        return sorted(missing)

    def check_nodes(self):
        """Fails if a node has exited by itself."""
        exited = [n for n in (*self.controllers, *self.brokers) if n.process is not None and not n.running()]
        said = [f"{n} exited with code {n.end(signal.SIGKILL, 1)}; its output:\n{n.said()}" for n in exited]
        if said:
            raise NodeFailed("\n".join(said))

    def close(self):
        for node in (*self.brokers, *self.controllers):
            node.end(signal.SIGKILL, TIMEOUT)

    def look(self, at=None):
        """Returns the Metadata (see requests.py) of the broker `at`, or of one that answers."""
        if at:
            return metadata_of(at.port, at.host)

        def of_any():
            for broker in self.awake():
                with contextlib.suppress(OSError):
                    return metadata_of(broker.port, broker.host, timeout=5)  # it may be unreachable

        return eventually(of_any, "a broker answers")

    # ---- an operator's work

    def tool(self, name, *args, at=None):
        """Runs one of Kafka's tools with the broker `at`, or all, as its bootstrap servers."""
        servers = ("--bootstrap-server", at.bootstrap if at else self.bootstrap)
        if name == "kafka-cluster":  # its subcommand comes first
            return self.tools.run(name, args[0], *servers, *args[1:])
        return self.tools.run(name, *servers, *args)

    def create_topic(self, name, replicas, configs=None):
        """Creates a topic, with a list of brokers for each partition, and waits until every running broker knows its
        leaders, and these serve it."""
        asked = self.awake()[0]
        error, reason = create_topic(asked.port, name, configs=configs, replicas=replicas, host=asked.host)
        if error:
            raise AssertionError(f"{name} cannot be created: {reason or error}")

        def unaware():
            leaders = {b: [p.leader for p in self.look(b).topics.get(name, {}).values()] for b in self.awake()}
            return [broker for broker, known in leaders.items() if min(known, default=-1) < 0]

        # A broker of either kind names itself as the leader before it has opened the log.
        def unserved():
            return [f"{name}-{p}" for b in self.awake() for p, state in self.look(b).topics[name].items()
                    if state.leader == b.number and error_of_list_offsets(b.port, name, p, -1, b.host) == NOT_LEADER_OR_FOLLOWER]

        settle(unaware)
        settle(unserved)

    def reassign(self, replicas):
        """Gives partitions new replicas, {(topic, partition): [broker]}, and waits until they have them."""
        plan = self.plan([{"topic": t, "partition": p, "replicas": brokers} for (t, p), brokers in replicas.items()],
                         version=1)
        self.tool("kafka-reassign-partitions", "--reassignment-json-file", plan, "--execute").ok()

        def unfinished():
            topics = self.look().topics
            return [f"{t}-{p}" for (t, p), brokers in replicas.items() if topics[t][p].replicas != brokers]

        settle(unfinished)

    def lead(self, topic, broker):
        """Makes a broker the leader of every partition of the topic of which it has a replica."""
        held = {p: s.replicas for p, s in self.look().topics[topic].items() if broker.number in s.replicas}
        self.reassign({(topic, p): sorted(replicas, key=lambda r: r != broker.number) for p, replicas in held.items()})
        plan = self.plan([{"topic": topic, "partition": p} for p in held])
        self.tool("kafka-leader-election", "--election-type", "preferred", "--path-to-json-file", plan).ok()
        settle(lambda: [f"{topic}-{p} is led by {s.leader}" for p, s in self.look().topics[topic].items()
                        if p in held and s.leader != broker.number])

    def plan(self, partitions, **more):
        """Writes a file that names partitions, as Kafka's tools want it, and returns its path."""
        path = self.folder / "partitions.json"
        path.write_text(json.dumps({**more, "partitions": partitions}))
        return path


def replicas_on(brokers, partitions):
    """Returns replicas on all these brokers for each partition. The brokers lead in turn."""
    ids = [b.number for b in brokers]
    return [ids[p % len(ids):] + ids[:p % len(ids)] for p in range(partitions)]
