"""The Helm chart: validation with helm and the Kubernetes API types, and a cluster started from the rendered
manifests.
"""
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
    """Returns the paths of helm and the manifest validator. The first build takes minutes."""
    go, manifests = ROOT / "tools" / "go", CLIENTS / "manifests"
    run(go, "build", "-o", manifests, ".", cwd=ROOT / "tests/clients/packages/manifests", seconds=1800)
    found = shutil.which("helm") or CLIENTS / "helm"
    if not shutil.which(found):
        run(go, "install", HELM, environment={"GOBIN": str(CLIENTS)}, seconds=1800)
    return found, manifests


def render(world, *options):
    """Returns the objects that `helm install moldau` would create."""
    program, manifests = helm(world)
    rendered = run(program, "template", "moldau", world.package("moldau-*.tgz", "chart"), *options)
    result = subprocess.run([manifests], input=rendered, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    check(result.returncode == 0, result.stderr)
    return {(item["kind"], item["metadata"]["name"]): item for item in map(json.loads, result.stdout.splitlines())}


def test_lint(world):
    """The chart passes helm lint and strict manifest validation, with and without TLS."""
    program, _ = helm(world)
    for options in ([], ["--set", "tls.secretName=a,login.secretName=b,serviceMonitor.enabled=true,nodes=5"]):
        run(program, "lint", "--strict", world.package("moldau-*.tgz", "chart"), *options)
        render(world, *options)
    rejected = subprocess.run([program, "template", "x", world.package("moldau-*.tgz", "chart"), "--set",
                              "login.secretName=b"], stderr=subprocess.PIPE, text=True)
    check("plain text" in rejected.stderr, "passwords without TLS must be rejected")


@contextlib.contextmanager
def pods(world, *options, secrets=None, environment=None):
    """Starts the rendered pods as Kubernetes would, and yields the containers. `secrets` holds the mounted Secret
    files.
    """
    objects = render(world, *options)
    nodes = objects["StatefulSet", "moldau"]["spec"]
    container, = nodes["template"]["spec"]["containers"]
    files = {f"/mnt/shared/config/{name}": text for name, text in objects["ConfigMap", "moldau"]["data"].items()}
    files |= {f"/etc/kafka/secrets/{name}": text for name, text in (secrets or {}).items()}
    names = [f"moldau-{number}" for number in range(nodes["replicas"])]
    hosts = [f"{world.network.address(host)} {name}.{DOMAIN} {name}" for host, name in enumerate(names, 1)]
    files["/etc/hosts"] = "\n".join(["127.0.0.1 localhost", *hosts, ""])
    with contextlib.ExitStack() as stack:
        started = []
        for host, name in enumerate(names, 1):
            started.append(Container(world, environment, container["command"], files, host, name))
            stack.callback(started[-1].close)
        for item in started:
            item.wait_for_line("RUNNING")
        yield started


def test_cluster(world):
    """Three nodes started from the rendered manifests form a healthy cluster."""
    with pods(world) as (first, second, third):
        eventually(lambda: "healthy" in first.execute("moldau", "cluster", "status"), "the cluster is healthy")
        first.execute("moldau", "topic", "create", "orders")
        second.execute("sh", "-c", "echo hello | moldau produce orders")
        equal(third.execute("moldau", "consume", "orders", "--from-beginning", "--until-end"), "hello\n", "the records")
        description = json.loads(first.execute("moldau", "--json", "topic", "describe", "orders"))
        equal(sorted(description["partitions"][0]["isr"]), [1, 2, 3], "the topic's replicas")


def test_secure_cluster(world):
    """With TLS and SASL, the nodes form a cluster, and only the correct password is accepted."""
    certificate_directory = world.directory / "certificates"
    certificates(certificate_directory, f"*.{DOMAIN}")
    secrets = {"ca.crt": (certificate_directory / "ca.crt").read_text(),
               "tls-combined.pem": (certificate_directory / "node.key").read_text() + (certificate_directory / "node.crt").read_text()}
    options = ("--set", "tls.secretName=a,login.secretName=b")
    with pods(world, *options, secrets=secrets, environment={"ADMIN_PASSWORD": "right"}) as (first, *_):
        def status(password):
            first.write("/tmp/client.properties", CLIENT + f'username="admin" password="{password}";\n')
            return first.execute("moldau", "-b", f"moldau-1.{DOMAIN}:9092", "-C", "/tmp/client.properties", "cluster", "status")

        eventually(lambda: "healthy" in status("right"), "the cluster is healthy")
        try:
            output = status("wrong")
        except AssertionError as rejected:
            output = str(rejected)
        check("healthy" not in output and "cannot authenticate" in output, output)
