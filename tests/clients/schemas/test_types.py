"""The JSON form of each type at its limits, in both directions, compared with fastavro and Python's protobuf."""
import datetime
import json
import random
import subprocess
from decimal import Decimal

import pytest
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

from tests.clients.schemas.samples import PLACED, SCHEMAS, TOKEN
from tests.clients.schemas.serializers import context, registry_client
from tests.harness.checks import equal
from tests.harness.schema_commands import consume_json, moldau, read, succeeded, write

pytestmark = pytest.mark.moldau_only("decodes and encodes records with Moldau's command line")


def logical(base, logical_type, **attributes):
    return {"type": base, "logicalType": logical_type, **attributes}


def record(name, **types):
    return {"type": "record", "name": name, "fields": [{"name": field, "type": kind} for field, kind in types.items()]}


# The type, a value, and its JSON form.
AVRO_TYPES = [
    ("long", -2**63, -2**63),
    ("long", 2**63 - 1, 2**63 - 1),
    ("int", -2**31, -2**31),
    ("double", 5e-324, 5e-324),
    ("double", float("-inf"), "-Infinity"),
    ("float", float("nan"), "NaN"),
    ("string", "\0\x1b\x7f\x9b\\\n𝄞", "\0\x1b\x7f\x9b\\\n𝄞"),
    ("bytes", b"", ""),
    (logical("bytes", "decimal", precision=38, scale=10), Decimal("-1234567890123456789012345678.0123456789"),
     "-1234567890123456789012345678.0123456789"),
    (logical("bytes", "decimal", precision=5, scale=4), Decimal("0.0128"), "0.0128"),
    (logical("bytes", "decimal", precision=5), Decimal("0"), "0"),
    (logical("fixed", "decimal", name="Rate", size=8, precision=18, scale=3), Decimal("-0.001"), "-0.001"),
    (logical("int", "date"), datetime.date(1, 1, 1), "0001-01-01"),
    (logical("long", "time-micros"), datetime.time(23, 59, 59, 999_999), "23:59:59.999999"),
    (logical("long", "timestamp-millis"), -1, "1969-12-31T23:59:59.999Z"),
    (logical("long", "timestamp-nanos"), 1_798_288_200_000_000_001, "2026-12-26T12:30:00.000000001Z"),
    (logical("long", "local-timestamp-millis"), PLACED.replace(tzinfo=None), "2026-12-26T12:30:00.123"),
    (logical("long", "local-timestamp-micros"), PLACED.replace(tzinfo=None), "2026-12-26T12:30:00.123000"),
    (logical("fixed", "uuid", name="Token", size=16), TOKEN.bytes, str(TOKEN)),
    (logical("long", "unheard-of"), 7, 7),
    (["string", "null"], "fig", "fig"),
    (["null", "int", "long"], 2**40, {"long": 2**40}),
    (["null", "int", "long"], None, None),
    ([record("a.Cat", lives="int"), record("b.Dog", tricks="int")], {"tricks": 2}, {"b.Dog": {"tricks": 2}}),
    ({"type": "map", "values": {"type": "array", "items": ["null", "bytes"]}}, {"": [], "x": [None, b"\xff"]}, {"": [], "x": [None, "/w=="]}),
    (record("Node", next=["null", "Node"]), {"next": {"next": {"next": None}}}, {"next": {"next": {"next": None}}}),
    (record("Empty"), {}, {}),
]


def round_trip(world, registry, topic, value, expected, *options):
    """Checks the decoded value, and returns the bytes that Moldau encodes for it."""
    write(world, topic, [value])
    decoded, = consume_json(world, topic, "-r", registry.url)
    equal(decoded.get("value_error"), None, "the error")
    assert decoded["value"] == expected
    succeeded(moldau(world, "produce", topic, "-r", registry.url, "--value-schema", "latest", *options, stdin=json.dumps(expected)))
    return read(world, topic, 2)[1].value


def test_avro_types(world, registry, topic):
    types, values, expected = ({f"f{number}": each for number, each in enumerate(column)} for column in zip(*AVRO_TYPES))
    value = AvroSerializer(registry_client(registry.url), json.dumps(record("All", **types)))(values, context(topic))
    equal(round_trip(world, registry, topic, value, expected).hex(), value.hex(), "the encoded value")


def test_avro_bytes_have_no_length(world, registry, topic):
    value = AvroSerializer(registry_client(registry.url), '"bytes"')(b"\x04ab", context(topic))
    equal(value[5:], b"\x04ab", "the serializer's payload")
    equal(round_trip(world, registry, topic, value, "BGFi"), value, "the encoded value")


