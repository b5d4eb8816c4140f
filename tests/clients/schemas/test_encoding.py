"""The deserializers of Python, Go and Java read what `moldau produce` and the console encode."""
import json
import re

import pytest

from tests.clients.schemas.samples import FILES, FORMATS, KEY, MESSAGES, ORDER_DATA, ORDERS
from tests.harness.checks import check, equal
from tests.harness.console import call_api, ok
from tests.harness.schema_commands import consume, consume_json, framed, moldau, read, succeeded

pytestmark = pytest.mark.moldau_only("encodes records with Moldau's command line and console")

# What Apicurio's deserializers need for Confluent's message indexes, and for a `$ref` that is not an absolute URL.
JAVA_SETTINGS = {"apicurio.registry.serde.read-indexes": True, "apicurio.registry.serde.read-type-ref": False,
                 "apicurio.registry.serde.validation-enabled": False}


def register_order(languages, registry, topic, format):
    languages["go"].serialize(registry.url, topic, "avro", "key", is_key=True)
    registrar = "java" if format == "protobuf" else "go"  # Apicurio's deserializer cannot resolve the others' imports
    languages[registrar].serialize(registry.url, topic, format, ORDER_DATA[format], settings={"apicurio.registry.auto-register": True})


@pytest.mark.parametrize("format", FORMATS)
def test_deserializers(world, registry, languages, topic, format):
    register_order(languages, registry, topic, format)
    world.node = world.start_node(moldau_console_schema_registry_url=registry.url)
    world.create(topic)
    key, value = json.dumps(KEY), json.dumps(ORDERS[format])
    succeeded(moldau(world, "produce", topic, "-r", registry.url, "--key-schema", "latest", "--value-schema", "latest", "-K", "\t",
                     "--null", "NULL", stdin=f"{key}\t{value}\n{key}\tNULL\n"))
    ok(call_api(world, f"topics/{topic}/records", "POST", {"key": key, "key_schema": "latest", "value": value, "value_schema": "latest"}))
    produced, tombstone, posted = read(world, topic, 3)
    equal((tombstone.key, tombstone.value), (produced.key, None), "the tombstone")
    equal(posted.content(), produced.content(), "the console's record, compared with the command line's")
    for name, language in languages.items():
        options = {"settings": JAVA_SETTINGS} if name == "java" else {}
        equal(language.deserialize(registry.url, topic, "avro", produced.key, is_key=True), "key", f"the key in {name}")
        equal(language.deserialize(registry.url, topic, format, produced.value, **options), ORDER_DATA[format], f"the value in {name}")


@pytest.mark.parametrize("language", ["python", "go"])
def test_message_type(world, registry, languages, topic, language):
    """The bytes for each message of a file are those of the serializer that registered it."""
    expected = [languages[language].serialize(registry.url, topic, "protobuf", data, type=name)[0] for name, (data, _) in MESSAGES.items()]
    world.node = world.start_node(moldau_console_schema_registry_url=registry.url)
    world.create(topic)
    for name, (data, _) in MESSAGES.items():
        succeeded(moldau(world, "produce", topic, "-r", registry.url, "--value-schema", "latest", "--value-type", name, stdin=json.dumps(data)))
    for name, (data, _) in MESSAGES.items():
        ok(call_api(world, f"topics/{topic}/records", "POST", {"value": json.dumps(data), "value_schema": "latest", "value_type": name}))
    equal([record.value for record in read(world, topic, 2 * len(expected))], 2 * expected, "the values")


