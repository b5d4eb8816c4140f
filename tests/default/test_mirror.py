"""`moldau mirror` between two real nodes, and the commands of the manual. Real Apache Kafka is the source in
tests/kafka/mirror, and faults are simulated in src/mirrors.
"""
import json
import os
import re
import subprocess
import urllib.request

from tests.harness import command
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.node import ROOT, moldau_binary
from tests.harness.pages import commands, sections
from tests.harness.requests import create_topic


def at(node, arguments, lines="", code=0):
    return command.run(f"-b {node.bootstrap} {arguments}", lines, code)


def values(node, topic="orders"):
    return at(node, f"consume {topic} --from-beginning --until-end").stdout.split()


def status(node, name):
    return json.loads(at(node, f"--json mirror describe {name}").stdout)


def two_nodes(world):
    source, copy = world.start_node(), world.start_node()
    at(source, "topic create orders")
    at(source, "produce orders", "one\ntwo\nthree\n")
    return source, copy


def run_section(world, page, heading, hosts):
    """Runs the commands below a heading, and returns what they print."""
    program = world.directory / "moldau"
    if not program.exists():
        program.symlink_to(moldau_binary().resolve())
    session = list(commands(dict(sections((ROOT / "docs" / page).read_text()))[heading]))
    check(session, f"{page} has no commands below {heading}")
    printed = ""
    for line, expected in session:
        for host, node in hosts.items():
            line = line.replace(f"{host}:9092", node.bootstrap)
        result = subprocess.run(["bash", "-o", "pipefail", "-c", line], cwd=world.directory, stdin=subprocess.DEVNULL, capture_output=True,
                                text=True, timeout=TIMEOUT, env={**os.environ, "PATH": f"{world.directory}:{os.environ['PATH']}"})
        equal((result.returncode, expected and result.stdout), (0, expected), f"exit code and output of {line}\n{result.stdout}{result.stderr}")
        printed += result.stdout
    return printed


def test_migration_guide(world):
    source, copy = two_nodes(world)
    at(source, "consume orders -g billing --from-beginning -n 2")
    for heading in ("Mirror the cluster", "Cut over"):
        run_section(world, "migrate-from-kafka.md", heading, {"kafka1": source, "moldau1": copy})
    at(copy, "produce orders", "four\n")
    equal(at(copy, "consume orders -g billing --until-end").stdout.split(), ["three", "four"], "what the group reads next")
    equal(values(source), ["one", "two", "three"], "the source's records")


def test_disaster_recovery_guide(world):
    east, west = two_nodes(world)

    def run(heading):
        return run_section(world, "disaster-recovery.md", heading, {"east": east, "west": west})

    run("Disaster recovery")
    at(west, "mirror pause from-east")
    at(east, "produce orders", "stranded\n")
    at(east, "consume orders -g unmirrored --from-beginning --until-end")
    east.kill()
    check("orders-0" in run("Fail over"), "the failover does not name the partition that was behind")
    at(west, "produce orders", "four\n")
    east.start()
    check("stranded" in run("Fail back"), "the record that was never copied is not saved")
    equal(at(east, "consume orders -g unmirrored --until-end").stdout.split(), ["four"], "what a group that never reached west reads")
    at(east, "produce orders", "five\n")
    run("Practice")
    for node in (east, west):
        equal(values(node), ["one", "two", "three", "four", "five"], "the records")


def test_verify_names_topics_that_are_left_out(world):
    source, copy = two_nodes(world)
    at(copy, "topic create orders")
    at(copy, f"mirror create m --from {source.bootstrap}")
    check("NOT COMPARED topic orders" in at(copy, "mirror verify m", code=11).stdout, "the topic is not named")


def test_verify_finds_other_records(world):
    source, copy = two_nodes(world)
    at(copy, f"mirror create m --from {source.bootstrap}")
    at(copy, "mirror describe m --wait")
    equal(json.loads(at(copy, "--json mirror verify m").stdout)["equal_batches"], 1, "the equal batches")
    at(copy, "mirror stop m --force")
    at(copy, "produce orders", "here\n")
    at(source, "produce orders", "there\n")
    at(copy, "mirror start m")
    at(copy, "mirror describe m --wait", code=1)
    check("orders-0: the batches at offset 3 differ" in at(copy, "mirror verify m", code=4).stdout, "the partition is not named")
    check("may skip records from offset 3 on" in at(copy, "mirror stop m --force --yes").stdout, "a failover does not warn of it")


def test_start_is_advised_only_if_it_would_work(world):
    source, copy = two_nodes(world)
    at(copy, f"mirror create m --from {source.bootstrap}")
    at(copy, "mirror describe m --wait")
    at(copy, "mirror stop m --force")
    at(copy, "topic alter orders --partitions 2")
    at(copy, f"mirror create n --from {source.bootstrap}")
    report = eventually(lambda: "is writable" in (text := json.dumps(status(copy, "n"))) and text, "the topic is left out")
    check("Add partitions there" in report and "mirror start" not in report, report)
    at(source, "topic alter orders --partitions 2")
    eventually(lambda: "mirror start o" in str(at(copy, f"mirror create o --from {source.bootstrap} --dry-run")), "start is advised")
    at(copy, "mirror start n")
    equal([topic["name"] for topic in eventually(lambda: status(copy, "n")["topics"], "the topic is mirrored")], ["orders"], "the topics")


