"""Voters that come and go."""
import subprocess

from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.cluster import replicas_on


def check_take_over(cluster, survivor, lost):
    """All disks but one are lost. Its node goes on alone when it is told to, and the others join it."""
    subprocess.run([survivor.program, "topic", "delete", "without-the-first", "--yes", "-b", survivor.bootstrap], check=True)  # no copy here
    cluster.create_topic("kept", replicas_on(cluster.brokers, 3))
    records = [f"key-{i}:{i}" for i in range(300)]
    subprocess.run([survivor.program, "produce", "kept", "-K", ":", "-b", survivor.bootstrap], input="\n".join(records), text=True, check=True)
    for node in [*lost, survivor]:
        node.kill()
    for node in lost:
        node.wipe()
    subprocess.run([survivor.program, "storage", "take-over", "--yes", "-c", survivor.properties_file], check=True)
    cluster.start()
    # The last leaders may have had more than the survivor, so it leads only if an operator says so.
    eventually(lambda: all(p.leader < 0 for p in cluster.look(survivor).topics["kept"].values()), "the lost nodes are missed")
    for partition in range(3):
        subprocess.run([survivor.program, "cluster", "elect", "--unclean", "--yes", "--topic", "kept", "--partition", str(partition),
                        "-b", survivor.bootstrap], check=True, timeout=TIMEOUT)
    cluster.make_whole()
    for node in lost:
        subprocess.run([survivor.program, "cluster", "add-voter", str(node.number), "-b", survivor.bootstrap], check=True, timeout=TIMEOUT)
    survivor.kill()
    cluster.create_topic("without-the-survivor", replicas_on(lost, 2))
    cluster.make_whole()
    check({"kept", "without-the-survivor"} <= cluster.look().topics.keys(), cluster.look().topics)
    read = subprocess.run([survivor.program, "consume", "kept", "--from-beginning", "--until-end", "-f", r"%k:%v\n", "-b", cluster.bootstrap],
                          capture_output=True, text=True, check=True)
    equal(sorted(read.stdout.split()), sorted(records), "the records of which the survivor had a copy")


def test_growing(world):
    """One node becomes a quorum of three with Apache Kafka's tool, and goes on without the first."""
    cluster = world.new_cluster(controller=None, peers=0, guests=3)
    first, *others = cluster.brokers
    for node in cluster.brokers:
        del node.properties["controller.quorum.voters"]
        node.properties["controller.quorum.bootstrap.servers"] = f"127.0.0.1:{first.port + 1}"
    cluster.start()
    for node in others:
        world.tools.run("kafka-metadata-quorum", "--command-config", node.properties_file, "--bootstrap-server", first.bootstrap,
                        "add-controller").ok()
    voters = world.tools.run("kafka-metadata-quorum", "--bootstrap-server", first.bootstrap, "describe", "--status").ok()
    check(all(f'"id": {node.number},' in voters.split("CurrentObservers")[0] for node in cluster.brokers), voters)
    first.kill()
    cluster.create_topic("without-the-first", replicas_on(others, 2))
    subprocess.run([first.program, "cluster", "remove-voter", "1", "-b", others[0].bootstrap], check=True, timeout=TIMEOUT)
    first.wipe()
    first.properties["controller.quorum.bootstrap.servers"] = ",".join(f"127.0.0.1:{n.port + 1}" for n in cluster.brokers)
    cluster.make_whole()
    subprocess.run([first.program, "cluster", "add-voter", "1", "-b", others[0].bootstrap], check=True, timeout=TIMEOUT)
    check_take_over(cluster, first, others)
