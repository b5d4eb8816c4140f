"""Adding and removing voters in a dynamic quorum (KIP-853)."""
import re
import subprocess

from tests.faults.cluster.test_commands import cluster_command
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.cluster import replicas_on


def check_take_over(cluster, survivor, lost):
    """All disks but one are lost. After `storage take-over` the survivor continues alone, and the other nodes rejoin
    it.
    """
    subprocess.run([survivor.program, "topic", "delete", "without-the-first", "--yes", "-b", survivor.bootstrap], check=True)  # the survivor has no replica of this topic
    cluster.create_topic("kept", replicas_on(cluster.brokers, 3))
    records = [f"key-{i}:{i}" for i in range(300)]
    subprocess.run([survivor.program, "produce", "kept", "-K", ":", "-b", survivor.bootstrap], input="\n".join(records), text=True, check=True)
    for node in [*lost, survivor]:
        node.kill()
    for node in lost:
        node.wipe()
    subprocess.run([survivor.program, "storage", "take-over", "--yes", "-c", survivor.properties_file], check=True)
    cluster.start()
    # The previous leaders may have had more records than the survivor, so the survivor can lead only after an explicit
    # unclean election.
    eventually(lambda: all(p.leader < 0 for p in cluster.metadata(survivor).topics["kept"].values()), "the partitions have no leader")
    for partition in range(3):
        subprocess.run([survivor.program, "cluster", "elect", "--unclean", "--yes", "--topic", "kept", "--partition", str(partition),
                        "-b", survivor.bootstrap], check=True, timeout=TIMEOUT)
    cluster.ensure_healthy()
    for node in lost:
        subprocess.run([survivor.program, "cluster", "add-voter", str(node.number), "-b", survivor.bootstrap], check=True, timeout=TIMEOUT)
    survivor.kill()
    cluster.create_topic("without-the-survivor", replicas_on(lost, 2))
    cluster.ensure_healthy()
    check({"kept", "without-the-survivor"} <= cluster.metadata().topics.keys(), cluster.metadata().topics)
    read = subprocess.run([survivor.program, "consume", "kept", "--from-beginning", "--until-end", "-f", r"%k:%v\n", "-b", cluster.bootstrap],
                          capture_output=True, text=True, check=True)
    equal(sorted(read.stdout.split()), sorted(records), "records that the survivor had replicated")


def test_grow_quorum(world):
    """kafka-metadata-quorum grows the quorum from one voter to three. The quorum then survives the loss of the
    original voter.
    """
    cluster = world.new_cluster(controller=None, peers=0, brokers_under_test=3)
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
    cluster.ensure_healthy()
    subprocess.run([first.program, "cluster", "add-voter", "1", "-b", others[0].bootstrap], check=True, timeout=TIMEOUT)
    check_take_over(cluster, first, others)


def test_listing_more_voters_does_not_leave_a_quorum_of_one(world):
    """The first node has formatted itself as the only voter. It refuses the longer list, and its advice works."""
    cluster = world.new_cluster(controller=None, peers=0, brokers_under_test=3)
    first, key = cluster.broker(1), "controller.quorum.voters"
    voters = first.properties[key]
    first.properties[key] = voters.split(",")[0]
    first.start()
    cluster.create_topic("orders", [[1]])
    first.stop()
    first.properties[key] = voters
    refused = subprocess.run(first.command(), capture_output=True, text=True, timeout=TIMEOUT)
    check(refused.returncode != 0 and "controller.quorum.auto.join.enable=true" in refused.stderr, refused)
    for node in cluster.brokers:
        del node.properties[key]
        node.properties |= {"controller.quorum.bootstrap.servers": re.sub(r"\d+@", "", voters),
                            "controller.quorum.auto.join.enable": "true"}
    cluster.ensure_healthy()
    eventually(lambda: len(cluster_command(cluster, "quorum")[1]["voters"]) == 3, "all nodes are voters")
    check("orders" in cluster.metadata(cluster.broker(3)).topics, "the topic is lost")


def test_the_first_startup_names_a_voter_with_the_wrong_id(world):
    first, second = world.new_cluster(controller=None, peers=0, brokers_under_test=2).brokers
    second.properties["node.id"] = "1"
    first.launch()
    second.launch()
    eventually(lambda: "has node.id=1, but controller.quorum.voters lists it as 2" in first.log_file.read_text(), "node 1 says why it waits")
