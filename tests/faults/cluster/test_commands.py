"""`moldau cluster` watches and rearranges a cluster, whoever its controller is."""
import json
import subprocess

from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.cluster import NEWCOMER
from tests.harness.cluster_node import CONTROLLER
from tests.harness.node import moldau_binary
from tests.harness.traffic import check_replicas, produce

RECORDS = 3000


def begin(cluster, *words):
    return subprocess.Popen([moldau_binary(), *words, "--json", "-b", cluster.bootstrap], stdin=subprocess.DEVNULL,
                            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def result_of(process):
    """Returns the exit code and the last value that the command printed, which is an error if there is one."""
    out, errors = process.communicate(timeout=TIMEOUT)
    return process.returncode, json.loads((errors or out).splitlines()[-1])


def ask(cluster, *words):
    return result_of(begin(cluster, "cluster", *words))


def replicas(cluster, topic):
    return [state.replicas for _, state in sorted(cluster.look().topics[topic].items())]


def check_views(cluster):
    """The cluster is whole, and the newcomer leads two partitions."""
    code, status = ask(cluster, "status")
    equal((code, status["healthy"], status["controller"]), (0, True, CONTROLLER), f"the status {status}")
    ids = sorted([*(b.number for b in cluster.brokers), NEWCOMER])
    equal(status["brokers"], {"up": ids, "fenced": [], "missing": []}, "the brokers")
    newcomer = ask(cluster, "brokers")[1][-1]
    equal([newcomer[key] for key in ("broker", "rack", "fenced", "leaders", "replicas")], [NEWCOMER, f"rack-{NEWCOMER}", False, 2, 2], "broker")
    check(newcomer["size_bytes"] > RECORDS, newcomer)
    quorum = ask(cluster, "quorum")[1]
    equal((quorum["leader"], [v["node"] for v in quorum["voters"]]), (CONTROLLER, [CONTROLLER]), "the quorum")
    check(set(ids) <= {o["node"] for o in quorum["observers"] if o["lag"] < 100}, quorum)


def check_drain(cluster, newcomer):
    """Everything leaves the broker, which is then unregistered once it has stopped."""
    draining = begin(cluster, "cluster", "drain", str(NEWCOMER), "--unregister", "--throttle", "50MB")
    said = next((line for line in draining.stdout if "drained" in line), None)
    check(said, "the command ended before the broker was empty")
    equal(json.loads(said), {"broker": NEWCOMER, "drained": True, "voter": False, "stopped": False}, "the answer")
    check(not any(NEWCOMER in held for held in replicas(cluster, "arranged")), "the broker is not empty")
    newcomer.stop()
    equal(result_of(draining), (0, {"broker": NEWCOMER, "unregistered": True}), "the end of the drain")
    check(NEWCOMER not in [b["broker"] for b in ask(cluster, "brokers")[1]], "the broker is still registered")
    settings = result_of(begin(cluster, "topic", "describe", "arranged"))[1]["settings"]
    equal(settings["follower.replication.throttled.replicas"]["source"], "default", "the throttle after the move")
    check_replicas(cluster, "arranged")


def check_recipe(cluster):
    """`check` names what is wrong, and its commands mend it."""
    def wrong():
        return [one for one in ask(cluster, "check")[1] if one["topic"] == "arranged"]

    equal([one["setting"] for one in wrong()], ["replication.factor", "min.insync.replicas"], "what is wrong")
    for one in wrong():
        words = one["remedy"].split()[1:]
        equal(result_of(begin(cluster, *words))[0], 0, one["remedy"])
    eventually(lambda: not wrong(), "the topic follows the recipe")
    check_replicas(cluster, "arranged")


def check_settings(cluster):
    """`config` changes settings of all brokers, and `features` shows their levels."""
    equal(ask(cluster, "config", "--set", "log.retention.ms=123000")[0], 0, "setting a default")
    eventually(lambda: ask(cluster, "config")[1].get("log.retention.ms") == {"value": "123000", "source": "cluster"}, "the setting is shown")
    equal(ask(cluster, "config", "--unset", "log.retention.ms")[0], 0, "removing it")
    check("log.retension.ms" in ask(cluster, "config", "--set", "log.retension.ms=1")[1]["error"]["message"], "a misspelled setting is refused")
    check(ask(cluster, "features")[1]["metadata.version"]["level"] > 0, "the levels of features")


def check_outage(cluster):
    """With one of three brokers down nobody is hurt, with two down producers are; then the preferred replicas lead again."""
    first, second, third = cluster.brokers
    cluster.create_topic("led", [[second.number, first.number]], {"min.insync.replicas": "2"})
    second.stop()
    eventually(lambda: ask(cluster, "status")[1]["brokers"]["fenced"] == [second.number], "the broker is fenced")
    code, status = ask(cluster, "status")
    equal((code, status["under_min_isr"]), (1, [{"topic": "led", "partition": 0}]), f"the status {status}")
    error = ask(cluster, "reassign", "--topic", "led", "--to", f"{first.number},{second.number}")[1]["error"]["message"]
    check(f"broker {second.number} is fenced" in error, error)
    cluster.make_whole()
    equal(ask(cluster, "elect", "--topic", "led"), (0, {"elected": 1, "not_in_sync": 0}), "the election")
    eventually(lambda: cluster.look().topics["led"][0].leader == second.number, "the preferred replica leads")


def operate(cluster):
    cluster.make_whole()
    first, second, _ = (b.number for b in cluster.brokers)
    newcomer = cluster.newcomer({})
    newcomer.start()
    try:
        placed = [[NEWCOMER, first], [NEWCOMER, second], [first, second]]
        cluster.create_topic("arranged", placed, {"min.insync.replicas": "1"})
        produce(cluster.bootstrap, "arranged", RECORDS, 3)
        eventually(lambda: ask(cluster, "status")[1]["healthy"], "the cluster is healthy")
        check_views(cluster)
        code, refused = ask(cluster, "reassign", "--topic", "arranged", "--to", f"{first},77")
        equal((code, "77 does not exist" in refused["error"]["message"]), (1, True), f"the answer {refused}")
        equal(replicas(cluster, "arranged"), placed, "the replicas after a refusal")
        check_drain(cluster, newcomer)
    finally:
        newcomer.kill()
    check_recipe(cluster)
    check_settings(cluster)
    check_outage(cluster)


def test_of_moldau(world):
    """moldau cluster watches and rearranges a cluster of Moldau."""
    cluster = world.new_cluster(controller="moldau", peers=0, guests=3)
    cluster.start()
    operate(cluster)
