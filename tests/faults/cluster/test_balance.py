"""`moldau cluster balance`, the controller's balancer, and what the doctor says about them."""
import collections
import json
import os
import pty
import subprocess

import pytest

from tests.faults.cluster.test_commands import cluster_command, replicas, result_of, start_command
from tests.harness.checks import TIMEOUT, check, equal, eventually, settle
from tests.harness.cluster import replicas_on
from tests.harness.cluster_node import ClusterNode
from tests.harness.node import moldau_binary
from tests.harness.traffic import LIBRDKAFKA, Traffic, check_replicas, produce

BALANCE = ("balance", "--sample", "0", "--max-disk-percent", "100")  # however full this machine's disk is
STALLED = (*BALANCE, "--throttle", "1", "--max-moves", "2")
SMALL_FETCHES = {"replica.fetch.max.bytes": "1000"}  # a throttle cannot split a fetch
BALANCER = {"moldau.balancer.enable": "true", "moldau.balancer.interval.ms": "500"}


def move_data(node, volume):
    directory = volume.path / node.directory.name
    directory.mkdir()
    node.data.symlink_to(directory)
    node.properties["log.dirs"] = str(directory)  # kafka-storage refuses to format a symbolic link on some JDKs


def add_broker(cluster, properties=None):
    broker = ClusterNode(cluster, cluster.broker_under_test.target, len(cluster.brokers) + 1, "broker", properties)
    cluster.brokers_under_test.append(broker)
    return broker


def uneven(cluster, brokers):
    """Returns the replica and leader counts that are not within 10% of the mean, or next to it."""
    states = [state for topic in cluster.metadata().topics.values() for state in topic.values()]
    found = []
    for counts in (collections.Counter(b for s in states for b in s.replicas), collections.Counter(s.leader for s in states)):
        mean = counts.total() / len(brokers)
        if set(counts) != set(brokers) or any(abs(count - mean) > max(0.99, mean / 10) for count in counts.values()):
            found.append(counts)
    return found


def throttles(cluster):
    settings = cluster_command(cluster, "config")[1]
    for topic in cluster.metadata().topics:
        described = result_of(start_command(cluster, "topic", "describe", topic))[1]["settings"]
        settings |= {key: entry for key, entry in described.items() if entry["source"] != "default"}
    return {key: entry["value"] for key, entry in settings.items() if "throttled" in key or "alter.log.dirs" in key}


def moving(cluster):
    return [move for move in cluster_command(cluster, "reassign", "--list")[1] if move["topic"] == "orders"]


def pitfalls(cluster):
    return {finding["pitfall"] for finding in result_of(start_command(cluster, "doctor"))[1]["findings"]}


def balance(cluster, *args):
    process = start_command(cluster, "cluster", *args)
    out, errors = process.communicate(timeout=TIMEOUT)
    equal(process.returncode, 0, f"the exit code, after {errors}")
    return json.loads(out.splitlines()[0])


def check_error(outcome, text):
    check(outcome[0] == 1 and text in outcome[1]["error"]["message"], outcome)


def read_until(terminal, text):
    output = ""
    while text not in output:
        try:
            output += os.read(terminal, 4096).decode()
        except OSError as error:
            raise AssertionError(f"the command exited without printing {text!r}: {output}") from error
    return output


def with_empty_broker(world, properties=None, **options):
    """Returns a cluster with data on brokers 1 to 3, and an empty broker 4. `options` are those of Cluster."""
    volume = world.new_volume("disk", 256)  # plans and findings depend on the free space
    cluster = world.new_cluster(peers=0, brokers_under_test=3, **options)
    for node in (*cluster.controllers, *cluster.brokers):
        node.properties |= properties or {}
        move_data(node, volume)
    cluster.ensure_healthy()
    cluster.create_topic("orders", replicas_on(cluster.brokers, 8))
    for _ in range(10):  # ten batches or more in each partition
        produce(cluster.bootstrap, "orders", 800, 8)
    move_data(add_broker(cluster, SMALL_FETCHES), volume)
    cluster.ensure_healthy()
    return cluster


