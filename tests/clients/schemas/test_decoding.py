"""Moldau decodes what the serializers of Python, Go and Java write, with the schemas that they register."""
import json
import shutil
import time
import urllib.error
import urllib.request
import uuid

import pytest
from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.schema_registry import header_schema_id_serializer

from tests.clients.schemas.samples import FILES, FORMATS, KEY, MESSAGES, ORDER_DATA, ORDERS, SCHEMAS
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.clients import Record
from tests.harness.console import call_api, ok
from tests.harness.schema_commands import consume, consume_json, moldau, write
from tests.harness.web_server import web_server

pytestmark = pytest.mark.moldau_only("decodes records with Moldau's command line and console")


def order_record(language, url, topic, format, **options):
    """Returns an order with an Avro key."""
    key, key_headers = language.serialize(url, topic, "avro", "key", is_key=True, **options)
    value, headers = language.serialize(url, topic, format, ORDER_DATA[format], **options)
    return Record(key, value, (key_headers | headers).items())


def check_order(world, url, topic, format, record):
    """Checks the command line and the console. Returns the description of the value's schema."""
    world.node = world.start_node(moldau_console_schema_registry_url=url)
    tombstone = Record(record.key, None, [header for header in record.headers if "key" in header[0]])
    write(world, topic, [record, tombstone])
    order, deleted = consume_json(world, topic, "-r", url)
    equal((order.get("key"), order.get("value")), (KEY, ORDERS[format]), f"the key and value of {order}")
    equal((deleted["key"], deleted["value"], deleted.get("value_error")), (KEY, None, None), "the tombstone")
    equal(order["value_schema"]["format"], format, "the format")
    check(format == "json" or order["value_schema"]["type"] == "shop.Order", f"the type is wrong: {order['value_schema']}")
    shown, _ = ok(call_api(world, f"topics/{topic}/records?from=start"))["records"]
    equal((json.loads(shown["key"]), json.loads(shown["value"]), shown["value_schema"]), (KEY, ORDERS[format], order["value_schema"]),
          "the record in the console")
    return order["value_schema"]


@pytest.mark.parametrize("format", FORMATS)
@pytest.mark.parametrize("language", ["python", "go"])
def test_confluent_framing(world, registry, languages, topic, language, format):
    """Python registers Protobuf schemas as descriptors, and Go as text. Neither registers the well-known types."""
    schema = check_order(world, registry.url, topic, format, order_record(languages[language], registry.url, topic, format))
    equal(schema["id"], registry.latest_id(f"{topic}-value"), "the schema id")


@pytest.mark.parametrize("language", ["python", "go"])
def test_message_indexes(world, registry, languages, topic, language):
    values = [languages[language].serialize(registry.url, topic, "protobuf", data, type=name)[0] for name, (data, _) in MESSAGES.items()]
    for value, (_, indexes) in zip(values, MESSAGES.values()):
        check(value[5:].hex().startswith(indexes), f"{value.hex()} does not have the indexes {indexes}")
    write(world, topic, values)
    equal([(record["value_schema"].get("type"), record.get("value")) for record in consume_json(world, topic, "-r", registry.url)],
          [(name, data) for name, (data, _) in MESSAGES.items()], "the messages")


def with_guids(url):
    """Returns the handler of a proxy that gives the registry's schemas GUIDs, as Confluent's registry does."""
    mask = 0xF1E2D3C4B5A64788_99AABBCC00000000

    def respond(request):
        path, body = request.path, request.rfile.read(int(request.headers.get("Content-Length", 0))) or None
        if path.startswith("/schemas/guids/"):
            path = f"/schemas/ids/{uuid.UUID(path.rsplit('/', 1)[1]).int ^ mask}"
        forwarded = urllib.request.Request(url + path, body, {"Content-Type": "application/vnd.schemaregistry.v1+json"})
        try:
            with urllib.request.urlopen(forwarded, timeout=TIMEOUT) as response:
                found = json.load(response)
        except urllib.error.HTTPError as error:
            return error.code, error.read()
        return 200, found | {"guid": str(uuid.UUID(int=found["id"] ^ mask))} if "id" in found else found
    return respond