def test_a_failed_partition_is_loud_and_the_others_go_on(world):
    source, copy = two_nodes(world)
    at(source, "topic create other")
    at(copy, f"mirror create m --from {source.bootstrap}")
    at(copy, "mirror describe m --wait")
    at(copy, "mirror pause m --topic orders")
    check("is paused" in at(copy, "mirror stop m", code=1).stderr, "a paused mirror is stopped")
    at(source, "produce orders", "four\nfive\n")
    at(source, "topic trim orders --offset 4 --yes")
    at(copy, "mirror resume m")
    eventually(lambda: status(copy, "m")["state"] == "FAILED", "the mirror is FAILED")
    at(source, "produce other", "goes-on\n")
    eventually(lambda: values(copy, "other") == ["goes-on"], "the other topic is copied")
    equal(values(copy), ["one", "two", "three"], "the records of the FAILED partition")

    def get(path):
        try:
            return urllib.request.urlopen(f"http://127.0.0.1:{copy.port + 2}/{path}", timeout=TIMEOUT).read().decode()
        except urllib.error.HTTPError as error:
            return error.read().decode()

    check(re.search(r'^moldau_mirror_partitions\{mirror="m",state="FAILED"\} 1$', get("metrics"), re.M), "no metric shows it")
    eventually(lambda: "orders-0 is FAILED" in get("health"), "/health shows it")
    check("orders-0 is FAILED" in copy.log_file.read_text(), "the log does not show it")
    check("moldau mirror recover m" in at(copy, "doctor", code=10).stdout, "the doctor does not show it")
    check("orders-0 is FAILED" in at(copy, "mirror verify m", code=11).stdout, "verify does not show it")
    check("0 to 2 (all)" in at(copy, "mirror recover m").stdout, "recover does not say what it would discard")
    equal(values(copy), ["one", "two", "three"], "the records without --yes")
    at(copy, f"mirror recover m --yes --save-to {world.directory / 'saved'}")
    at(copy, "mirror describe m --wait")
    equal(values(copy), ["five"], "the records")


def test_records_after_the_cut_over_are_reported(world):
    source, copy = two_nodes(world)
    at(copy, f"mirror create m --from {source.bootstrap}")
    at(copy, "mirror stop m")
    at(copy, "produce orders", "here\n")
    at(source, "produce orders", "late\nlater\n")
    at(copy, "mirror describe m --wait")
    check("its source has 2 records more" in at(copy, "doctor", code=10).stdout, "the doctor does not report them")


def test_partitions_and_topics_after_the_cut_over_are_reported(world):
    source, copy = two_nodes(world)
    at(copy, f"mirror create m --from {source.bootstrap}")
    at(copy, "mirror stop m")
    at(source, "topic alter orders -p 2")
    at(source, "topic create later")
    for report in at(copy, "mirror verify m", code=11), at(copy, "doctor", code=10):
        check("topic orders" in report.stdout and "topic later" in report.stdout, f"they are not named in\n{report.stdout}")
    check("topic later" not in at(copy, "mirror verify m --topic orders", code=11).stdout, "another topic is named")


def test_bad_options(world):
    source, copy = two_nodes(world)
    equal(create_topic(copy.port, "orders"), (0, ""), "the error")
    create = f"mirror create m --from {source.bootstrap}"
    for arguments, code, text in (
            ("mirror create m", 2, "--from"),
            (f"mirror create a.b --from {source.bootstrap}", 1, "letters, digits"),
            (f"mirror create m --from 127.0.0.1:{world.port}", 1, "The source cannot be used"),
            (f"mirror create m --from {copy.bootstrap}", 1, "the id of this cluster"),
            (f"{create} --topic '('", 1, "regular expression"),
            (f"{create} --throttle fast", 2, "--throttle"),
            (f"{create} --topic-config retention.ms=soon", 1, "retention.ms"),
            (f"{create} --topic-config moldau.schedule.target=t", 1, "cannot be set"),
            ("mirror describe m", 1, "There is no mirror m"),
            ("topic create t --config moldau.mirror.state=MIRRORING", 1, "moldau mirror")):
        check(text in at(copy, arguments, code=code).stderr, f"moldau {arguments} does not say {text}")
    check("Another topic of this name" in at(copy, f"{create} --dry-run").stdout, "the dry run does not name the topic")
    equal(json.loads(at(copy, "--json mirror list").stdout), [], "the mirrors")
    at(copy, create)
    check("exists" in at(copy, create, code=1).stderr, "a mirror is created twice")
    check("no topic orders" in at(copy, "mirror stop m --topic orders", code=1).stderr, "another topic is stopped")