@pytest.fixture
def grown(world):
    return with_empty_broker(world, controller=None)


def start_stalled(cluster, *args):
    process = start_command(cluster, "cluster", *STALLED, *args)
    eventually(lambda: moving(cluster) or process.poll() is not None, "a partition is moving")
    check(process.poll() is None, "the command has exited")
    return process


def grow_and_shrink(cluster):
    cluster.ensure_healthy()
    cluster.create_topic("orders", replicas_on(cluster.brokers, 12), {"min.insync.replicas": "2"})
    with Traffic(cluster, "orders", librdkafka=(*LIBRDKAFKA, {"kind": "member", "name": "member", "group": "billing"})) as traffic:
        for _ in range(3):
            add_broker(cluster)
        cluster.ensure_healthy()
        plan = balance(cluster, "balance", "--sample", "1s", "--max-disk-percent", "100")
        check(sum(broker["before"]["bytes_per_second"] for broker in plan["brokers"]) > 0, "no traffic was measured")
        settle(lambda: uneven(cluster, range(1, 7)))
        traffic.await_writes()
        balance(cluster, *BALANCE, "--drain", "4,5,6")
        settle(lambda: uneven(cluster, range(1, 4)))
        for _ in range(3):
            cluster.brokers_under_test.pop().stop()
        traffic.await_writes()
        traffic.finish()
    equal(throttles(cluster), {}, "the throttles")


def test_three_to_six_nodes_and_back_under_load(world):
    """No delivery fails, and no record is lost, duplicated or reordered."""
    grow_and_shrink(world.new_cluster(controller=None, peers=0, brokers_under_test=3))


def interrupt_and_resume(cluster):
    check("imbalance" in pitfalls(cluster), "the doctor overlooks the empty broker")
    before = replicas(cluster, "orders")
    first = start_stalled(cluster)
    second = start_command(cluster, "cluster", *BALANCE)
    drain = start_command(cluster, "cluster", "drain", "4")
    check("moves in progress" in pitfalls(cluster), "the doctor overlooks the moves")
    check_error(result_of(second), "another moldau cluster balance is running")
    check_error(result_of(drain), "moldau cluster balance is running")
    canceled = [move["partition"] for move in moving(cluster)]
    first.terminate()  # handled like SIGINT, which a suite that runs in the background inherits as ignored
    equal(result_of(first)[0], 130, "the exit code")
    settle(lambda: moving(cluster) or throttles(cluster))
    settle(lambda: [p for p in canceled if replicas(cluster, "orders")[p] != before[p]])

    killed = start_stalled(cluster)
    killed.kill()
    killed.communicate()
    eventually(lambda: throttles(cluster), "the moves continue throttled")
    balance(cluster, *BALANCE)
    settle(lambda: uneven(cluster, range(1, 5)) or throttles(cluster))
    equal(balance(cluster, *BALANCE, "--dry-run")["moves"], [], "the next plan")
    equal(pitfalls(cluster) & {"imbalance", "moves in progress", "forgotten throttle"}, set(), "the doctor's findings")
    check_replicas(cluster, "orders")


def test_interrupt_resume_and_second_balancer(grown):
    interrupt_and_resume(grown)


def test_impossible_plans_and_a_dying_broker_lose_no_replica(grown):
    check_error(cluster_command(grown, *BALANCE, "--drain", "1,2"), "too few brokers are eligible")
    check_error(cluster_command(grown, *BALANCE, "--drain", "7"), "broker 7 does not exist")
    process = start_stalled(grown, "--timeout", "15s")
    grown.broker(4).kill()
    check_error(result_of(process), "stopped because broker 4 is down")
    settle(lambda: moving(grown) or throttles(grown))
    equal({frozenset(state.isr) for state in grown.metadata().topics["orders"].values()}, {frozenset({1, 2, 3})}, "the ISRs")


