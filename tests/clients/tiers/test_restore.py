"""`moldau restore` and `moldau tiers verify` with real processes. The rules are tested on the simulated runtime, in
src/tiers/restore.
"""
import collections
import json
import os
import re
import shutil
import socket
import socketserver
import subprocess
import threading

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
    moldau("backup", "now", "-b", node.bootstrap)


def write_history(node, batches):
    moldau("topic", "create", "history", "-b", node.bootstrap, *TIERED)
    values = [f"{number:08}".ljust(60_000, "x") for number in range(batches)]
    subprocess.run([moldau_binary(), "produce", "history", "-b", node.bootstrap], input="\n".join(values), text=True, check=True)
    eventually(lambda: len(tiering.local_segments(node, "history")) == 1, "only the active segment is local")
    await_backup(node)
    return values


def test_streams_application_stays_exact_after_all_disks_are_lost(world):
    store = Garage(world).start()
    cluster = world.new_cluster(peers=0, brokers_under_test=3, controller=None)
    for broker in cluster.brokers:
        broker.properties |= settings(store, replicas=3)
    cluster.start()
    first = cluster.broker(1)
    for topic in ("lines", "orders", "payments", "counts", "paid"):
        moldau("topic", "create", topic, "-b", cluster.bootstrap, "-r", 3, *(TIERED if topic != "lines" else ()))
    with JavaApplication(world.directory / "shop", shop.SHOP, f"org.apache.kafka:kafka-streams:{shop.VERSION}") as application:
        application.start(cluster.bootstrap, application.directory / "lost-state", "exactly_once_v2", "classic", "3")
        with Input(cluster, shop.records_of, pause_s=0.002):
            application.expect(lambda: store.list("counts-"), "counts are tiered")
            equal(findings(first, "--deep"), [], "findings while the cluster is busy")
            await_backup(first)
            for broker in cluster.brokers:
                broker.kill()
                broker.wipe()
        application.kill()

        node = world.new_node(settings(store))
        check("would have only 1 replica" in restore(node, expected=1), "fewer replicas are accepted in silence")
        equal(json.loads(restore(node, "--json", "--accept-differences"))["losses"], [], "losses")
        node.start()
        check(shop.counts(node), "the counts from before the backup are lost")
        write(node, "lines", ["word-0"])
        words = collections.Counter(word for _, line in committed(node, "lines") for word in line.split())
        application.start(node.bootstrap, application.directory / "state", "exactly_once_v2", "classic", "1")
        application.expect(lambda: committed_size(node, "counts") >= words.total(), "all input is counted")
        equal({word: list(map(int, counts)) for word, counts in shop.counts(node).items()},
              {word: list(range(1, count + 1)) for word, count in words.items()}, "the counts")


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

    write(node, "history", ["the newest record"])
    await_backup(node)
    pack, = (key for key in store.list("moldau/objects/") if b"the newest record" in store.get(key))
    store.put(pack, store.get(pack).replace(b"newest", b"oldest"))
    store.put(logs[1], store.get(logs[1])[:100] + b"?" + store.get(logs[1])[101:])
    store.put(logs[2], store.get(logs[2])[:-1])
    store.delete(manifests[3])
    store.put("gone-" + "A" * 21 + "Q/0/" + logs[0].rpartition("/")[2], b"")
    shallow = [("damaged-object", logs[2]), ("missing-object", manifests[3])]
    equal(findings(node, "history", expected=DAMAGE), shallow, "findings of one topic")
    equal(findings(node, "--deep", expected=DAMAGE),
          sorted([*shallow, ("damaged-object", logs[1]), ("damaged-object", pack), ("unknown-topic", "gone-" + "A" * 21 + "Q/")]), "all findings")
    store.put("moldau/owners/2-other", b"")
    check("another cluster owns" in moldau("tiers", "verify", "-b", node.bootstrap, "--store", store.directory, expected=DAMAGE), "no owner")
    check("LOSSES" in restore(world.new_node(settings(store)), "--dry-run", expected=DAMAGE), "the dry run reports no damage")


def test_verify_notices_a_deleted_backup_while_points_are_being_made(world):
    store = DirectoryStore(world).start()
    node = world.start_node(settings(store))
    values = write_history(node, 3)
    with Input(node, lambda _: [("other", None, "x")], pause_s=0.01):
        for _ in range(20):  # each adds a table, and verify names whichever it misses first
            await_backup(node)
        for key in store.list("moldau/objects/"):
            store.delete(key)
        equal(findings(node, expected=DAMAGE), [("missing-object", "the restore point")], "findings")
    moldau("backup", "purge", "-y", "-b", node.bootstrap)
    equal(findings(node, "--deep"), [], "findings after a new point")
    node.kill()
    node = world.new_node(settings(store))
    restore(node)
    node.start()
    equal([value for _, value in committed(node, "history")], values, "the records")


