"""The chart's life cycle under Helm and Kubernetes' own controllers, with real nodes."""
import json
import shutil
import time
import urllib.error

import confluent_kafka
import pytest

from tests.clients.packages.kubernetes.control_plane import CORE
from tests.clients.packages.kubernetes.release import Release
from tests.clients.packages.test_chart import PRODUCTION
from tests.harness.checks import check, equal, eventually

pytestmark = pytest.mark.qualify("each test starts a Kubernetes control plane, and takes a minute or more")


@pytest.fixture
def release(world):
    return Release(world)


def install(release, *options):
    release.apply(*options)
    release.wait_for_rollout()
    release.moldau("topic create orders --partitions 6")


def out_of_sync(release, at):
    return {broker for partition in release.partitions(at) for broker in partition["replicas"] if broker not in partition["isr"]}


def take_down_first_pod(release):
    release.kubelet.held_down.add("moldau-0")
    release.pod(0).kill()
    eventually(lambda: out_of_sync(release, 1) == out_of_sync(release, 2) == {1}, "broker 1 is out of sync")


def check_waits(pod):
    eventually(lambda: "not in sync: 1. Waiting" in pod.log.read_text() or not pod.is_running(), f"{pod.name} is deleted")
    time.sleep(8)
    check(pod.is_running(), f"{pod.name} stopped while broker 1 was out of sync")


def test_api_server_accepts_production_values(release):
    release.secure()
    release.kubelet.closing.set()
    release.api.call("POST", f"{CORE}/serviceaccounts", {"metadata": {"name": "kafka"}})
    release.api.call("POST", "/apis/scheduling.k8s.io/v1/priorityclasses", {"metadata": {"name": "storage"}, "value": 1000})
    release.helm("install", "moldau", release.chart, "--values", PRODUCTION, "--set", "serviceMonitor.enabled=false")
    eventually(lambda: len(release.api.get(f"{CORE}/pods")["items"]) == 6, "all pods are admitted")


def test_rollout(release):
    """In the middle of a rollout, a pod that is not yet updated goes down. The StatefulSet controller ignores that."""
    install(release)
    kubelet, stops = release.kubelet, []
    kubelet.before_sigterm = lambda name: stops.append((name, out_of_sync(release, name[-1])))
    with release.traffic():
        second, third = release.pod(1), release.pod(2)
        kubelet.held_unready.add("moldau-2")
        release.values["properties"]["log.retention.ms"] = 604800000
        release.apply()
        eventually(lambda: release.pod(2) is not third and release.pod(2).probe(), "pod 2 is updated and in sync")
        take_down_first_pod(release)
        kubelet.held_unready.clear()
        check_waits(second)
        with pytest.raises(urllib.error.HTTPError, match="429"):
            release.api.call("POST", f"{CORE}/pods/moldau-2/eviction",
                             {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "moldau-2"}})
        kubelet.held_down.clear()
        release.wait_for_rollout()
    equal(stops, [(f"moldau-{n}", set()) for n in (2, 1, 0)], "the stopped pods, and the brokers that were then out of sync")
    equal(json.loads(release.moldau("--json cluster config --broker 1"))["log.retention.ms"]["value"], "604800000", "the retention")