@pytest.mark.parametrize("format", FORMATS)
def test_guid_in_header(world, registry, languages, topic, format):
    url, python = world.enter_context(web_server(world.port, with_guids(registry.url))), languages["python"]
    settings = {"schema.id.serializer": header_schema_id_serializer}
    record = order_record(python, url, topic, format, settings=settings)
    equal(sorted(dict(record.headers)), ["__key_schema_id", "__value_schema_id"], "the headers")
    check_order(world, url, topic, format, record)
    if format == "protobuf":
        value, headers = python.serialize(url, topic, format, {"cents": "-5"}, type="shop.Refund.Line", settings=settings)
        write(world, "nested", [Record(None, value, headers.items())])
        equal(consume_json(world, "nested", "-r", url)[0].get("value"), {"cents": "-5"}, "a message whose indexes are in the header")


# Apicurio's validation rejects nested Protobuf messages, and a `$ref` that is not an absolute URL.
NO_VALIDATION = {"apicurio.registry.serde.validation-enabled": False}
AUTO_REGISTER = {"apicurio.registry.auto-register": True}
GLOBAL_ID = {"apicurio.registry.use-id": "globalId"}
LONG_ID = {"apicurio.registry.id-handler": "io.apicurio.registry.serde.Legacy8ByteIdHandler"}
HEADERS = {"apicurio.registry.headers.enabled": True}
INDEXES = {"apicurio.registry.serde.send-indexes": True}
NO_NAME = {"apicurio.registry.serde.send-type-ref": False}
APICURIO_FRAMINGS = {"default": {}, "long-global-id": LONG_ID | GLOBAL_ID, "headers": HEADERS, "global-id-header": HEADERS | GLOBAL_ID}


@pytest.mark.parametrize("format", FORMATS)
@pytest.mark.parametrize("framing", APICURIO_FRAMINGS)
def test_apicurio_framing(world, registry, languages, topic, framing, format):
    for subject in (f"{topic}-a", f"{topic}-b"):  # two global ids for one content id, so that later ids differ
        registry.register(subject, '"boolean"')
    settings = APICURIO_FRAMINGS[framing] | AUTO_REGISTER
    if format == "json":  # the serializer cannot derive a schema from the value
        registry.register("address.json", (SCHEMAS / "address.json").read_text(), "JSON")
        registry.register(f"{topic}-value", FILES["json"].read_text(), "JSON", ["address.json"])
        registry.register(f"{topic}-key", '"string"')
        settings = APICURIO_FRAMINGS[framing] | {"apicurio.registry.find-latest": True} | NO_VALIDATION
    record = order_record(languages["java"], registry.url, topic, format, settings=settings)
    equal(bool(record.headers), "header" in framing, f"whether there are headers: {record.headers}")
    equal(record.value.startswith(bytes(5)), "long" in framing, f"whether the id has 8 bytes: {record.value.hex()}")
    check_order(world, registry.url, topic, format, record)


MESSAGE_SELECTORS = {"name": {}, "indexes": INDEXES | NO_NAME, "name-and-indexes": INDEXES, "headers": HEADERS,
                     "only-headers": HEADERS | NO_NAME, "nothing": NO_NAME}


@pytest.mark.parametrize("selector", MESSAGE_SELECTORS)
def test_apicurio_message_types(world, registry, languages, topic, selector):
    settings = AUTO_REGISTER | NO_VALIDATION | MESSAGE_SELECTORS[selector]
    messages = {"shop.Order": ORDERS["protobuf"]} | {name: data for name, (data, _) in MESSAGES.items() if selector != "nothing"}
    serialized = [languages["java"].serialize(registry.url, topic, "protobuf", data, type=name, settings=settings)
                  for name, data in messages.items()]
    write(world, topic, [Record(None, value, headers.items()) for value, headers in serialized])
    records = consume_json(world, topic, "-r", registry.url)
    equal([(record["value_schema"].get("type"), record.get("value")) for record in records], list(messages.items()), f"{records}")