def test_choice_of_version(world, registry, topic):
    """A schema is chosen by id, subject or version, and never registered."""
    fields = [{"name": "name", "type": "string"}, {"name": "pieces", "type": "int", "default": 1}]
    subject = f"shop/{topic}"
    first, second = (registry.register(subject, json.dumps({"type": "record", "name": "Fruit", "fields": fields[:count]})) for count in (1, 2))
    old, new = framed(first, b"\x06fig"), framed(second, b"\x06fig\x02")
    choices = {str(first): old, f"{subject}:1": old, f"{subject}:2": new, subject: new}
    world.node = world.start_node(moldau_console_schema_registry_url=registry.url)
    world.create(topic)
    for choice in choices:
        succeeded(moldau(world, "produce", topic, "-r", registry.url, "--value-schema", choice, stdin='{"name": "fig"}'))
    for choice in choices:
        ok(call_api(world, f"topics/{topic}/records", "POST", {"value": '{"name": "fig"}', "value_schema": choice}))
    for choice, named in (("latest", f"{topic}-value"), (f"{subject}:3", "version 3"), ("2000000000", "2000000000")):
        result = moldau(world, "produce", topic, "-r", registry.url, "--value-schema", choice, stdin='{"name": "fig"}')
        check(result.returncode != 0 and named in result.stderr, f"{choice}: exit code {result.returncode}, {result.stderr}")
    equal(consume(world, topic, "-f", r"%v\n").stdout, b"".join(value + b"\n" for value in choices.values()) * 2, "the values")
    equal([record["value"] for record in consume_json(world, topic, "-r", registry.url)[1:3]], [{"name": "fig"}, {"name": "fig", "pieces": 1}],
          "the records of both versions")
    check(f"{topic}-value" not in registry.call("/subjects"), "a subject was registered")


@pytest.mark.parametrize("format", FORMATS)
def test_local_file(world, registry, languages, topic, format):
    """A schema file gives a payload without a frame."""
    reference, _ = languages["python"].serialize(registry.url, topic, format, ORDER_DATA[format])
    world.create(topic)
    succeeded(moldau(world, "produce", topic, "--value-schema", FILES[format], stdin=json.dumps(ORDERS[format])))
    value = reference[:6 if format == "protobuf" else 5] + read(world, topic, 1)[0].value
    equal(languages["python"].deserialize(registry.url, topic, format, value), ORDER_DATA[format], "the value with a frame added")


# For each format: changes that do not fit the schema, and the field that the error must name.
MISFITS = {
    "avro": [({"total": "1.234"}, "total"), ({"status": "LOST"}, "status"), ({"address": {}}, "city"), ({"colour": 1}, "colour"),
             ({"items": [{"name": "fig", "pieces": 2**31}]}, "pieces"), ({"day": "2026-02-30"}, "day"), ({"id": 2**63}, "id")],
    "protobuf": [({"id": "-1"}, "id"), ({"total": {"currency": "XYZ"}}, "currency"), ({"colour": 1}, "colour"), ({"placed_at": "noon"}, "placed_at")],
    "json": [({"id": "seven"}, "id"), ({"address": {}}, "city")],
}


@pytest.mark.parametrize("format", FORMATS)
def test_line_does_not_fit(world, registry, languages, topic, format):
    """The lines before it are written, and those after it are not."""
    register_order(languages, registry, topic, format)
    world.node = world.start_node(moldau_console_schema_registry_url=registry.url)
    world.create(topic)
    good = json.dumps(ORDERS[format])
    misfits = [*((json.dumps(ORDERS[format] | change), field) for change, field in MISFITS[format]), (good[:-1], "JSON")]
    for bad, named in misfits:
        result = moldau(world, "produce", topic, "-r", registry.url, "--value-schema", "latest", stdin=f"{good}\n{bad}\n{good}\n")
        check(result.returncode == 1 and "line 2" in result.stderr.lower() and re.search(rf"\b{named}\b", result.stderr),
              f"{named}: exit code {result.returncode}, {result.stderr}")
        status, response = call_api(world, f"topics/{topic}/records", "POST", {"value": bad, "value_schema": "latest"})
        check(status == 400 and named in json.dumps(response), f"{named}: status {status}, {response}")
    equal([record["value"] for record in consume_json(world, topic, "-r", registry.url)], [ORDERS[format]] * len(misfits), "the records")