def test_backup_now_ends_at_its_timeout(world):
    node = world.start_node(settings(DirectoryStore(world).start()), remote_log_manager_copy_max_bytes_per_second=1000)
    await_backup(node)
    for _ in range(3):
        write(node, "large", [os.urandom(400_000).hex()])
    check("The round goes on" in moldau("backup", "now", "-b", node.bootstrap, "--timeout", "3s", expected=5), "the advice is missing")


def test_bad_input_changes_nothing(world):
    store = DirectoryStore(world).start()
    node = world.new_node(settings(store))
    node.properties |= {"log.dirs": f"{node.data},{node.directory}/second", "metadata.log.dir": node.directory / "metadata"}

    def refuses(advice, changes, exit_code=1):
        other = world.new_node({**settings(store), **changes})
        output = restore(other, expected=exit_code)
        check(advice in output and not any(other.data.iterdir()), output)

    refuses("holds no restore point", {})
    running = world.start_node(settings(store))
    values = write_history(running, 3)
    keys = store.list()
    refuses("still responds", {})
    refuses("nowhere", {"moldau.remote.store": world.directory / "nowhere"})
    check("is not empty" in restore(running, "--force", expected=1), "a used directory is accepted")
    check("--from is not the store" in moldau("restore", "--from", "s3://other/", "-c", running.properties_file, expected=2), "two stores")
    check("the oldest restore point is" in restore(world.new_node(settings(store)), "--at", "2020-01-01T00:00:00Z", expected=1), "a time before all points")
    equal(set(keys) - set(store.list()), set(), "deleted objects")

    # What a killed restore leaves.
    (node.data / "history-0").mkdir(parents=True)
    (node.data / "moldau.restoring").touch()
    with pytest.raises(NodeFailed, match="moldau restore has not finished"):
        node.start()
    restore(node, "--force", "--add-scram", "SCRAM-SHA-512=[name=admin,password=secret]")
    node.start()
    equal([value for _, value in committed(node, "history")], values, "the records")
    check("admin" in moldau("user", "list", "-b", node.bootstrap), "the user is missing")


def test_a_proxy_without_a_broker_is_not_the_former_cluster(world):
    store = DirectoryStore(world).start()
    lost, node = world.start_node(settings(store)), world.new_node(settings(store))
    values = write_history(lost, 3)
    lost.stop()
    with socket.create_server((lost.host, lost.port)):  # waits for the client, like a broker with TLS or SASL
        check("something accepts connections" in restore(node, expected=1), "a silent listener is taken for a proxy")
    with socketserver.TCPServer((lost.host, lost.port), socketserver.BaseRequestHandler, bind_and_activate=False) as proxy:
        proxy.allow_reuse_address = True
        proxy.server_bind()
        proxy.server_activate()
        threading.Thread(target=proxy.serve_forever, daemon=True).start()  # closes each connection
        restore(node)
        proxy.shutdown()
    node.start()
    equal([value for _, value in committed(node, "history")], values, "the records")


def test_commands_of_the_manual(world):
    """Each command succeeds and prints the documented output, if any."""
    store = DirectoryStore(world).start()
    lost, node = world.new_node(), world.new_node()

    def page_for(reader):
        text = (ROOT / "docs" / "backup-and-restore.md").read_text()
        for shown, actual in (("/srv/history", store.directory), ("/srv/new", reader.data), ("new.properties", reader.properties_file),
                              (":9092", f":{reader.port}"), (":9093", f":{reader.port + 1}")):
            text = text.replace(shown, str(actual))
        return text

    for each in (lost, node):
        each.properties = dict(line.split("=", 1) for line in re.search(r"```properties\n(.*?)```", page_for(each), re.S)[1].splitlines())
        each.properties["moldau.http.listener"] = f"127.0.0.1:{each.port + 2}"
    lost.start()
    node.command()
    (world.directory / "moldau").symlink_to(moldau_binary().resolve())
    for command, expected in commands(page_for(node)):
        if command.startswith("moldau server"):
            node.start()
            continue
        if command.endswith(".properties"):  # the real restore
            lost.stop()
            shutil.rmtree(lost.data)
            command += " --quiet-time 100ms"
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