def test_terminal_output_and_forgotten_throttle(grown):
    terminal, process_side = pty.openpty()
    process = subprocess.Popen([moldau_binary(), "cluster", *STALLED, "-y", "-b", grown.bootstrap], stdout=process_side, stderr=process_side)
    os.close(process_side)
    output = read_until(terminal, " moves, ")  # the progress bar
    eventually(lambda: moving(grown), "a partition is moving")
    process.kill()
    process.wait()
    os.close(terminal)
    check(all(text in output for text in ("BROKER", " MiB -> ", "The plan moves ", "---]")), output)
    cluster_command(grown, "reassign", "--cancel")
    eventually(lambda: "forgotten throttle" in pitfalls(grown), "the doctor reports the throttle")
    equal(cluster_command(grown, "reassign", "--unthrottle")[0], 0, "the doctor's remedy")
    settle(lambda: throttles(grown))


def test_a_standing_throttle_is_preserved(grown):
    standing = {"leader.replication.throttled.rate": "90000000", "leader.replication.throttled.replicas": "*"}
    cluster_command(grown, "config", "--set", "leader.replication.throttled.rate=90000000")
    result_of(start_command(grown, "topic", "alter", "orders", "--set", "leader.replication.throttled.replicas=*"))
    eventually(lambda: throttles(grown) == standing, "the throttle is set")
    code, warning = cluster_command(grown, *BALANCE)
    check(code == 0 and "overrides --throttle" in str(warning), warning)
    settle(lambda: uneven(grown, range(1, 5)))
    eventually(lambda: throttles(grown) == standing, "only the standing throttle remains")


def test_dedicated_controller_fills_a_new_broker_and_replaces_a_lost_one(world):
    cluster = with_empty_broker(world, BALANCER, controller="moldau")
    settle(lambda: uneven(cluster, range(1, 5)) or throttles(cluster))
    check_error(cluster_command(cluster, *BALANCE), "the controller is already balancing")
    check_error(cluster_command(cluster, "drain", "1"), "would refill broker 1")
    cluster.broker(2).kill()
    eventually(lambda: "moldau_balancer_blocked 1" in cluster.controller.http("/metrics"), "the balancer pauses")
    cluster_command(cluster, "config", "--set", "moldau.balancer.broker.timeout.ms=1000")
    settle(lambda: [ids for ids in replicas(cluster, "orders") if set(ids) != {1, 3, 4}] or throttles(cluster))
    check_replicas(cluster, "orders")


def test_controller_replaces_the_replicas_of_a_failed_disk(world):
    cluster = world.new_cluster(controller="moldau", peers=0, brokers_under_test=3)
    broker, volume = cluster.broker(2), world.new_volume("failing", 64)
    broker.properties["log.dirs"] = f"{broker.data},{volume.path}/data"
    cluster.ensure_healthy()
    cluster.create_topic("orders", [[1, 2]] * 6, {"min.insync.replicas": "1", "flush.messages": "1"})
    produce(cluster.bootstrap, "orders", 60, 6)
    check(volume.inject_failure(), "cannot inject the disk failure")
    produce(cluster.bootstrap, "orders", 60, 6)

    def out_of_sync():
        return [state for state in cluster.metadata().topics["orders"].values() if set(state.isr) != set(state.replicas)]

    eventually(out_of_sync, "the replicas on the failed disk are offline")
    check("failed disk" in pitfalls(cluster), "the doctor does not report the disk")
    cluster_command(cluster, "config", "--set", "moldau.balancer.enable=true", "--set", "moldau.balancer.interval.ms=500",
                    "--set", "moldau.balancer.max.disk.percent=100", "--set", "moldau.balancer.broker.timeout.ms=1000")
    settle(lambda: out_of_sync() or throttles(cluster))


