"""The node's log, and its report of a crash (docs/operations.md)."""
import datetime
import fcntl
import json
import os
import re
import signal
import subprocess
import threading

import pytest

from tests.harness import messages
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.command import run

pytestmark = pytest.mark.moldau_only("Apache Kafka logs through Log4j")


@pytest.mark.parametrize("form", ["text", "json"])
def test_lines_have_a_time_zone(world, form):
    node = world.new_node(moldau_log_format=form)
    node.environment["TZ"] = "NST3:30"
    node.start()
    node.stop()
    lines = node.log_file.read_text().splitlines()
    times = [json.loads(line)["time"] for line in lines] if form == "json" else [line[:29] for line in lines if line[:1].isdigit()]
    check(times and any("stopped cleanly" in line for line in lines), lines)
    for time in map(datetime.datetime.fromisoformat, times):
        equal(time.utcoffset(), -datetime.timedelta(hours=3.5), "the offset from UTC")
        check(abs(time - datetime.datetime.now(datetime.UTC)).total_seconds() < 1800, f"it is not {time}")


def test_node_serves_while_nobody_reads_its_log(world):
    node = world.new_node()
    ours, theirs = os.pipe()
    os.write(theirs, bytes(fcntl.fcntl(theirs, fcntl.F_SETPIPE_SZ, 4096)))  # it is full from the start
    node.process = subprocess.Popen(node.command(), stderr=theirs)
    os.close(theirs)
    eventually(node.is_responsive, "the node starts")
    for number in range(101):  # the creation of each is logged
        check(messages.call(node.port, "Metadata", 9, {"topics": [{"name": f"{number:0200}"}]}), "no response")
    world.node = node
    world.create("last")
    log = []
    reader = threading.Thread(target=lambda stream: log.append(stream.read()), args=[world.enter_context(open(ours, "rb"))])
    reader.start()
    node.stop()
    reader.join()
    check(len(log[0]) > 3 * 4096 and b"stopped cleanly" in log[0], f"the log did not fill the pipe, or lost lines: {log}")


def test_client_cannot_forge_a_line(world):
    world.create("orders")
    run(f"-b {world.bootstrap} produce orders", "x\n")
    run(f"-b {world.bootstrap} consume orders -e -g 'x\nforged\x1b[2J'")
    check(r"x\x0aforged\x1b[2J" in world.node.output(1000), world.node.output(1000))


@pytest.mark.parametrize("cause", [signal.SIGSEGV, signal.SIGABRT])
def test_crash_prints_the_version_and_a_stack(world, cause):
    if {"TSAN_OPTIONS", "ASAN_OPTIONS"} & os.environ.keys():
        return  # a sanitizer prints its own report
    node = world.start_node()
    equal(node.end(cause, TIMEOUT), -cause, "the exit code")
    report = node.output(100).partition(f"moldau: crashed with {cause.name}\n")[2]
    check(run("--version").stdout.split()[1] in report, f"no version in {node.output(100)}")
    addresses = re.findall(r"moldau\(\+(0x\w+)\)", report)
    check(len(addresses) > 2, f"no stack in {report}")
    check("moldau::crash" in subprocess.check_output(["addr2line", "-Cfe", node.program, *addresses], text=True), "the addresses do not resolve")