def test_nothing_waits_forever(release):
    """A broken cluster can be upgraded, a waiting pod released, a degraded cluster uninstalled, and all started again."""
    release.kubelet.has_zones = False
    release.values["racks"] = {"enabled": True}
    release.apply("--set", "nodes=4")
    eventually(lambda: len(release.api.endpoints("moldau-nodes")[0]) == 4, "the pods exist")
    with pytest.raises(AssertionError, match="pre-upgrade"):
        release.apply()
    check("Repair the cluster before" in release.pod("drain").log.read_text(), "the job gives advice")
    eventually(lambda: "set racks.enabled=false" in release.pod(0).log.read_text(), "the pod gives advice")
    del release.values["racks"]
    release.apply("--set", "nodes=4")
    for ordinal in range(3):
        release.api.call("DELETE", f"{CORE}/pods/moldau-{ordinal}")
    release.wait_for_rollout()
    install(release)
    release.pod(0).execute("echo 1 | moldau produce orders")

    take_down_first_pod(release)
    third = release.pod(2)
    release.api.call("DELETE", f"{CORE}/pods/moldau-2")
    check_waits(third)
    third.execute("touch /tmp/stop-now")
    eventually(lambda: release.pod(2) is not third and release.pod(2).probe(), "pod 2 is replaced")

    release.helm("uninstall", "moldau")
    eventually(lambda: not release.api.get(f"{CORE}/pods")["items"], "all pods are gone")
    release.kubelet.held_down.clear()
    release.secure()
    release.apply("--set", "rollout.maxWaitSeconds=1")
    release.wait_for_rollout()
    equal(release.records(), ["1"], "the records")

    take_down_first_pod(release)
    third = release.pod(2)
    release.api.call("DELETE", f"{CORE}/pods/moldau-2")
    eventually(lambda: "rollout.maxWaitSeconds has passed" in third.log.read_text(), "pod 2 gives up")


def test_scaling(release):
    release.secure()
    release.values |= {"racks": {"enabled": True}, "scaling": {"throttle": "50MB"}}
    install(release)
    stops = []
    release.kubelet.before_sigterm = lambda name: stops.append((name, release.brokers()[int(name[-1]) + 1]["replicas"]))

    def fill_new_brokers():
        # The controller learns from a heartbeat that a cordon is lifted.
        release.pod(0).execute("until moldau cluster reassign --topic orders --to 3,4,5 --yes --throttle 50MB; do sleep 1; done")
        eventually(lambda: [broker["replicas"] for broker in release.brokers().values()] == [0, 0, 6, 6, 6], "the replicas have moved")

    with release.traffic():
        release.apply("--set", "nodes=5")
        release.wait_for_rollout()
        equal([broker["rack"][-1] for broker in release.brokers().values()], list("abcab"), "the racks")
        for change, advice in (("controllers=5", "Set controllers=3"), ("nodes=2", "keep at least 3"),
                               ("nodes=1,controllers=1", "Set controllers=3"), ("tls.secretName=,login.secretName=", "helm uninstall")):
            with pytest.raises(AssertionError, match=advice):
                release.apply("--set", f"nodes=5,{change}")

        release.moldau("topic create wide --replication-factor 4")
        with pytest.raises(AssertionError, match="pre-upgrade"):
            release.apply()
        check("keep more nodes" in release.pod("drain").log.read_text(), "the job gives advice")
        release.moldau("topic delete wide --yes")
        equal(stops, [], "the stopped pods")

        fill_new_brokers()
        release.apply()
        release.wait_for_rollout()
        equal(list(release.brokers()), [1, 2, 3], "the registered brokers")

        release.apply("--set", "nodes=5")  # on the retained volumes
        release.wait_for_rollout()
        fill_new_brokers()
        release.helm("rollback", "moldau")
        release.wait_for_rollout()
        equal(list(release.brokers()), [1, 2, 3], "the registered brokers")
    equal(sorted(stops), [("moldau-3", 0)] * 2 + [("moldau-4", 0)] * 2, "the stopped pods, and their replicas")
    equal([sorted(partition["isr"]) for partition in release.partitions()], [[1, 2, 3]] * 6, "the ISRs")


