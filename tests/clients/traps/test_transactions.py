"""Traps in reading and writing transactions."""
import confluent_kafka

import pytest

from tests.clients.traps.libraries import expect, for_each
from tests.clients.traps.table import PROGRAMS, SECTION, affected
from tests.harness import records
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.clients import Security
from tests.harness.console import call_api, ok

pytestmark = pytest.mark.qualify("installing eight libraries takes minutes")

MARKER = "\0" * 6
AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"}


def write_transactions(world, topic, values):
    """Writes each value in a transaction, which is aborted if the value says so, and then "end" without one."""
    world.create(topic)
    producer = confluent_kafka.Producer({"bootstrap.servers": world.bootstrap, "transactional.id": topic})
    producer.init_transactions(TIMEOUT)
    for value in values:
        producer.begin_transaction()
        producer.produce(topic, value)
        producer.flush(TIMEOUT)
        (producer.abort_transaction if value == "aborted" else producer.commit_transaction)(TIMEOUT)
    eventually(lambda: len(world.batches(topic)) == 2 * len(values), "the markers are written")
    records.write(world.node, topic, ["end"])


def test_read_committed(world, libraries):
    """All libraries read with read_committed. The doctor and the console name only kafka-go, and not for a plain topic."""
    world.start({})
    for topic, values in {"orders": ["first", "aborted", "second"], "payments": ["first"], "plain": []}.items():
        write_transactions(world, topic, values)
    read = for_each(libraries, lambda library: library.run("read", "end", topic="orders"))
    expect("aborted records", {name: "aborted" in values for name, values in read.items()})
    expect("transaction markers", {name: MARKER in values for name, values in read.items()})
    equal(read.pop("kafka-go"), ["first", MARKER, "aborted", MARKER, "second", MARKER, "end"], "what kafka-go reads")
    equal(read, dict.fromkeys(read, ["first", "second", "end"]), "what the others read")
    equal(libraries["kafka-go"].run("read", "end", topic="payments"), ["first", MARKER, "end"], "what kafka-go reads without aborts")
    libraries["kafka-go"].run("read", "end", topic="plain")

    if world.target == "kafka":
        return
    findings = world.findings()
    equal([(f["pitfall"], f["topic"], [line.partition(":")[0] for line in f["evidence"]]) for f in findings],
          [("aborted records", "orders", ["kafka-go"]), ("transaction markers", "payments", ["kafka-go"])], "the findings")
    in_console = ok(call_api(world, "doctor"))["findings"]
    equal([finding for finding in findings if finding not in in_console], [], "the findings that the console lacks")


def test_write_transactions(world, libraries):
    """Each library commits a transaction without ACLs, and then as a user with the ACLs of a transactional producer."""
    world.start(libraries, AUTHORIZER)
    errors = for_each(libraries, lambda library: library.error_of("send", "first", transactional_id=library.topic))
    expect("no transactions", {name: error == "unsupported" for name, error in errors.items()})
    equal({name for name, error in errors.items() if error}, affected("no transactions"), f"the failures {errors}")
    libraries = {name: library for name, library in libraries.items() if not errors[name]}

    def keeps_its_epoch(library):
        """With transaction version 2, the marker has the next epoch (KIP-890)."""
        data, marker = eventually(lambda: len(found := world.batches(library.topic)) == 2 and found, "the marker is written")
        return marker.producer == data.producer
    expect("old transaction protocol", for_each(libraries, keeps_its_epoch))

    login = world.add_user("shop")
    world.moldau("acl", "add", "shop", "--producer", "--topic", "*", "--transactional-id", "*")
    errors = for_each(libraries, lambda library: library.error_of("send", "second", transactional_id=f"{library.topic}-2", **login))
    expect("rejected transactions", errors)
    check("Cluster authorization failed" in errors["@platformatic/kafka"], f"the errors: {errors}")

    workaround = SECTION.partition("```js\n")[2].partition("```")[0]
    check(workaround and workaround in (PROGRAMS / "node" / "platformatic.js").read_text(), "the manual shows the tested workaround")
    libraries["@platformatic/kafka"].run("send", "third", transactional_id="workaround", workaround=True, **login)
    equal(libraries["franz-go"].run("read", "third", topic="platformatic-kafka"), ["first", "third"], "the committed records")

    if world.target == "kafka":
        return
    equal([(f["pitfall"], f["severity"], [line.removeprefix("Probably ") for line in f["evidence"]]) for f in world.findings()],
          [("rejected transactions", "critical", ['@platformatic/kafka: client id "shop", user shop, host 127.0.0.1'])], "the findings")
    properties = world.directory / "shop.properties"
    settings = Security("SASL_PLAINTEXT", mechanism="SCRAM-SHA-256", username="shop", password=login["password"]).for_java()
    properties.write_text("".join(f"{name}={value}\n" for name, value in settings.items()))
    equal(world.findings("-C", properties, bootstrap=world.sasl), [], "the findings for a user who may not describe the cluster")
