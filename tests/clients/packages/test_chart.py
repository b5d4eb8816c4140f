"""What Helm renders from the chart. kubernetes/test_release.py runs it."""
import json
import re

import pytest
import yaml

from tests.clients.packages.commands import run
from tests.harness.checks import check, equal
from tests.harness.node import ROOT, moldau_binary

HELM = ROOT / "build/clients/helm/bin/helm"
CHART = ROOT / "packaging/helm/moldau"
PRODUCTION = ROOT / "tests/clients/packages/production_values.yaml"
TLS = "tls: {secretName: a}\n"
LOGIN = "tls: {secretName: a, subject: CN=a}\nlogin: {secretName: b}\n"

# For each setting, its text in the values file and the value that the node must have
PROPERTIES = {
    "log.retention.ms": ("604800000", "604800000"),
    "log.retention.bytes": ("-1", "-1"),
    "log.flush.interval.messages": ("9223372036854775807", "9223372036854775807"),
    "log.roll.ms": ("'9007199254740993'", "9007199254740993"),
    "group.initial.rebalance.delay.ms": ("0", "0"),
    "log.cleaner.min.cleanable.ratio": ("0.25", "0.25"),
    "auto.create.topics.enable": ("false", "false"),
    "log.cleanup.policy": ("[compact, delete]", "compact,delete"),
    "broker.rack": ("""'Zürich "1" #\\"'""", 'Zürich "1" #\\"'),
    "ssl.principal.mapping.rules": ("|-\n    RULE:^CN=(\\w+)\\.example$/$1/,\n    DEFAULT", "RULE:^CN=(\\w+)\\.example$/$1/,\nDEFAULT"),
}


@pytest.fixture
def render(tmp_path):
    def objects(values, *options):
        """Returns what `helm install moldau` would create, by kind and name."""
        (tmp_path / "values.yaml").write_text(values)
        rendered = run(HELM, "template", "moldau", CHART, "--values", tmp_path / "values.yaml", *options)
        return {(item["kind"], item["metadata"]["name"]): item for item in yaml.safe_load_all(rendered) if item}

    return objects


def settings_of(objects):
    return dict(line.split("=", 1) for line in objects["ConfigMap", "moldau"]["data"]["server.properties"].splitlines())


def pod_of(objects):
    return objects["StatefulSet", "moldau"]["spec"]["template"]


def test_lint(world):
    for options in ([], ["--values", PRODUCTION]):
        run(HELM, "lint", "--strict", world.package("moldau-*.tgz", "chart"), *options)


def test_properties_reach_the_node_unchanged(world, render):
    values = "properties:\n  num.partitions: null\n" + "".join(f"  {key}: {text}\n" for key, (text, _) in PROPERTIES.items())
    expected = {key: value for key, (_, value) in PROPERTIES.items()} | {"log.segment.bytes": "536870912"}
    settings = settings_of(render(TLS + values, "--set", "properties.log.segment.bytes=536870912"))
    check("num.partitions" not in settings, "null removes a setting")
    node = world.start_node({key: settings[key] for key in expected})
    actual = json.loads(run(moldau_binary(), "-b", node.bootstrap, "--json", "cluster", "config", "--broker", "1"))
    equal({key: actual[key]["value"] for key in expected}, expected, "the node's settings")


def test_production_values(render):
    objects = render(PRODUCTION.read_text())
    pod, settings = pod_of(objects), settings_of(objects)
    container, = pod["spec"]["containers"]
    check(not re.search(r"\de\+\d", json.dumps(list(objects.values()))), "a number has an exponent")
    equal(container["image"], "registry.example.com/moldau:20261230", "the image")
    equal(container["resources"]["limits"], {"memory": 8589934592}, "the limits")
    check({"name": "KAFKA_MESSAGE_MAX_BYTES", "value": "10485760"} in container["env"], "the variable is text")
    equal(pod["metadata"]["labels"]["cost-center"], "4711000", "the label")
    equal(pod["metadata"]["annotations"]["prometheus.io/port"], "9644", "the annotation")
    equal(list(objects["Service", "moldau-external-5"]["metadata"]["annotations"].values()), ["kafka-5.example.com", "60"],
          "the service's annotations")
    check(settings["authorizer.class.name"].endswith(".StandardAuthorizer"), "logins come with an authorizer")
    equal(settings["super.users"], r"User:admin;User:CN=kafka,O=Example\\, Inc.;User:ops", "the super users")
    equal(settings["moldau.balancer.enable"], "true", "the balancer")


def test_settings_restart_pods_and_scaling_does_not(render):
    original, scaled, changed = (pod_of(render(PRODUCTION.read_text(), "--set", change))
                                 for change in ("nodes=3", "nodes=9", "properties.num.partitions=6"))
    equal(scaled, original, "the pod template")
    check(changed != original, "a new setting does not change the pod template")