def test_scale_down_resumes_after_a_timeout(release):
    release.values |= {"nodes": 1, "controllers": 1, "scaling": {"throttle": "500KB"}}
    release.apply("--set", "nodes=2")
    release.wait_for_rollout()
    release.moldau("topic create orders --partitions 1 --replication-factor 1")
    release.moldau("cluster reassign --topic orders --to 2 --yes")
    eventually(lambda: release.partitions()[0]["replicas"] == [2], "broker 2 has the only replica")
    release.pod(0).execute("head -c 20000000 /dev/urandom | base64 | tee /tmp/sent | moldau produce orders")
    with pytest.raises(AssertionError, match="pre-upgrade"):
        release.apply("--timeout", "8s")
    check(not release.pod(1).is_deleted, "pod 1 was deleted before it was drained")
    sent = release.pod(0).execute("md5sum </tmp/sent")
    release.apply()
    release.wait_for_rollout()
    equal(list(release.brokers()), [1], "the registered brokers")
    equal(release.moldau("consume orders --from-beginning --until-end | md5sum"), sent, "the checksum of the records")


def test_restore(release):
    """All volumes are lost. Later, one more is, while the release still has restore.enabled."""
    release.secure()
    release.values["properties"]["moldau.remote.store"] = "/mnt/store"
    release.values |= {"extraVolumes": [{"name": "store", "persistentVolumeClaim": {"claimName": "store"}}],
                       "extraVolumeMounts": [{"name": "store", "mountPath": "/mnt/store"}]}
    install(release)
    with release.traffic() as sent:
        eventually(lambda: len(sent) > 100, "records are sent")
    release.moldau("backup now")
    for ordinal in range(3):
        release.kubelet.held_down.add(f"moldau-{ordinal}")
        release.pod(ordinal).kill()
    release.helm("uninstall", "moldau")
    eventually(lambda: not release.api.get(f"{CORE}/pods")["items"], "the pods are gone")
    for volume in release.world.directory.glob("data-moldau-*"):
        shutil.rmtree(volume)

    release.kubelet.held_down.clear()
    release.apply("--set", "restore.enabled=true")
    release.wait_for_rollout()
    equal(release.records(), sent, "the records")
    equal([sorted(partition["isr"]) for partition in release.partitions()], [[1, 2, 3]] * 6, "the ISRs")

    release.moldau("backup now")
    release.kubelet.held_down.add("moldau-0")
    release.pod(0).kill()
    eventually(lambda: out_of_sync(release, 1) == {1}, "broker 1 is out of sync")
    shutil.rmtree(release.world.directory / "data-moldau-0")
    release.kubelet.held_down.clear()
    eventually(lambda: not out_of_sync(release, 1), "broker 1 is in sync again")
    equal(release.records(), sent, "the records")


def test_logins_need_permissions(release):
    release.secure()
    release.values["extraEnv"] = [{"name": "KAFKA_LOG_RETENTION_BYTES", "value": 10737418240}]
    install(release, "--set", "nodes=1,controllers=1")
    check("10737418240" in release.moldau("--json cluster config --broker 1"), "the variable takes effect")

    def first_error(**sasl):
        errors = []
        producer = confluent_kafka.Producer(release.client | {f"sasl.{key}": value for key, value in sasl.items()},
                                            error_cb=errors.append)
        producer.produce("orders", "1", on_delivery=lambda error, _: errors.append(error))
        eventually(lambda: producer.poll(0) and errors, "the producer has a result")
        return errors[0] and errors[0].name()

    eventually(lambda: first_error() is None, "admin can produce")
    equal(first_error(password="wrong"), "_AUTHENTICATION", "the error with a wrong password")
    pod = release.pod(0)
    pod.execute("echo wonderland | moldau user add alice")
    alice = {"mechanism": "SCRAM-SHA-512", "username": "alice", "password": "wonderland"}
    eventually(lambda: first_error(**alice) == "TOPIC_AUTHORIZATION_FAILED", "alice is denied")
    release.moldau("acl add alice --producer --topic orders")
    eventually(lambda: first_error(**alice) is None, "alice can produce")

    (pod.directory / "scratch/stranger.pem").write_text((release.world.directory / "stranger.pem").read_text())
    pod.execute("sed 's|=.*tls-combined|=/tmp/stranger|' $MOLDAU_COMMAND_CONFIG >/tmp/stranger")
    with pytest.raises(AssertionError, match="(?i)authoriz"):
        release.moldau("-C /tmp/stranger topic create mine")
