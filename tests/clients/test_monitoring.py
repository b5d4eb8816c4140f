#!/usr/bin/env python3
"""Checks the dashboards and alert rules in monitoring/ with a real Prometheus, which reads two nodes with topics, a group and TLS.
Ends with `monitoring: N passed, N failed`.
"""
import functools
import json
import pathlib
import re
import subprocess
import sys
import time
import urllib.parse
import urllib.request

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests"))
from harness import suite  # noqa: E402
from harness.node import Node, moldau_binary  # noqa: E402
from harness.pages import anchors  # noqa: E402
from harness.runner import case, equal  # noqa: E402

MONITORING = ROOT / "monitoring"
RULES = MONITORING / "prometheus" / "moldau.rules.yml"
DASHBOARDS = sorted((MONITORING / "grafana").glob("*.json"))
SECONDS_UNTIL_SCRAPED = 15
UNREAD = 40  # records that the group has not read, in all partitions
# What Grafana puts in place of its variables.
VARIABLES = {"$__rate_interval": "10s", "$job": "moldau", "$topic": ".*", "$group": ".*"}


class World(suite.World):
    @functools.cached_property
    def nodes(self):
        from security.certificates import Authority
        certificate = Authority(self.folder / "tls").issue("localhost")
        first = Node("moldau", self.folder / "node-1", self.port, {
            "listeners": f"PLAINTEXT://127.0.0.1:{self.port},SSL://127.0.0.1:{self.port + 3},CONTROLLER://127.0.0.1:{self.port + 1}",
            "advertised.listeners": f"PLAINTEXT://127.0.0.1:{self.port},SSL://127.0.0.1:{self.port + 3},CONTROLLER://127.0.0.1:{self.port + 1}",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
            "ssl.keystore.type": "PEM", "ssl.keystore.location": str(certificate.both)})
        second = Node("moldau", self.folder / "node-2", self.port + 10, {
            "process.roles": "broker", "node.id": "2", "listeners": f"PLAINTEXT://127.0.0.1:{self.port + 10}",
            "advertised.listeners": f"PLAINTEXT://127.0.0.1:{self.port + 10}",
            "controller.quorum.bootstrap.servers": f"127.0.0.1:{self.port + 1}"})
        for node in (first, second):
            node.start()
        unread = "".join(f"{n}:plum\n" for n in range(UNREAD))
        for words, stdin in ((("topic", "create", "orders", "-p", "4", "-r", "2"), ""), (("produce", "orders"), "apple\npear\n"),
                             (("consume", "orders", "-g", "billing", "--from-beginning", "-e"), ""), (("produce", "orders", "-K", ":"), unread)):
            subprocess.run([moldau_binary(), *words, "-b", first.bootstrap], input=stdin, stdout=subprocess.DEVNULL, text=True, check=True,
                           timeout=30)
        return first, second

    @functools.cached_property
    def prometheus(self):
        """The address of a Prometheus that reads the nodes."""
        nodes = json.dumps([f"127.0.0.1:{node.port + 2}" for node in self.nodes])
        (self.folder / "prometheus.yml").write_text(
            "global: {scrape_interval: 1s}\n"
            f"scrape_configs: [{{job_name: moldau, static_configs: [{{targets: {nodes}}}]}}]\n")
        address = f"127.0.0.1:{self.port + 20}"
        self.process = subprocess.Popen(["prometheus", f"--config.file={self.folder}/prometheus.yml", f"--storage.tsdb.path={self.folder}/tsdb",
                                         f"--web.listen-address={address}"], stderr=subprocess.DEVNULL)
        return address

    def ask(self, query):
        with urllib.request.urlopen(f"http://{self.prometheus}/api/v1/query?{urllib.parse.urlencode({'query': query})}", timeout=5) as answer:
            return json.load(answer)["data"]["result"]

    def close(self):
        if "prometheus" in self.__dict__:
            self.process.kill()
            self.process.wait()
        for node in self.__dict__.get("nodes", ()):
            node.kill()
        super().close()


def queries():
    """Yields each panel's title and query, as Grafana would send it."""
    for path in DASHBOARDS:
        for panel in json.loads(path.read_text())["panels"]:
            for target in panel["targets"]:
                query = target["expr"]
                for name, value in VARIABLES.items():
                    query = query.replace(name, value)
                yield f"{path.stem}: {panel['title']}", query


@case("monitoring: the alerts fire when they should, and only then")
def rules(_):
    for words in (("check", "rules", RULES), ("test", "rules", RULES.with_name("moldau.rules.test.yml"))):
        done = subprocess.run(["promtool", *words], cwd=RULES.parent, capture_output=True, text=True)
        equal(done.returncode, 0, f"the exit code of promtool, which said {done.stdout}{done.stderr}")


@case("monitoring: each alert names a page that exists")
def runbooks(_):
    urls = re.findall(r"runbook_url: https://moldau.example/(\S+)", RULES.read_text())
    equal(len(urls), RULES.read_text().count("- alert:"), "the number of pages")
    for url in urls:
        page, _, heading = url.partition("#")
        equal(not heading or heading in anchors((ROOT / page).read_text()), True, f"{url} has this heading")


@case("monitoring: the dashboards are what monitoring/make_dashboards makes")
def made(_):
    subprocess.run([MONITORING / "make_dashboards", "--check"], check=True)


@case("monitoring: each panel of the dashboards has something to show")
def panels(world):
    def without_data():
        return [title for title, query in queries() if "ALERTS" not in query and not world.ask(query)]
    deadline = time.monotonic() + SECONDS_UNTIL_SCRAPED
    while time.monotonic() < deadline:
        try:
            if not without_data():
                break
        except OSError:  # Prometheus has just begun to start
            pass
        time.sleep(0.5)
    equal(without_data(), [], "panels without data")


@case("monitoring: a group's lag includes the partitions that its coordinator does not lead")
def lag(world):
    def unread():
        urls = (f"http://127.0.0.1:{node.port + 2}/metrics" for node in world.nodes)
        served = "".join(urllib.request.urlopen(url, timeout=5).read().decode() for url in urls)
        return sum(int(n) for n in re.findall(r"^moldau_group_lag_records\{.*\} (\d+)$", served, re.M))
    deadline = time.monotonic() + 5  # a follower learns the high watermark with its next fetch
    while unread() != UNREAD and time.monotonic() < deadline:
        time.sleep(0.1)
    equal(unread(), UNREAD, "unread records")


@case("monitoring: the nodes serve every metric and label that rules and dashboards read")
def metrics(world):
    urls = [f"http://127.0.0.1:{node.port + 2}/metrics" for node in world.nodes]
    done = subprocess.run([MONITORING / "missing_metrics", RULES, *DASHBOARDS, "--at", *urls], stdout=subprocess.PIPE, text=True)
    # A replica has cut off records only after it had followed a leader that was replaced.
    equal([line for line in done.stdout.splitlines() if not line.endswith(" moldau_truncated_records_total")], [], "what is missing")


if __name__ == "__main__":
    suite.main("monitoring", World, __doc__, port=31500)