def test_controller_avoids_and_relieves_a_full_disk(world):
    cluster = world.new_cluster(controller="moldau", peers=0, brokers_under_test=2)
    volumes = only, crowded, spacious = [world.new_volume(name, 64) for name in ("only", "crowded", "spacious")]
    for broker, disks in zip(cluster.brokers, ([only], [crowded, spacious])):
        broker.properties |= {"log.dirs": ",".join(f"{disk.path}/data" for disk in disks), "metadata.log.dir": str(broker.data)}
    cluster.ensure_healthy()
    cluster.create_topic("orders", [[1]] * 4)
    produce(cluster.bootstrap, "orders", 3000, 4)

    def has_logs(*expected):
        return lambda: tuple(len(list(volume.path.glob("data/orders-?"))) for volume in volumes) == expected

    crowded.fill(leave_bytes=4 << 20)
    cluster_command(cluster, "config", "--set", "moldau.balancer.enable=true", "--set", "moldau.balancer.interval.ms=500")
    eventually(has_logs(2, 0, 2), "the new replicas avoid the crowded disk")
    settle(lambda: throttles(cluster))
    crowded.free_up_space()
    spacious.fill(leave_bytes=4 << 20)
    eventually(has_logs(2, 2, 0), "they move to the broker's other disk")
    only.fill(leave_bytes=4 << 20)
    eventually(has_logs(0, 4, 0), "a broker without another disk loses its replicas")


def with_small_disks(world):
    """Returns three brokers and their disks. Brokers 1 and 2 have six partitions of 1 MB each."""
    cluster = world.new_cluster(controller="moldau", peers=0, brokers_under_test=3)
    volumes = [world.new_volume(f"disk-{broker.number}", 64) for broker in cluster.brokers]
    for broker, volume in zip(cluster.brokers, volumes):
        broker.properties |= {"log.dirs": f"{volume.path}/data", "metadata.log.dir": str(broker.data),
                              "log.segment.delete.delay.ms": "5000"}
    cluster.ensure_healthy()
    cluster.create_topic("orders", [[1], [2]] * 6)
    produce(cluster.bootstrap, "orders", 9000, 12)
    return cluster, volumes


def test_a_second_run_does_not_relieve_a_disk_again(world):
    cluster, volumes = with_small_disks(world)
    volumes[0].fill(leave_bytes=5 << 20)
    arguments = ("balance", "--sample", "0", "--tolerance", "100")
    check(balance(cluster, *arguments)["bytes"] > 0, "nothing has moved")
    equal(balance(cluster, *arguments, "--dry-run")["bytes"], 0, "the bytes of the next plan")


def start_stalled_relief(world):
    """Returns a cluster, the destination of a move between its broker's directories, and the command that waits for it."""
    cluster = world.new_cluster(controller="moldau", peers=0, brokers_under_test=1)
    full, spacious = [world.new_volume(name, 64) for name in ("full", "spacious")]
    cluster.broker(1).properties |= SMALL_FETCHES | {
        "log.dirs": f"{full.path}/data,{spacious.path}/data", "metadata.log.dir": str(cluster.broker(1).data),
        "log.segment.delete.delay.ms": "3000", "offsets.topic.replication.factor": "1"}
    cluster.ensure_healthy()
    cluster.create_topic("orders", [[1]] * 6)
    produce(cluster.bootstrap, "orders", 15000, 6)
    full.fill(leave_bytes=5 << 20)
    process = start_command(cluster, "cluster", "balance", "--sample", "0", "--throttle", "1")
    eventually(lambda: list(spacious.path.glob("data/orders-*-future")), "a replica is moving")
    eventually(lambda: {move["directory"] for move in moving(cluster)} == {f"{spacious.path}/data"}, "the move is listed")
    return cluster, spacious, process


def test_a_resumed_run_does_not_relieve_a_disk_again(world):
    cluster, _, killed = start_stalled_relief(world)
    killed.kill()
    killed.communicate()
    equal(balance(cluster, "balance", "--sample", "0")["bytes"], 0, "the bytes of the next plan")