PROTOBUF_VALUES = {
    "types.proto": {
        "signed": "-9223372036854775808", "unsigned": "18446744073709551615", "small": -2**31, "fixed": 2**32 - 1,
        "doubles": [5e-324, 1.7976931348623157e308, "NaN", "-Infinity"], "text": "\0\x1b\x7f\x9b\\\n𝄞", "zero": 0, "colours": ["RED", 7],
        "by_number": {"-1": "RED"}, "by_flag": {"true": "/w=="}, "early": "1969-12-31T23:59:59.999999999Z", "back": "-0.500s",
        "wrapped": "12345678901234567890", "free": {"a": [1.5, None, True, {"b": "c"}]}, "mask": "byNumber,tree.children", "nothing": {},
        "anything": [{"@type": "type.googleapis.com/types.Tree", "children": []},
                     {"@type": "type.googleapis.com/google.protobuf.Duration", "value": "1s"}],
        "tree": {"children": [{"children": [{"children": []}]}]}},
    "legacy.proto": {"id": 0, "sizes": [1, -1]},
}


def serialize_message(world, registry, topic, file, data):
    """Returns the serialized message `All` of the file, and a function that converts such bytes to JSON."""
    subprocess.run(["protoc", "--include_imports", "-I", SCHEMAS, "-o", world.directory / "descriptors", file], check=True)
    pool = descriptor_pool.DescriptorPool()
    for each in descriptor_pb2.FileDescriptorSet.FromString((world.directory / "descriptors").read_bytes()).file:
        pool.Add(each)
    message_class = message_factory.GetMessageClass(pool.FindMessageTypeByName(file.replace("proto", "All")))
    message = json_format.ParseDict(data, message_class(), descriptor_pool=pool)
    value = ProtobufSerializer(message_class, registry_client(registry.url))(message, context(topic))
    return value, lambda framed: (framed[:6], json_format.MessageToDict(message_class.FromString(framed[6:]), descriptor_pool=pool))


@pytest.mark.parametrize("file", PROTOBUF_VALUES)
def test_protobuf_types(world, registry, topic, file):
    value, parse = serialize_message(world, registry, topic, file, PROTOBUF_VALUES[file])
    assert parse(round_trip(world, registry, topic, value, PROTOBUF_VALUES[file])) == parse(value)


def test_protobuf_group(world, registry, topic):
    """A group of proto2 is decoded, and encoded to the bytes that Python writes."""
    data = {"id": 0, "sizes": [], "part": {"name": "fig"}}
    value, _ = serialize_message(world, registry, topic, "legacy.proto", data)
    write(world, topic, [value])
    succeeded(moldau(world, "produce", topic, "-r", registry.url, "--value-schema", "latest", stdin=json.dumps(data)))
    equal([record.get("value") for record in consume_json(world, topic, "-r", registry.url)], [data] * 2, "the decoded values")
    equal([record.value for record in read(world, topic, 2)], [value] * 2, "the bytes")


# Encodings of fields of shop.Order that are valid, but that serializers do not usually write.
ORDER_FIELDS = [
    "0801", "0800", "088100",  # id, also as zero and with padding
    "1203666967", "1200", "4802", "4500000080",  # customer; is_gift as 2; weight as -0.0
    "1a020803", "1a021001", "1a021009", "1a00", "22020801", "22021001", "32020805", "3200",  # parts of messages, which merge
    "5200", "5a0161", "5a00", "610100000000000000",  # note, and the members of a oneof
    "6802", "6a020304", "6a00", "68ffffffffffffffffff01",  # changes, unpacked and packed
    "72030a0161", "720c11000000000000d03f0a0161", "7200", "72060a01610a0162",  # tags with missing, swapped and repeated fields
    "7a00", "7a0410011002", "7a06108080808010",  # items; the last has more than 32 bits
]


def test_protobuf_merging(world, registry, languages, topic):
    """Fields in any order and number are decoded as Python's protobuf decodes them."""
    python = languages["python"]
    frame, _ = python.serialize(registry.url, topic, "protobuf", {})
    payloads = [bytes.fromhex("".join(random.choices(ORDER_FIELDS, k=random.randrange(12)))) for _ in range(1000)]
    write(world, topic, [frame + payload for payload in payloads])
    for payload, decoded in zip(payloads, consume_json(world, topic, "-r", registry.url), strict=True):
        expected = json_format.MessageToDict(python.message_class("shop.Order").FromString(payload), preserving_proto_field_name=True,
                                             always_print_fields_with_no_presence=True)
        equal(decoded.get("value_error") or decoded["value"], expected, f"the value of {payload.hex()}")
