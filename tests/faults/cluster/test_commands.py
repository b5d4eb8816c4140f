"""`moldau cluster` inspects and manages a cluster, with either a Moldau or an Apache Kafka controller."""
import json
import subprocess

from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.cluster import NEW_BROKER
from tests.harness.cluster_node import CONTROLLER
from tests.harness.node import moldau_binary
from tests.harness.traffic import check_replicas, produce

RECORDS = 3000


def start_command(cluster, *args):
    return subprocess.Popen([moldau_binary(), *args, "--json", "-b", cluster.bootstrap], stdin=subprocess.DEVNULL,
                            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def result_of(process):
    """Returns the exit code and the last JSON value printed: from stderr if there is any, otherwise from stdout."""
    out, errors = process.communicate(timeout=TIMEOUT)
    return process.returncode, json.loads((errors or out).splitlines()[-1])


def cluster_command(cluster, *args):
    return result_of(start_command(cluster, "cluster", *args))


def replicas(cluster, topic):
    return [state.replicas for _, state in sorted(cluster.metadata().topics[topic].items())]


def check_views(cluster):
    """The cluster is healthy, and the new broker leads two partitions."""
    code, status = cluster_command(cluster, "status")
    equal((code, status["healthy"], status["controller"]), (0, True, CONTROLLER), f"the status {status}")
    ids = sorted([*(b.number for b in cluster.brokers), NEW_BROKER])
    equal(status["brokers"], {"up": ids, "fenced": [], "missing": []}, "the brokers")
    new_broker = cluster_command(cluster, "brokers")[1][-1]
    equal([new_broker[key] for key in ("broker", "rack", "fenced", "leaders", "replicas")], [NEW_BROKER, f"rack-{NEW_BROKER}", False, 2, 2], "broker")
    check(new_broker["size_bytes"] > RECORDS, new_broker)
    quorum = cluster_command(cluster, "quorum")[1]
    equal((quorum["leader"], [v["node"] for v in quorum["voters"]]), (CONTROLLER, [CONTROLLER]), "the quorum")
    check(set(ids) <= {o["node"] for o in quorum["observers"] if o["lag"] < 100}, quorum)


def check_drain(cluster, new_broker):
    """All replicas move off the broker, which is unregistered once it has stopped."""
    draining = start_command(cluster, "cluster", "drain", str(NEW_BROKER), "--unregister", "--throttle", "50MB")
    output = next((line for line in draining.stdout if "drained" in line), None)
    check(output, "the command exited before the broker was drained")
    equal(json.loads(output), {"broker": NEW_BROKER, "drained": True, "voter": False, "stopped": False}, "the output")
    check(not any(NEW_BROKER in replica_ids for replica_ids in replicas(cluster, "arranged")), "the broker is not empty")
    new_broker.stop()
    output, warnings = draining.communicate(timeout=TIMEOUT)  # it warns if this machine's disk is nearly full
    equal((draining.returncode, json.loads(output)), (0, {"broker": NEW_BROKER, "unregistered": True}), f"the result of the drain, after {warnings}")
    check(NEW_BROKER not in [b["broker"] for b in cluster_command(cluster, "brokers")[1]], "the broker is still registered")
    settings = result_of(start_command(cluster, "topic", "describe", "arranged"))[1]["settings"]
    equal(settings["follower.replication.throttled.replicas"]["source"], "default", "the throttle after the reassignment")
    check_replicas(cluster, "arranged")


def check_recommendations(cluster):
    """`check` reports unsafe settings, and the commands it suggests fix them."""
    def findings():
        return [finding for finding in cluster_command(cluster, "check")[1] if finding["topic"] == "arranged"]

    equal([finding["setting"] for finding in findings()], ["replication.factor", "min.insync.replicas"], "reported settings")
    for finding in findings():
        args = finding["remedy"].split()[1:]
        equal(result_of(start_command(cluster, *args))[0], 0, finding["remedy"])
    eventually(lambda: not findings(), "the topic has the recommended settings")
    check_replicas(cluster, "arranged")


def check_settings(cluster):
    """`config` changes cluster-wide broker configs, and `features` shows the feature levels."""
    equal(cluster_command(cluster, "config", "--set", "log.retention.ms=123000")[0], 0, "setting a default")
    eventually(lambda: cluster_command(cluster, "config")[1].get("log.retention.ms") == {"value": "123000", "source": "cluster"}, "the setting is shown")
    equal(cluster_command(cluster, "config", "--unset", "log.retention.ms")[0], 0, "removing the default")
    check("log.retension.ms" in cluster_command(cluster, "config", "--set", "log.retension.ms=1")[1]["error"]["message"], "a misspelled config was not rejected")
    check(cluster_command(cluster, "features")[1]["metadata.version"]["level"] > 0, "feature levels")


def check_outage(cluster):
    """A stopped broker shows as fenced and leaves a partition under min ISR. Once the broker is back, `elect`
    restores the preferred leader.
    """
    first, second, third = cluster.brokers
    cluster.create_topic("led", [[second.number, first.number]], {"min.insync.replicas": "2"})
    second.stop()
    eventually(lambda: cluster_command(cluster, "status")[1]["brokers"]["fenced"] == [second.number], "the broker is fenced")
    code, status = cluster_command(cluster, "status")
    equal((code, status["under_min_isr"]), (1, [{"topic": "led", "partition": 0}]), f"the status {status}")
    error = cluster_command(cluster, "reassign", "--topic", "led", "--to", f"{first.number},{second.number}")[1]["error"]["message"]
    check(f"broker {second.number} is fenced" in error, error)
    cluster.ensure_healthy()
    equal(cluster_command(cluster, "elect", "--topic", "led"), (0, {"elected": 1, "not_in_sync": 0}), "the election")
    eventually(lambda: cluster.metadata().topics["led"][0].leader == second.number, "the preferred replica leads")


def operate(cluster):
    cluster.ensure_healthy()
    first, second, _ = (b.number for b in cluster.brokers)
    new_broker = cluster.new_broker({})
    new_broker.start()
    try:
        assignment = [[NEW_BROKER, first], [NEW_BROKER, second], [first, second]]
        cluster.create_topic("arranged", assignment, {"min.insync.replicas": "1"})
        produce(cluster.bootstrap, "arranged", RECORDS, 3)
        eventually(lambda: cluster_command(cluster, "status")[1]["healthy"], "the cluster is healthy")
        check_views(cluster)
        code, rejection = cluster_command(cluster, "reassign", "--topic", "arranged", "--to", f"{first},77")
        equal((code, "77 does not exist" in rejection["error"]["message"]), (1, True), f"the error {rejection}")
        equal(replicas(cluster, "arranged"), assignment, "the replicas after a rejected reassignment")
        check_drain(cluster, new_broker)
    finally:
        new_broker.kill()
    check_recommendations(cluster)
    check_settings(cluster)
    check_outage(cluster)


def test_moldau_cluster(world):
    """`moldau cluster` inspects and manages a Moldau cluster."""
    cluster = world.new_cluster(controller="moldau", peers=0, brokers_under_test=3)
    cluster.start()
    operate(cluster)
