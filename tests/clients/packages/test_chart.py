"""The Helm chart: what helm and Kubernetes think of it, and a cluster from what it renders."""
import contextlib
import functools
import json
import shutil
import subprocess

import pytest

from tests.clients.packages.commands import run
from tests.clients.packages.test_container import Container, certificates
from tests.harness.checks import check, equal, eventually
from tests.harness.node import ROOT

pytestmark = pytest.mark.campaign("compiling helm takes minutes")

CLIENTS = ROOT / "build" / "clients"
HELM = "helm.sh/helm/v4/cmd/helm@v4.3.2"
DOMAIN = "moldau-nodes.default.svc.cluster.local"
CLIENT = """security.protocol=SASL_SSL
ssl.truststore.type=PEM
ssl.truststore.location=/etc/kafka/secrets/ca.crt
sasl.mechanism=PLAIN
sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required """


@functools.cache
def helm(world):
    """The program helm, and the one that knows the types of Kubernetes. At first, compiling them takes minutes."""
    go, manifests = ROOT / "tools" / "go", CLIENTS / "manifests"
    run(go, "build", "-o", manifests, ".", cwd=ROOT / "tests/clients/packages/manifests", seconds=1800)
    found = shutil.which("helm") or CLIENTS / "helm"
    if not shutil.which(found):
        run(go, "install", HELM, environment={"GOBIN": str(CLIENTS)}, seconds=1800)
    return found, manifests


def render(world, *options):
    """What `helm install moldau` would create, as objects."""
    program, manifests = helm(world)
    rendered = run(program, "template", "moldau", world.package("moldau-*.tgz", "chart"), *options)
    checked = subprocess.run([manifests], input=rendered, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    check(checked.returncode == 0, checked.stderr)
    return {(each["kind"], each["metadata"]["name"]): each for each in map(json.loads, checked.stdout.splitlines())}


def test_lint(world):
    """helm's linter and the types of Kubernetes find no fault, with and without TLS."""
    program, _ = helm(world)
    for options in ([], ["--set", "tls.secretName=a,login.secretName=b,serviceMonitor.enabled=true,nodes=5"]):
        run(program, "lint", "--strict", world.package("moldau-*.tgz", "chart"), *options)
        render(world, *options)
    refused = subprocess.run([program, "template", "x", world.package("moldau-*.tgz", "chart"), "--set",
                              "login.secretName=b"], stderr=subprocess.PIPE, text=True)
    check("plain text" in refused.stderr, "passwords without TLS must be refused")


@contextlib.contextmanager
def pods(world, *options, secrets=None, environment=None):
    """Starts what the chart renders, as Kubernetes would, and gives the containers. `secrets` are files of Secrets."""
    objects = render(world, *options)
    nodes = objects["StatefulSet", "moldau"]["spec"]
    container, = nodes["template"]["spec"]["containers"]
    files = {f"/mnt/shared/config/{name}": text for name, text in objects["ConfigMap", "moldau"]["data"].items()}
    files |= {f"/etc/kafka/secrets/{name}": text for name, text in (secrets or {}).items()}
    names = [f"moldau-{number}" for number in range(nodes["replicas"])]
    hosts = [f"{world.network.address(host)} {name}.{DOMAIN} {name}" for host, name in enumerate(names, 1)]
    files["/etc/hosts"] = "\n".join(["127.0.0.1 localhost", *hosts, ""])
    with contextlib.ExitStack() as running:
        started = []
        for host, name in enumerate(names, 1):
            started.append(Container(world, environment, container["command"], files, host, name))
            running.callback(started[-1].close)
        for each in started:
            each.wait_for_line("RUNNING")
        yield started


def test_cluster(world):
    """Three nodes, started as Kubernetes would, are a healthy cluster."""
    with pods(world) as (first, second, third):
        eventually(lambda: "healthy" in first.execute("moldau", "cluster", "status"), "the cluster is healthy")
        first.execute("moldau", "topic", "create", "orders")
        second.execute("sh", "-c", "echo hello | moldau produce orders")
        equal(third.execute("moldau", "consume", "orders", "--from-beginning", "--until-end"), "hello\n", "the records")
        described = json.loads(first.execute("moldau", "--json", "topic", "describe", "orders"))
        equal(sorted(described["partitions"][0]["isr"]), [1, 2, 3], "the topic's replicas")


def test_secure_cluster(world):
    """With TLS and logins, the nodes find each other, and only who knows the password gets in."""
    made = world.folder / "certificates"
    certificates(made, f"*.{DOMAIN}")
    secrets = {"ca.crt": (made / "ca.crt").read_text(),
               "tls-combined.pem": (made / "node.key").read_text() + (made / "node.crt").read_text()}
    options = ("--set", "tls.secretName=a,login.secretName=b")
    with pods(world, *options, secrets=secrets, environment={"ADMIN_PASSWORD": "right"}) as (first, *_):
        def status(password):
            first.write("/tmp/client.properties", CLIENT + f'username="admin" password="{password}";\n')
            return first.execute("moldau", "-b", f"moldau-1.{DOMAIN}:9092", "-C", "/tmp/client.properties", "cluster", "status")

        eventually(lambda: "healthy" in status("right"), "the cluster is healthy")
        try:
            said = status("wrong")
        except AssertionError as refused:
            said = str(refused)
        check("healthy" not in said and "log in" in said, said)
