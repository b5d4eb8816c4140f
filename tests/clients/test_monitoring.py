"""Checks the dashboards and alert rules in monitoring/ with a real Prometheus that scrapes two nodes with topics, a
group and TLS. Only the first node has an object store.
"""
import functools
import json
import re
import subprocess
import urllib.parse
import urllib.request

import pytest

from tests.harness import command, tiering
from tests.harness.certificates import Authority
from tests.harness.checks import TIMEOUT, check, equal, eventually, settle
from tests.harness.node import ROOT, Node, moldau_binary
from tests.harness.pages import anchors
from tests.harness.requests import create_topic
from tests.harness.world import World

MONITORING = ROOT / "monitoring"
RULES = MONITORING / "prometheus" / "moldau.rules.yml"
DASHBOARDS = sorted((MONITORING / "grafana").glob("*.json"))
UNREAD = 40  # the group's total lag, in records
# The values that Grafana substitutes for its variables.
VARIABLES = {"$__rate_interval": "10s", "$job": "moldau", "$topic": ".*", "$group": ".*"}


class MonitoredWorld(World):
    @functools.cached_property
    def nodes(self):
        certificate = Authority(self.directory / "tls").issue("localhost")
        first = Node("moldau", self.directory / "node-1", self.port, {
            "listeners": f"PLAINTEXT://127.0.0.1:{self.port},SSL://127.0.0.1:{self.port + 3},CONTROLLER://127.0.0.1:{self.port + 1}",
            "advertised.listeners": f"PLAINTEXT://127.0.0.1:{self.port},SSL://127.0.0.1:{self.port + 3},CONTROLLER://127.0.0.1:{self.port + 1}",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
            "ssl.keystore.type": "PEM", "ssl.keystore.location": str(certificate.both),
            **tiering.settings("moldau", tiering.directory_store(self.directory / "store"))})
        second = Node("moldau", self.directory / "node-2", self.port + 10, {
            "process.roles": "broker", "node.id": "2", "listeners": f"PLAINTEXT://127.0.0.1:{self.port + 10}",
            "advertised.listeners": f"PLAINTEXT://127.0.0.1:{self.port + 10}",
            "controller.quorum.bootstrap.servers": f"127.0.0.1:{self.port + 1}"})
        for node in (first, second):
            self.enter_context(node).start()
        equal(create_topic(first.port, "archive", configs={"remote.storage.enable": "true"}, replicas=[[1]]), (0, ""), "the error")
        unread = "".join(f"{n}:plum\n" for n in range(UNREAD))
        for args, stdin in ((("topic", "create", "orders", "-p", "4", "-r", "2"), ""), (("produce", "orders"), "apple\npear\n"),
                            (("consume", "orders", "-g", "billing", "--from-beginning", "-e"), ""), (("produce", "orders", "-K", ":"), unread)):
            subprocess.run([moldau_binary(), *args, "-b", first.bootstrap], input=stdin, stdout=subprocess.DEVNULL, text=True, check=True,
                           timeout=TIMEOUT)
        command.run(f"-b {first.bootstrap} mirror create empty --from {self.start_node().bootstrap}")
        return first, second

    @functools.cached_property
    def prometheus(self):
        """The address of a Prometheus server that scrapes the nodes."""
        nodes = json.dumps([f"127.0.0.1:{node.port + 2}" for node in self.nodes])
        (self.directory / "prometheus.yml").write_text(
            "global: {scrape_interval: 1s}\n"
            f"scrape_configs: [{{job_name: moldau, static_configs: [{{targets: {nodes}}}]}}]\n")
        address = f"127.0.0.1:{self.port + 20}"
        subprocess.Popen(["prometheus", f"--config.file={self.directory}/prometheus.yml", f"--storage.tsdb.path={self.directory}/tsdb",
                          f"--web.listen-address={address}"], stderr=subprocess.DEVNULL)
        return address

    def run_query(self, query):
        with urllib.request.urlopen(f"http://{self.prometheus}/api/v1/query?{urllib.parse.urlencode({'query': query})}", timeout=TIMEOUT) as response:
            return json.load(response)["data"]["result"]


@pytest.fixture
def world_class():
    return MonitoredWorld


def queries():
    """Yields each panel's title and query, as Grafana would send it."""
    for path in DASHBOARDS:
        for panel in json.loads(path.read_text())["panels"]:
            for target in panel["targets"]:
                query = target["expr"]
                for name, value in VARIABLES.items():
                    query = query.replace(name, value)
                yield f"{path.stem}: {panel['title']}", query


def test_rules():
    """The alerts fire when they should, and only then."""
    for args in (("check", "rules", RULES), ("test", "rules", RULES.with_name("moldau.rules.test.yml"))):
        result = subprocess.run(["promtool", *args], cwd=RULES.parent, capture_output=True, text=True)
        equal(result.returncode, 0, f"the exit code of promtool, which printed {result.stdout}{result.stderr}")


def test_runbooks():
    """Each alert links to an existing runbook."""
    urls = re.findall(r"runbook_url: https://moldau.example/(\S+)", RULES.read_text())
    equal(len(urls), RULES.read_text().count("- alert:"), "the number of runbook URLs")
    for url in urls:
        page, _, heading = url.partition("#")
        equal(not heading or heading in anchors((ROOT / page).read_text()), True, f"{url} has this heading")


def test_dashboards_are_up_to_date():
    """The dashboards match the output of monitoring/make_dashboards."""
    subprocess.run([MONITORING / "make_dashboards", "--check"], check=True)


def test_panels(world):
    """Every dashboard panel has data."""
    def without_data():
        try:
            return [title for title, query in queries() if "ALERTS" not in query and not world.run_query(query)]
        except OSError as error:  # Prometheus is still starting
            return error
    settle(without_data)


def test_lag(world):
    """A group's lag includes the partitions that its coordinator does not lead."""
    def unread():
        urls = (f"http://127.0.0.1:{node.port + 2}/metrics" for node in world.nodes)
        metrics = "".join(urllib.request.urlopen(url, timeout=TIMEOUT).read().decode() for url in urls)
        return sum(int(n) for n in re.findall(r"^moldau_group_lag_records\{.*\} (\d+)$", metrics, re.M))
    eventually(lambda: unread() == UNREAD, f"the lag is {UNREAD} records")  # a follower learns the high watermark with its next fetch


def test_metrics(world):
    """The nodes serve every metric and label that rules and dashboards read."""
    urls = [f"http://127.0.0.1:{node.port + 2}/metrics" for node in world.nodes]

    def missing():
        result = subprocess.run([MONITORING / "missing_metrics", RULES, *DASHBOARDS, "--at", *urls], stdout=subprocess.PIPE, text=True)
        check(result.stdout, "missing_metrics reported nothing, not even moldau_truncated_records_total")
        # A replica truncates records only after a leader change.
        return [line for line in result.stdout.splitlines() if not line.endswith(" moldau_truncated_records_total")]
    settle(missing)