def test_mutual_tls_protects_the_external_listener(render):
    values = TLS + "external: {enabled: true, type: NodePort}\nproperties: {ssl.client.auth: required}"
    check(("Service", "moldau-external") in render(values), "there is no external service")
    with pytest.raises(AssertionError, match="would let anyone"):
        render(values, "--set", "properties.listener.name.external.ssl.client.auth=requested")


def test_an_authorizer_for_certificates_accepts_the_nodes(render):
    render("tls: {secretName: a, subject: CN=a}\nimage: {repository: 'registry.example.com:5000/moldau'}\n"
           "properties: {authorizer.class.name: a, super.users: 'User:CN=alice; User:CN=a'}")


def test_names(render):
    objects = render("fullnameOverride: kafka")
    equal({name.split("-")[0] for _, name in objects}, {"kafka"}, "the start of the names")
    for release in ("my.kafka", "1st", "a" * 44):
        with pytest.raises(AssertionError, match="cannot name the services"):
            run(HELM, "template", release, CHART)


def test_examples_in_the_manual(render):
    examples = re.findall(r"```yaml\n(.*?)```", (ROOT / "docs/kubernetes.md").read_text(), re.S)
    check(("Service", "moldau-external") in render("".join(examples)), "the examples have an external listener")


@pytest.mark.parametrize("values, advice", [
    ("replicas: 5", "replicas"),
    ("storage: {size: 20GB}", "size"),
    ("nodes: 2", "keep at least 3 nodes"),
    ("login: {secretName: b}", "plain text"),
    ("login: {secretName: b}\ntls: {secretName: a}", "requires tls.subject"),
    ("login: {superUsers: ['User:a']}", "set login.secretName"),
    ("external: {enabled: true, type: NodePort}", "set login.secretName"),
    (LOGIN + "external: {enabled: true, host: kafka.example.com}", "its own name"),
    (LOGIN + "external: {enabled: true, type: NodePort, sourceRanges: [10.0.0.0/8]}", "use a firewall"),
    (LOGIN + "properties: {super.users: 'User:a'}", "use login.superUsers"),
    (LOGIN + "properties: {authorizer.class.name: ''}", "controls authorizer.class.name"),
    ("extraEnv: [{name: KAFKA_ADVERTISED_LISTENERS, value: x}]", "use external.host"),
    ("racks: {enabled: true}\nproperties: {broker.rack: a}", "controls broker.rack"),
    ("properties: {default.replication.factor: 4}", "raise nodes"),
    ("properties: {log.roll.ms: 9007199254740993}", "in quotes"),
    ("properties: {num.partitions: 1, num: {partitions: 2}}", "set twice"),
    (r'properties: {broker.rack: "a\b"}', "single quotes"),
    ("podLabels: {app.kubernetes.io/name: kafka}", "remove it from podLabels"),
    (TLS + "properties: {listener.name.clients.plain.sasl.jaas.config: a}", "without SASL"),
    ("extraEnv: [{name: KAFKA_CLIENT_PASSWORDS, value: a}]", "without SASL"),
    ("properties: {ssl.client.auth: required}", "without TLS"),
    (LOGIN + "properties: {ssl.client.auth: required}", "use listener.name.clients.ssl.client.auth"),
    (LOGIN + "properties: {listener.name.client.ssl.client.auth: required}", "name one of clients"),
    (LOGIN + "properties: {listener.name.nodes.sasl.enabled.mechanisms: PLAIN}", "between nodes"),
    ("properties: {authorizer.class.name: a}", "all anonymous"),
    ("properties: {allow.everyone.if.no.acl.found: false}", "without an authorizer"),
    ("tls: {secretName: a, subject: 'CN = moldau, O = Acme'}", "RFC2253"),
    ("tls: {secretName: a, subject: 'CN=moldau, O=Example'}", "RFC2253"),
    ("tls: {secretName: a, subject: /CN=moldau}", "RFC2253"),
    ("tls: {secretName: a, subject: CN=a}\nproperties: {authorizer.class.name: a, super.users: 'User:CN=alice'}", "deny the nodes"),
    ("image: {repository: 'registry.example.com:5000/moldau:1.2.3'}", "move that to image.tag"),
    ("scaling: {throttle: 50Mi}", "50MiB"),
    (LOGIN + "external: {enabled: true, type: NodePort, nodePort: 32765}", "at most 32764"),
], ids=lambda text: re.sub(r"\W+", "-", text)[-24:].strip("-"))
def test_invalid_values(render, values, advice):
    with pytest.raises(AssertionError, match=f"(?s)Error: .*{advice}"):
        render(values)
