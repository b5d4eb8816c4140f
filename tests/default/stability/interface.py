"""Lists what docs/stability.md calls stable, one line for each name. A release stores its list as interface.txt."""
import json
import re
import sys

from tests.default.stability.sample import PASSWORD
from tests.harness.command import run
from tests.harness.node import ROOT
from tests.harness.transactions import Transactions

PREVIEW = re.compile(r"moldau[._]mirror[._]")
MAPS = "settings", "quotas", "entity", "topics"  # their keys are data

# In this order, on a running sample. Each is a command, its arguments, and its exit code unless that is 0.
ONLINE = [
    ("version", ""), ("cluster status", ""), ("cluster brokers", ""), ("cluster quorum", ""), ("cluster features", ""),
    ("cluster config", "--set log.retention.bytes=1GB"), ("cluster config", ""), ("cluster check", "", 1), ("cluster elect", ""),
    ("directory list", ""), ("topic list", ""), ("topic describe", "plain tiered scheduled"), ("topic describe", "unknown", 1),
    ("topic create", "new"), ("topic alter", "new --set retention.ms=1d"), ("topic add-partitions", "new -n 1 -y"), ("produce", "new"),
    ("consume", "plain scheduled --until-end"), ("topic trim", "new --all -y"), ("topic delete", "new -y"), ("topic cancel", "scheduled --all -y"),
    ("group list", ""), ("group describe", "billing workers"), ("group seek", "billing --to-earliest"),
    ("group alter", "billing --set consumer.session.timeout.ms=50000"), ("group delete", "billing -y"),
    ("transaction list", ""), ("transaction describe", "shop"),
    ("user add", "bob"), ("user list", ""), ("user remove", "bob"),
    ("acl add", "bob Read --topic plain"), ("acl list", ""), ("acl remove", "bob Read --topic plain -y"),
    ("quota set", "--user bob producer_byte_rate=1MB"), ("quota list", ""), ("quota remove", "--user bob"),
    ("backup now", ""), ("backup list", ""), ("tiers verify", "--deep"), ("restore", "--topic plain --as copy"), ("backup purge", "-y"),
]
OFFLINE = [
    ("topic list", "--timeout 100ms", 3), ("topic list", "--no-such-option", 2), ("storage info", "-c {file}"), ("log replay", "{data}"),
    ("log verify", "{data}/plain-0"), ("log dump", "{data}/plain-0/00000000000000000000.log -r"), ("log repair-index", "{data}/plain-0"),
    ("log salvage", "{data}/plain-0 --to {data}/../salvaged"), ("log verify", "{data}/plain-1", 4),
]


def settings():
    sys.path.append(str(ROOT / "tools"))
    from generate_configs import read_table
    for table, scope in ("moldau", "node"), ("topic", "topic"), ("group", "group"):
        for key in read_table(ROOT / "schema" / "configs", table):
            if key.name.startswith("moldau."):
                yield f"setting {scope} {key.name} {key.type} {json.dumps(key.default)}"


def documented_metrics():
    """tools/check_metrics_page.py keeps the names on that page equal to those in the sources."""
    page = (ROOT / "docs" / "metrics.md").read_text()
    yield from (f"metric {name}" for name in re.findall(r"`((?:moldau|process)_[a-z_]+)`", page))
    for names, labels in re.findall(r"^\| (`moldau_.*?) \| ([a-z_, ]+)[^|]*\|.*\|$", page, re.M):
        yield from (f"metric {name} {label}" for name in re.findall(r"`(\w+)`", names) for label in labels.replace(",", " ").split())


def exported_metrics(node):
    """Returns the labels of each metric that has a sample now."""
    found = {}
    for name, labels in re.findall(r"^(\w+)(\{.*\})? \S+$", node.http("/metrics"), re.M):
        found.setdefault(name, set()).update(re.findall(r'(\w+)="', labels))
    return found


def keys_of(value, path=""):
    kind = {dict: "object", list: "array", str: "string", bool: "boolean", int: "number", float: "number"}.get(type(value))
    if kind == "object":
        for key, member in value.items():
            yield from keys_of(member, f"{path}.{'*' if path.endswith(MAPS) else key}")
    elif kind == "array":
        for element in value:
            yield from keys_of(element, f"{path}[]")
    if kind and not (value and kind in ("object", "array")):
        yield f"{path} {kind}"


def outputs(sample, commands):
    for command, arguments, *code in commands:
        arguments = arguments.format(file=sample.node.properties_file, data=sample.node.data)
        result = run(f"-b {sample.node.bootstrap} --json {command} {arguments}", f"{PASSWORD}\n", *code)
        for line in (result.stdout or result.stderr).splitlines():
            yield from (f"json {command}: {key}" for key in keys_of(json.loads(line)))


def names(sample):
    """Stops the sample's node."""
    Transactions(sample.node.bootstrap, "shop").commit("transactional", "today")  # the stored transactional id has expired
    found = {*settings(), *documented_metrics(), *outputs(sample, ONLINE)}
    for path in "/health", "/ready", "/safe-to-stop", "/metrics":
        sample.node.http(path)
        found.add(f"http {path}")
    sample.node.stop()
    damaged = sample.node.data / "plain-1" / f"{0:020}.log"
    damaged.write_bytes(damaged.read_bytes()[:-1] + b"?")
    return {line for line in found | set(outputs(sample, OFFLINE)) if not PREVIEW.search(line)}