def test_connect_json(world, registry, languages, topic):
    """The schema in the envelope of Kafka Connect's JsonConverter explains its decimals, dates and timestamps."""
    value, _ = languages["java"].serialize(registry.url, topic, "connect", "order", settings={"schemas.enable": True})
    write(world, topic, [value])
    equal(consume_json(world, topic, "-r", registry.url)[0]["value"], {name: ORDERS["avro"][name] for name in ("id", "total", "day", "placed")},
          "the payload")
    equal(consume(world, topic).stdout, value + b"\n", "the output without a registry")


def test_mixed_topic(world, registry, languages, topic):
    """Each record is decoded by its own schema, and the console's search sees the decoded text."""
    world.node = world.start_node(moldau_console_schema_registry_url=registry.url)
    write(world, topic, [*(order_record(languages["python"], registry.url, f"{topic}-{format}", format) for format in FORMATS), b"plain"])
    lines = [f'"{KEY}"\t' + json.dumps(ORDERS[format], separators=(",", ":"), ensure_ascii=False) for format in FORMATS]
    equal(consume(world, topic, "-r", registry.url, "-f", r"%k\t%v").stdout.decode().splitlines(), [*lines, "\tplain"], "the output")
    for query, offsets in (("value=-12.34", [0]), ("value=2026-12-26T12:30", [0, 1]), ("value=12345678901234567890", [1, 2]),
                           ("value=%22currency%22:%22EUR%22", [1]), ("key=%22order-1%22", [0, 1, 2]), ("value=-12.35", [])):
        equal([record["offset"] for record in ok(call_api(world, f"topics/{topic}/records?from=start&{query}"))["records"]], offsets, query)


@pytest.mark.parametrize("format", FORMATS)
def test_local_files(world, registry, languages, topic, format):
    """Schema files, and the files that they refer to, decode framed and bare payloads without a registry."""
    record = order_record(languages["python"], registry.url, topic, format)
    write(world, topic, [record, Record(record.key[5:], record.value[6 if format == "protobuf" else 5:])])
    directory = shutil.copytree(SCHEMAS, world.directory / "schemas")
    shutil.copy(FILES[format], directory / f"{topic}-value{FILES[format].suffix}")
    (key_file := directory / f"{topic}-key.avsc").write_text('"string"')
    for options in (["--value-schema", FILES[format], "--key-schema", key_file], ["--schema-dir", directory]):
        equal([(each.get("key"), each.get("value")) for each in consume_json(world, topic, *options)], [(KEY, ORDERS[format])] * 2, f"{options}")
    world.node.stop()
    world.node.properties["moldau.console.schema.directory"] = directory
    world.node.start()
    shown = eventually(lambda: call_api(world, f"topics/{topic}/records?from=start")[1].get("records"), "the console reads the topic")
    equal([json.loads(each["value"]) for each in shown], [ORDERS[format]] * 2, "the values in the console")


def test_poison_record(world, registry, languages, topic):
    """The doctor decodes the record on which a consumer keeps crashing."""
    world.node = world.start_node(offsets_topic_num_partitions=1)
    write(world, topic, [b"fine", order_record(languages["python"], registry.url, topic, "avro")])

    def crash_and_diagnose():
        consumer = Consumer({"bootstrap.servers": world.bootstrap, "group.id": "billing", "enable.auto.commit": False})
        consumer.subscribe([topic])
        eventually(lambda: consumer.poll(0.1), "the consumer receives the record")
        consumer.close()
        time.sleep(2)  # the doctor reports a crash loop only after 20 s
        findings = json.loads(moldau(world, "doctor", "--json", "-r", registry.url).stdout)["findings"]
        return [line for finding in findings if finding["pitfall"] == "poison record" for line in finding["evidence"]]

    first = Consumer({"bootstrap.servers": world.bootstrap, "group.id": "billing"})
    first.commit(offsets=[TopicPartition(topic, 0, 1)], asynchronous=False)
    first.close()
    evidence = "\n".join(eventually(crash_and_diagnose, "the doctor reports a poison record"))
    check(f'"{KEY}"' in evidence and '"total":"-12.34"' in evidence, f"the record is not decoded: {evidence}")
