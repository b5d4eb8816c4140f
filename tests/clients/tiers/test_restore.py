"""`moldau restore` and `moldau tiers verify` with real processes. The rules are tested on the simulated runtime, in
src/tiers/restore.
"""
import json
import os
import re
import shutil
import subprocess
import time

import pytest

from tests.clients.exactly_once import shop
from tests.harness import share_groups, tiering
from tests.harness.application import JavaApplication
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.node import ROOT, NodeFailed, moldau_binary
from tests.harness.object_stores import DirectoryStore, Garage
from tests.harness.pages import commands
from tests.harness.records import Input, committed, committed_size, write

TIERED = ("--set", "remote.storage.enable=true", "--set", "retention.ms=-1", "--set", "local.retention.bytes=1",
          "--set", "internal.segment.bytes=100000")
DAMAGE = 4


def settings(store, replicas=1):
    return {**tiering.settings("moldau", store.settings(), replicas, metadata_partitions=2), "moldau.remote.backup.interval.ms": "300",
            "offsets.topic.num.partitions": "2", "share.coordinator.state.topic.num.partitions": "2"}


def moldau(*arguments, expected=0):
    """Returns the output and the errors."""
    result = subprocess.run([moldau_binary(), *map(str, arguments)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                            stderr=subprocess.STDOUT, text=True, timeout=TIMEOUT)
    equal(result.returncode, expected, f"exit code of {arguments}\n{result.stdout}")
    return result.stdout


def restore(node, *options, expected=0):
    node.command()  # writes the file
    return moldau("restore", "--from", node.properties["moldau.remote.store"], "-c", node.properties_file, "--quiet-time", "100ms",
                  *options, expected=expected)


def verify(node, *options, expected=0):
    return json.loads(moldau("tiers", "verify", "-b", node.bootstrap, "-c", node.properties_file, "--json", *options, expected=expected))


def findings(node, *options, expected=0):
    return sorted((finding["kind"], finding["subject"]) for finding in verify(node, *options, expected=expected)["findings"])


def await_backup(node):
    def is_complete():
        report = verify(node)
        return not report["findings"] and not any(topic["pending_offsets"] for topic in report["topics"].values())
    eventually(is_complete, "the store has all records")


def write_history(node, batches):
    moldau("topic", "create", "history", "-b", node.bootstrap, *TIERED)
    values = [f"{number:08}".ljust(60_000, "x") for number in range(batches)]
    subprocess.run([moldau_binary(), "produce", "history", "-b", node.bootstrap], input="\n".join(values), text=True, check=True)
    eventually(lambda: len(tiering.local_segments(node, "history")) == 1, "only the active segment is local")
    await_backup(node)
    return values


def test_streams_application_continues_after_all_disks_are_lost(world):
    store = Garage(world).start()
    cluster = world.new_cluster(peers=0, brokers_under_test=3, controller=None)
    for broker in cluster.brokers:
        broker.properties |= settings(store, replicas=3)
    cluster.start()
    first = cluster.broker(1)
    for topic in ("lines", "orders", "payments", "counts", "paid"):
        moldau("topic", "create", topic, "-b", cluster.bootstrap, "-r", 3, *TIERED)
    with JavaApplication(world.directory / "shop", shop.SHOP, f"org.apache.kafka:kafka-streams:{shop.VERSION}") as application:
        application.start(cluster.bootstrap, application.directory / "lost-state", "exactly_once_v2", "classic", "3")
        with Input(cluster, shop.records_of, pause_s=0.001) as lines:
            eventually(lambda: lines.count > 1000, "there is input")
            first_lines = lines.finish()
        application.expect(lambda: committed_size(cluster, "counts") > 3 * first_lines and shop.counts(cluster) == shop.expected_counts(first_lines),
                           "the input is counted")
        counted = shop.expected_counts(first_lines)
        with Input(cluster, lambda number: shop.records_of(first_lines + number), pause_s=0.005) as lines:
            equal(findings(first, "--deep"), [], "findings while the cluster is busy")
            counted_at = time.monotonic()
            eventually(lambda: all(time.monotonic() - counted_at > broker.metric("moldau_remote_backup_lag_seconds")
                                   for broker in cluster.brokers), "the backup has these counts")
            eventually(lambda: store.list("counts-") and committed_size(cluster, "counts") > 3 * first_lines + 300, "counts are tiered")
            for broker in cluster.brokers:
                broker.kill()
                broker.wipe()
        application.kill()

        node = world.new_node(settings(store))
        report = json.loads(restore(node, "--json"))
        equal(report["damage"], [], "damage")
        node.start()
        restored = shop.counts(node)
        check(all(restored[word][:len(counts)] == counts for word, counts in counted.items()), "counts from before the backup are lost")
        application.start(node.bootstrap, application.directory / "state", "exactly_once_v2", "classic", "1")
        write(node, "lines", ["word-0"])
        for topic in ("orders", "payments"):
            subprocess.run([moldau_binary(), "produce", topic, "-K", ":", "-b", node.bootstrap], input=f"last:{topic}", text=True, check=True)
        application.expect(lambda: len(shop.counts(node)["word-0"]) > len(restored["word-0"])
                           and ("last", "orders payments") in committed(node, "paid"), "new input is processed")
    # The state and the offsets are back. Only lines from around the disaster may count twice, or not at all.
    before, count = len(counted["word-0"]), int(shop.counts(node)["word-0"][-1])
    later = len(shop.expected_counts(first_lines + lines.count + 10)["word-0"]) - before
    check(before < count <= before + 2 * later, f"word-0 is counted to {count}, with {before} before the backup and {later} after")


def test_share_groups_and_schedules_continue(world):
    store = DirectoryStore(world).start()
    lost = world.start_node(settings(store))
    moldau("topic", "create", "jobs", "-b", lost.bootstrap, *TIERED)
    moldau("topic", "create", "later", "-b", lost.bootstrap, "--deliver-to", "jobs", "--set", "remote.storage.enable=true")
    share_groups.start_from_earliest(lost, "workers")
    write(lost, "later", ["accept done"])
    equal(share_groups.deliveries(lost, "jobs", "workers", 1), ["1 accept done"], "deliveries")
    write(lost, "later", ["accept delivered"])
    eventually(lambda: len(committed(lost, "jobs")) == 2, "the record is delivered")
    moldau("topic", "alter", "later", "-b", lost.bootstrap, "--set", "moldau.schedule.delay.ms=3600000")
    write(lost, "later", ["accept canceled", "accept waiting"])
    moldau("topic", "cancel", "later", "-b", lost.bootstrap, "-p", 0, "--offset", 2)
    await_backup(lost)
    lost.kill()

    node = world.new_node(settings(store))
    restore(node)
    node.start()
    moldau("topic", "alter", "later", "-b", node.bootstrap, "--set", "moldau.schedule.delay.ms=0")
    equal(share_groups.deliveries(node, "jobs", "workers", 2), ["1 accept delivered", "1 accept waiting"], "deliveries after the restore")


def test_verify_finds_damage_and_repairs_records(world):
    store = DirectoryStore(world).start()
    node = world.start_node(settings(store))
    write_history(node, 8)
    equal(findings(node, "--deep"), [], "findings")
    logs, manifests = ([key for key in store.list("history-") if key.endswith(suffix)] for suffix in (".log", ".rsm-manifest"))

    # A second upload of the first segment, as Apache Kafka would write it.
    first = manifests[0].removesuffix(".rsm-manifest")
    copy = first[:-22] + "A" * 21 + "Q"
    manifest = json.loads(store.get(manifests[0]))
    del manifest["remoteLogSegmentMetadata"]["moldau"]
    manifest["remoteLogSegmentMetadata"]["remoteLogSegmentId"]["id"] = copy[-22:]
    store.put(copy + ".log", store.get(first + ".log"))
    store.put(copy + ".indexes", store.get(first + ".indexes"))
    equal(findings(node), [("orphan", copy + ".log")], "findings without a manifest")
    store.put(copy + ".rsm-manifest", json.dumps(manifest).encode())
    equal(findings(node), [("unrecorded-segment", copy + ".rsm-manifest")], "findings with a manifest")
    report = verify(node, "--repair")
    equal((report["repaired_segments"], report["findings"]), (1, []), "the result of the repair")

    tail = store.list("moldau/tails/")[-1]
    for key in (logs[1], tail):
        store.put(key, store.get(key)[:100] + b"?" + store.get(key)[101:])
    store.put(logs[2], store.get(logs[2])[:-1])
    store.delete(manifests[3])
    store.put("gone-" + "A" * 21 + "Q/0/" + logs[0].rpartition("/")[2], b"")
    shallow = [("damaged-object", logs[2]), ("missing-object", manifests[3])]
    equal(findings(node, "history", expected=DAMAGE), shallow, "findings of one topic")
    equal(findings(node, "--deep", expected=DAMAGE),
          sorted([*shallow, ("damaged-object", logs[1]), ("damaged-object", tail), ("unknown-topic", "gone-" + "A" * 21 + "Q/")]), "all findings")
    store.put("moldau/owners/2-other", b"")
    check("another cluster owns" in moldau("tiers", "verify", "-b", node.bootstrap, "--store", store.directory, expected=DAMAGE), "no owner")
    check("DAMAGE" in restore(world.new_node(settings(store)), "--dry-run", expected=DAMAGE), "the dry run reports no damage")


def test_bad_input_changes_nothing(world):
    store = DirectoryStore(world).start()
    node = world.new_node(settings(store))
    node.properties |= {"log.dirs": f"{node.data},{node.directory}/second", "metadata.log.dir": node.directory / "metadata"}

    def refuses(advice, changes, exit_code=1):
        other = world.new_node({**settings(store), **changes})
        output = restore(other, expected=exit_code)
        check(advice in output and not any(other.data.iterdir()), output)

    refuses("holds no backup", {})
    running = world.start_node(settings(store))
    values = write_history(running, 3)
    keys = store.list()
    refuses("still responds", {})
    refuses("nowhere", {"moldau.remote.store": world.directory / "nowhere"})
    check("is not empty" in restore(running, "--force", expected=1), "a used directory is accepted")
    check("--from is not the store" in moldau("restore", "--from", "s3://other/", "-c", running.properties_file, expected=2), "two stores")
    check("no store is given" in moldau("tiers", "verify", expected=2), "no advice")
    equal(store.list(), keys, "objects")

    # What a killed restore leaves.
    (node.data / "history-0").mkdir(parents=True)
    (node.data / "moldau.restoring").touch()
    with pytest.raises(NodeFailed, match="no meta.properties"):
        node.start()
    restore(node, "--force", "--add-scram", "SCRAM-SHA-512=[name=admin,password=secret]")
    node.start()
    equal([value for _, value in committed(node, "history")], values, "the records")
    check("admin" in moldau("user", "list", "-b", node.bootstrap), "the user is missing")


def test_commands_of_the_manual(world):
    """Each command succeeds and prints the documented output, if any."""
    store = DirectoryStore(world).start()
    lost, node = world.start_node(settings(store)), world.new_node()
    page = (ROOT / "docs" / "backup-and-restore.md").read_text()
    for shown, actual in (("/srv/history", store.directory), ("/srv/new", node.data), ("new.properties", node.properties_file),
                          (":9092", f":{node.port}"), (":9093", f":{node.port + 1}")):
        page = page.replace(shown, str(actual))
    node.properties = dict(line.split("=", 1) for line in re.search(r"```properties\n(.*?)```", page, re.S)[1].splitlines())
    node.properties["moldau.http.listener"] = f"127.0.0.1:{node.port + 2}"
    node.command()
    (world.directory / "moldau").symlink_to(moldau_binary().resolve())
    for command, expected in commands(page):
        if command.startswith("moldau server"):
            node.start()
            continue
        if "tiers verify" in command:
            await_backup(lost)
        if command.endswith(".properties"):  # the real restore
            lost.kill()
            shutil.rmtree(lost.data)
            command += " --quiet-time 100ms"
        if "reassign" in command:
            for number in (2, 3):
                broker = world.new_node({**node.properties, "process.roles": "broker", "node.id": number})
                broker.properties |= {"listeners": f"PLAINTEXT://{broker.bootstrap}", "advertised.listeners": f"PLAINTEXT://{broker.bootstrap}",
                                      "log.dirs": broker.data, "moldau.http.listener": f"127.0.0.1:{broker.port + 2}"}
                broker.start()
            eventually(lambda: moldau("cluster", "brokers", "-b", node.bootstrap, "--json").count('"fenced":false') == 3, "all have joined")
        environment = {**os.environ, "PATH": f"{world.directory}:{os.environ['PATH']}",
                       "MOLDAU_BOOTSTRAP_SERVER": (lost if lost.running() else node).bootstrap}
        result = subprocess.run(["bash", "-o", "pipefail", "-c", command], env=environment, stdin=subprocess.DEVNULL,
                                capture_output=True, text=True, timeout=TIMEOUT)
        print(f"$ {command}\n{result.stderr}{result.stdout}")
        equal((result.returncode, expected and result.stdout), (0, expected), f"exit code and output of {command}\n{result.stderr}")


def test_cluster_keeps_the_oldest_metadata_version(world):
    store = DirectoryStore(world).start()
    lost = world.new_node(settings(store))
    lost.properties["controller.quorum.voters"] = "1@" + lost.properties.pop("controller.quorum.bootstrap.servers")
    lost.command()
    moldau("storage", "format", "-t", "A" * 21 + "Q", "-c", lost.properties_file, "-r", "3.3")
    lost.start()
    values = write_history(lost, 3)
    lost.kill()
    node = world.new_node(settings(store))
    restore(node)
    for _ in range(2):
        node.start()
        equal([value for _, value in committed(node, "history")], values, "the records")
        check(re.search(r"metadata.version +7 ", moldau("cluster", "features", "-b", node.bootstrap)), "the version has changed")
        node.kill()
