"""Runs the application in go/ against a CombinedCluster and measures the cluster's resource usage."""
import contextlib
import dataclasses
import json
import os
import pathlib
import signal
import statistics
import subprocess

from process_cost import MAX_JIT_SHARE, Window, wait_for_compilers

ROOT = pathlib.Path(__file__).resolve().parents[2]
APPLICATION = ROOT / "build" / "programs" / "bench-application"
CLIENTS = ("franz-go", "librdkafka")
MAX_BUSY_SHARE = 0.9  # across all cores; above this, the machine is saturated
MIN_RATE_SHARE = 0.97  # fraction of the target rate


def build_application():
    subprocess.run(["go", "build", "-buildvcs=false", "-o", APPLICATION, "."], check=True,
                   cwd=pathlib.Path(__file__).parent / "go", env={"CC": "clang-22", **os.environ, "CGO_ENABLED": "1"})


@contextlib.contextmanager
def profiler(pids, file):
    """Starts perf with recording disabled, and yields a function that sends it "enable" or "disable". Starting perf
    inside the measurement window would take too long.
    """
    if not file:
        yield lambda command: None
        return
    perf_args = ["perf", "record", "-g", "--quiet", "--no-buildid", "--delay=-1", "--control=fd:0,1", "-o", file, "-p", ",".join(map(str, pids))]
    with subprocess.Popen(perf_args, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as perf:
        def send(command):
            perf.stdin.write(command + "\n")
            perf.stdin.flush()
            if not perf.stdout.readline():
                raise SystemExit("perf cannot record the nodes")

        try:
            send("ping")
            yield send
        finally:
            perf.send_signal(signal.SIGINT)
            perf.wait()


def requests_served(cluster, api):
    return sum(node.metric("moldau_requests_total", api=api) for node in cluster.brokers)


def run_application(cluster, load, client, seconds, profile=None):
    """Returns the application's results and the resource usage during the measurement window."""
    options = {**dataclasses.asdict(load), "client": client, "servers": cluster.bootstrap.split(","), "seconds": seconds}
    if cluster.certificate:
        options |= {"servers": cluster.tls_servers, "certificate": str(cluster.certificate)}
    with (profiler(cluster.pids, profile) as control_perf,
          subprocess.Popen([APPLICATION, json.dumps(options)], stdout=subprocess.PIPE, text=True) as application):
        def next_line():
            if line := application.stdout.readline():
                return line
            cluster.check_nodes()
            raise SystemExit(f"{client} failed against {cluster.kind}")

        try:
            next_line()
            control_perf("enable")
            nodes, clients = Window(cluster.pids, cluster.disks), Window([application.pid])
            next_line()
            cost = {**nodes.cost(), "client_cores": clients.cost()["cores"]}
            control_perf("disable")
            stats = json.loads(next_line())
        finally:
            application.kill()
    # Some kernels only sample idle time, and miss work that is synchronized with the timer tick.
    cost["busy_share"] = max(cost["busy_share"], (cost["cores"] + cost["client_cores"]) / os.cpu_count())
    return {**stats, **cost, "cpu_us": cost["cores"] * 1e6 / stats["rate"] if stats["rate"] else float("inf")}


def measure(cluster, load, client, seconds, profile=None):
    """Returns the results of one round. Request counters are read outside the measurement window, because scraping
    metrics costs CPU.
    """
    if cluster.kind == "kafka":
        return run_application(cluster, load, client, seconds, profile)
    before = {api: requests_served(cluster, api) for api in ("Fetch", "Produce")}
    stats = run_application(cluster, load, client, seconds, profile)
    fetches, produces = (requests_served(cluster, api) - count for api, count in before.items())
    return {**stats, "fetches_per_produce": fetches / produces}


def run_interleaved(clusters, rounds, measure_one):
    """Calls measure_one(name) for each of {name: cluster} in each round. Returns {name: {metric: median}}."""
    def measure_when_quiet(name):
        wait_for_compilers([pid for cluster in clusters.values() for pid in cluster.pids])
        return measure_one(name)

    runs = [{name: measure_when_quiet(name) for name in clusters} for _ in range(rounds)]
    return {name: {metric_name: statistics.median(run[name][metric_name] for run in runs) for metric_name in runs[0][name]} for name in clusters}


def caveats(stats, load):
    """Returns reasons why the results may be unreliable. `load` is None if saturation was intended."""
    found = []
    if load and (stats["busy_share"] > MAX_BUSY_SHARE or stats["rate"] < MIN_RATE_SHARE * load.rate):
        found.append(f"saturated: the machine was {stats['busy_share']:.0%} busy at {stats['rate']:,.0f} of {load.rate:,.0f} records/s")
    if stats.get("compiling_share", 0) > MAX_JIT_SHARE:
        found.append(f"not fully warm: compiling took {stats['compiling_share']:.0%} of its CPU time, which is not counted")
    return found
