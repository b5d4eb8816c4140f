"""Runs the application in go/ against clusters of EqualNodes, and measures what it costs them."""
import contextlib
import dataclasses
import json
import os
import pathlib
import signal
import statistics
import subprocess
import sys
import time

from process_cost import Window, compiler_seconds

ROOT = pathlib.Path(__file__).resolve().parents[2]
APPLICATION = ROOT / "build" / "programs" / "bench-application"
CLIENTS = ("franz-go", "librdkafka")
BUSY_SHARE_MAX = 0.9  # of all cores; a busier machine is saturated
RATE_SHARE_MIN = 0.97  # of the load's rate
COMPILING_SHARE_MAX = 0.05  # of a warm JVM's CPU time
WARMING_SECONDS = 10  # of one step
COMPILERS_WAIT_SECONDS_MAX = 3


def build_application():
    subprocess.run([ROOT / "tools" / "go", "build", "-buildvcs=false", "-o", APPLICATION, "."], check=True,
                   cwd=pathlib.Path(__file__).parent / "go", env={"CC": "clang-19", **os.environ, "CGO_ENABLED": "1"})


@contextlib.contextmanager
def profiler(pids, file):
    """Yields a function that tells perf to "enable" or "disable" recording. perf needs too long to start within the window."""
    if not file:
        yield lambda command: None
        return
    words = ["perf", "record", "-g", "--quiet", "--no-buildid", "--delay=-1", "--control=fd:0,1", "-o", file, "-p", ",".join(map(str, pids))]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as perf:
        def tell(command):
            perf.stdin.write(command + "\n")
            perf.stdin.flush()
            if not perf.stdout.readline():
                raise SystemExit("perf cannot record the nodes")

        try:
            tell("ping")
            yield tell
        finally:
            perf.send_signal(signal.SIGINT)
            perf.wait()


def requests_served(cluster, api):
    return sum(node.metric("moldau_requests_total", api=api) for node in cluster.brokers)


def run_application(cluster, load, client, seconds, profile=None):
    """Returns the application's figures, and what the window has cost."""
    options = {**dataclasses.asdict(load), "client": client, "servers": cluster.bootstrap.split(","), "seconds": seconds}
    with (profiler(cluster.pids, profile) as tell_perf,
          subprocess.Popen([APPLICATION, json.dumps(options)], stdout=subprocess.PIPE, text=True) as application):
        def next_line():
            if line := application.stdout.readline():
                return line
            cluster.check_nodes()
            raise SystemExit(f"{client} failed against {cluster.kind}")

        try:
            next_line()
            tell_perf("enable")
            nodes, clients = Window(cluster.pids), Window([application.pid])
            next_line()
            cost = {**nodes.cost(), "client_cores": clients.cost()["cores"]}
            tell_perf("disable")
            figures = json.loads(next_line())
        finally:
            application.kill()
    # Some kernels only sample the idle time, and miss work that is in step with their tick.
    cost["busy_share"] = max(cost["busy_share"], (cost["cores"] + cost["client_cores"]) / os.cpu_count())
    return {**figures, **cost, "cpu_us": cost["cores"] * 1e6 / figures["rate"] if figures["rate"] else float("inf")}


def measure(cluster, load, client, seconds, profile=None):
    """Returns the figures of one round. Requests are counted around the whole run, because reading metrics costs CPU time."""
    if cluster.kind == "kafka":
        return run_application(cluster, load, client, seconds, profile)
    before = {api: requests_served(cluster, api) for api in ("Fetch", "Produce")}
    figures = run_application(cluster, load, client, seconds, profile)
    fetches, produces = (requests_served(cluster, api) - count for api, count in before.items())
    return {**figures, "fetches_per_produce": fetches / produces}


def warm_up(step, seconds_max):
    """Calls step(seconds), which loads Apache Kafka and returns figures, until its compilers rest or the time is over."""
    until = time.monotonic() + seconds_max
    while (left := until - time.monotonic()) >= 1:
        figures = step(min(WARMING_SECONDS, int(left)))
        print(f"warming Apache Kafka: {figures['cpu_us']:,.1f} µs a record, {figures['compiling_share']:.0%} compiling", file=sys.stderr)
        if figures["compiling_share"] < COMPILING_SHARE_MAX:
            return


def wait_for_compilers(pids):
    """The compilers of a JVM go on after its load, and would take the cores from the next server."""
    until = time.monotonic() + COMPILERS_WAIT_SECONDS_MAX
    while (before := sum(compiler_seconds(pids).values())) and time.monotonic() < until:
        time.sleep(0.2)
        if sum(compiler_seconds(pids).values()) - before < 0.02:
            return


def in_turns(clusters, rounds, measure_one):
    """Calls measure_one(name) for each of {name: cluster} in each round. Returns {name: {figure: median}}."""
    def turn(name):
        wait_for_compilers([pid for cluster in clusters.values() for pid in cluster.pids])
        return measure_one(name)

    runs = [{name: turn(name) for name in clusters} for _ in range(rounds)]
    return {name: {figure: statistics.median(run[name][figure] for run in runs) for figure in runs[0][name]} for name in clusters}


def caveats(figures, load):
    """Returns what spoils the figures. `load` is None if it was meant to saturate the machine."""
    found = []
    if load and (figures["busy_share"] > BUSY_SHARE_MAX or figures["rate"] < RATE_SHARE_MIN * load.rate):
        found.append(f"saturated: the machine was {figures['busy_share']:.0%} busy at {figures['rate']:,.0f} of {load.rate:,.0f} records/s")
    if figures["compiling_share"] > COMPILING_SHARE_MAX:
        found.append(f"not fully warm: compiling took {figures['compiling_share']:.0%} of its CPU time, which is not counted")
    return found
