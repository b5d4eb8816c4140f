"""`moldau cluster elect --unclean` with many partitions at once."""
import subprocess

from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.node import moldau_binary


def test_many_partitions(world):
    """The command elects the largest running replica of each leaderless partition of a topic, or of the cluster."""
    cluster = world.new_cluster(controller="moldau", peers=0, brokers_under_test=4)
    cluster.start()
    first, empty, largest, lost = cluster.brokers

    def moldau(*args, stdin=""):
        return subprocess.run([moldau_binary(), *args, "-b", first.bootstrap], input=stdin, capture_output=True, text=True, timeout=TIMEOUT)

    def leaders(topic):
        return [partition.leader for _, partition in sorted(cluster.metadata(first).topics[topic].items())]

    for topic in ("a", "b"):
        cluster.create_topic(topic, [[empty.number, largest.number, lost.number]] * 2, {"min.insync.replicas": "1"})
    cluster.create_topic("gone", [[lost.number]])
    equal(moldau("cluster", "elect", "--unclean").stdout, "Every partition has a leader.\n", "the output for a healthy cluster")
    empty.stop()
    for topic in ("a", "b"):
        for partition in ("0", "1"):
            equal(moldau("produce", topic, "--partition", partition, stdin="kept\n").returncode, 0, "the exit code of produce")
    largest.stop()
    eventually(lambda: leaders("a") + leaders("b") == [lost.number] * 4, "the last broker leads")
    lost.kill()
    eventually(lambda: leaders("a") + leaders("b") == [-1] * 4, "the partitions have no leader")
    empty.start()
    largest.start()
    eventually(lambda: len(cluster.metadata(first).brokers) == 3, "the brokers are back")

    result = moldau("cluster", "elect", "--unclean", "--topic", "a")
    equal(result.returncode, 0, f"the exit code for a topic: {result}")
    equal([line.split()[:4] for line in result.stdout.splitlines()[1:3]],
          [[name, "Start", "broker", str(lost.number)] for name in ("a-0", "a-1")], "the listed partitions")
    eventually(lambda: leaders("a") == [largest.number] * 2, "the largest replicas lead")
    equal(leaders("b"), [-1, -1], "the leaders of the other topic")

    result = moldau("cluster", "elect", "--unclean")
    equal(result.returncode, 1, f"the exit code if a partition has no running replica: {result}")
    check("all replicas of gone-0 are down" in result.stderr and "for 2 of 3 partitions" in result.stdout, f"the output: {result}")
    eventually(lambda: leaders("b") == [largest.number] * 2, "the largest replicas lead")