@pytest.mark.parametrize("cause, message", [("canceled", "was canceled"), ("full", "short of disk space")])
def test_an_unfinished_move_between_directories_is_reported(world, cause, message):
    cluster, destination, process = start_stalled_relief(world)
    if cause == "canceled":
        equal(cluster_command(cluster, "reassign", "--cancel"), (0, {"cancelled": 1}), "the cancellation")
    else:
        destination.fill(leave_bytes=4 << 20)
    check_error(result_of(process), message)
    settle(lambda: moving(cluster) or throttles(cluster))


def test_drain_avoids_a_full_disk(world):
    cluster, volumes = with_small_disks(world)
    volumes[2].fill(leave_bytes=8 << 20)
    equal(cluster_command(cluster, "drain", "1")[0], 0, "the exit code")
    settle(lambda: [ids for ids in replicas(cluster, "orders") if ids != [2]])


def test_a_broker_with_hidden_topics_is_not_declared_empty(world):
    cluster = world.new_cluster(controller=None, peers=0, brokers_under_test=3)
    for broker in cluster.brokers:
        broker.properties |= {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                              "allow.everyone.if.no.acl.found": "true"}
    cluster.ensure_healthy()
    cluster.create_topic("secret", [[3]])
    equal(result_of(start_command(cluster, "acl", "add", "alice", "--producer", "--topic", "secret"))[0], 0, "adding an ACL")
    settle(lambda: [broker for broker in cluster.brokers if cluster.metadata(broker).topics])
    for command in (("drain", "3"), (*BALANCE, "--drain", "3")):
        check_error(cluster_command(cluster, *command), "not authorized to describe")


def test_a_waiting_drain_excludes_a_balance_but_not_another_drain(grown):
    balance(grown, *BALANCE)  # creates the offsets topic
    waiting = start_command(grown, "cluster", "drain", "4", "--unregister")
    check(any("drained" in line for line in waiting.stdout), "the drain has failed")
    refused = start_command(grown, "cluster", *BALANCE)
    equal(cluster_command(grown, "drain", "4")[0], 0, "the exit code of a second drain")
    check_error(result_of(refused), "or a drain")
    grown.brokers_under_test.pop().stop()
    equal(result_of(waiting)[0], 0, "the exit code")


def test_a_resumed_drain_replaces_and_removes_the_throttle_of_the_killed_one(grown):
    killed = start_command(grown, "cluster", "drain", "3", "--throttle", "1")
    eventually(lambda: moving(grown), "a partition is moving")
    killed.kill()
    killed.communicate()
    equal(cluster_command(grown, "drain", "3", "--dry-run")[0], 0, "the exit code of a dry run, which must not wait for the moves")
    code, result = cluster_command(grown, "drain", "3", "--throttle", "50MB")
    equal(code, 0, f"the exit code after {result}")
    settle(lambda: throttles(grown))


@pytest.mark.parametrize("command", [("drain", "3"), ("reassign", "--from", "3")], ids=lambda command: command[0])
def test_an_outdated_plan_does_not_change_the_replication_factor(grown, command):
    terminal, process_side = pty.openpty()
    process = subprocess.Popen([moldau_binary(), "cluster", *command, "-b", grown.bootstrap], stdin=process_side, stdout=process_side, stderr=process_side)
    os.close(process_side)
    read_until(terminal, "[y/N]")
    equal(cluster_command(grown, "reassign", "--topic", "orders", "--replication-factor", "4", "--wait")[0], 0, "the exit code of the change")
    os.write(terminal, b"y\n")
    read_until(terminal, "Run the command again")
    equal(process.wait(TIMEOUT), 1, "the exit code")
    os.close(terminal)
    settle(lambda: [ids for ids in replicas(grown, "orders") if len(ids) != 4])


def test_a_drain_warns_about_a_throttle_that_it_leaves(grown):
    result_of(start_command(grown, "topic", "alter", "orders", "--set", "leader.replication.throttled.replicas=0:3"))
    eventually(lambda: throttles(grown), "the throttle is set")
    code, warning = cluster_command(grown, "drain", "3")
    check(code == 0 and "--unthrottle" in str(warning), warning)
