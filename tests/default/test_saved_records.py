"""Saving and replaying records, Kafka's own types, and finding records by their fields."""
import json
import struct
import urllib.parse

import pytest
from confluent_kafka import Producer

from tests.harness.checks import TIMEOUT, check, equal
from tests.harness.command import moldau
from tests.harness.console import call_api, ok

pytestmark = pytest.mark.moldau_only("uses the console")


def send(world, topic, value, **more):
    producer = Producer({"bootstrap.servers": world.bootstrap})
    producer.produce(topic, value, **more)
    equal(producer.flush(TIMEOUT), 0, "the unsent records")


def dump(world, topic, options=""):
    lines = moldau(world, f"consume {topic} -e -f json {options}").stdout.splitlines()
    return sorted((json.loads(line) | {"topic": ""} for line in lines), key=lambda record: (record["partition"], record["offset"]))


def console(world, topic, **query):
    return ok(call_api(world, f"topics/{topic}/records?{urllib.parse.urlencode(query)}"))["records"]


@pytest.mark.parametrize("options", ["", "--raw"])
def test_replay(world, options):
    for topic in ("source", "copy"):
        world.create(topic, 2)
    headers = [("trace", b"\xff\n"), ("trace", None), ("kafka_original-offset", struct.pack(">q", 7))]
    for number, value in enumerate([b"\x0a\x03fig\x10\x0a", None, b"", b"\0\0\0\0\7framed", bytes(range(256)), b'{"a":  1.0}', b"null"]):
        send(world, "source", value, key=value, headers=headers, partition=number % 2, timestamp=1_700_000_000_000 + number)
    moldau(world, "produce copy -f json", moldau(world, f"consume source -e -f json {options}").stdout)
    equal(dump(world, "copy", "--raw"), dump(world, "source", "--raw"), "the replayed records")


def test_file_as_a_record(world):
    world.create("files")
    (world.directory / "order").write_text("one\ntwo")
    moldau(world, f"produce files --file {world.directory}/order")
    equal(moldau(world, "consume files -n 1 -e -D ''").stdout, "one\ntwo", "the saved record")
    check("cannot read it" in moldau(world, f"produce files --file {world.directory}", code=1).stderr, "a directory is an error")


def test_newline_in_a_piped_record(world):
    world.create("notes")
    send(world, "notes", "one line")
    equal(moldau(world, "consume notes -e -f '%o\\n%v\\n'").stderr, "", "the warning for the newlines of a template")
    for value in ("two\nlines", b"\n\x03fig"):
        send(world, "notes", value, key="k")
    piped = moldau(world, "consume notes -e")
    equal(piped.stdout, "one line\ntwo\nlines\n\n\x03fig\n", "the output")
    check(piped.stderr.count("\n") == 1 and "notes-0@1" in piped.stderr and "--raw -f json" in piped.stderr, piped.stderr)
    for options in ("-f json", "-D ''", "-f '%v\\0'", "-f %k"):
        equal(moldau(world, f"consume notes -e {options}").stderr, "", f"the warning with {options}")


def test_bad_replay(world):
    world.create("copy")
    good = '{"value":"x"}\n'
    for line, reason in {"{": "invalid JSON", '{"key":"k"}': "no 'value'", '{"valeu":1}': "'valeu'", '{"value_base64":"?"}': "not base64",
                         '{"value":{},"value_schema":{"format":"avro"}}': "--raw"}.items():
        error = moldau(world, "produce copy -f json", f"{good}{good}{line}\n{good}", code=1).stderr
        check(all(text in error for text in ("line 3", reason, "The 2 records before it were written")), error)
    equal(len(dump(world, "copy")), 10, "the written records")
    moldau(world, "produce copy -f json -K :", good, code=2)
    moldau(world, "consume copy -e --raw --key-type long", code=2)
    moldau(world, "consume copy -e --key-type lnog", code=2)


def test_rejected_replay(world):
    world.create("small", max_message_bytes=70_000)
    lines = "".join(json.dumps({"value": "x" * (80_000 if n == 41 else 1)}) + "\n" for n in range(1, 101))
    error = moldau(world, "produce small -f json", lines, code=1).stderr
    check("line 41" in error and "partition 0 up to line 40" in error, error)
    equal(len(dump(world, "small")), 40, "the written records")
    world.create("keyed", cleanup_policy="compact", message_timestamp_type="LogAppendTime")
    error = moldau(world, "produce keyed -f json --linger-ms 1000", '{"key":"k","value":"x"}\n' * 5 + '{"value":"x"}\n', code=1).stderr
    check("line 6" in error and "replaces the saved timestamps" in error, error)


def test_options_without_effect(world):
    moldau(world, "produce typo --key-type long", code=2)
    moldau(world, "produce typo --header-type attempt=long", code=2)
    moldau(world, "produce typo --file missing.bin", code=1)
    check("typo" not in moldau(world, "topic list").stdout, "no topic is created")


def test_kafka_types(world):
    world.create("prices")
    types = "--key-type long --value-type double --header-type attempt=integer"
    moldau(world, f"produce prices -K : -H attempt=3 {types}", "4815162342:-2.5\n")
    record, = dump(world, "prices", "--raw")
    equal((record["key_base64"], record["headers"][0]["value"]), ("AAAAAR8Bi+Y=", "\0\0\0\3"), "the bytes")
    equal(moldau(world, f"consume prices -e -f '%k %v %h' {types}").stdout, "4815162342 -2.5 attempt=3\n", "the decoded record")
    record, = console(world, "prices", value_type="double", header_types="attempt=integer")
    equal((record["key_guess"], "key_schema" in record, record["value"], record["headers"][0]["value"]), ("4815162342", False, "-2.5", "3"), "the console")
    error = moldau(world, "consume prices -e -f json --key-type integer").stderr
    check("needs 4 bytes, but it has 8 bytes: 00 00 00 01 1f 01 8b e6" in error, error)
    check("line 1" in moldau(world, "produce prices --value-type uuid", "not one\n", code=1).stderr, "a wrong UUID names its line")


def test_types_of_a_topic(world):
    world.node = world.start_node(moldau_console_schema_directory=world.directory)
    for topic in ("orders", "queue"):
        (world.directory / f"{topic}-value.proto").write_text('edition = "2023"; message Address { string city = 1; } '
                                                              "message Order { repeated int32 counts = 1; }")
    (world.directory / "queue-value.type").write_text("Order\n")
    (world.directory / "queue-key.type").write_text("short\n")
    for topic in ("orders", "queue"):
        moldau(world, f"produce {topic} -k AB --schema-dir {world.directory} --value-schema latest", '{"counts": [1, 2]}\n')
        equal(dump(world, topic, "--raw")[0]["value"], "\n\2\1\2", "the packed field")
        equal(console(world, topic)[0]["value"], '{"counts":[1,2]}', "the decoded value")
    equal(console(world, "queue")[0]["key"], "16706", "the key")


def test_known_formats(world):
    fields = [{"type": "int32", "name": "io.debezium.time.Date", "field": "day"}, {"type": "int64", "name": "io.debezium.time.MicroTimestamp", "field": "at"},
              {"type": "struct", "name": "io.debezium.data.VariableScaleDecimal", "field": "total"}]
    row = {"day": 20813, "at": 1798288200000000, "total": {"scale": 2, "value": "BNI="}}
    send(world, "rows", json.dumps({"schema": {"type": "struct", "fields": fields}, "payload": row}, separators=(",", ":")),
         headers={"kafka_dlt-original-partition": struct.pack(">i", 5)})
    record, = console(world, "rows")
    equal(json.loads(record["value"]), {"day": "2026-12-26", "at": "2026-12-26T12:30:00.000000", "total": "12.34"}, "Debezium's row")
    equal(record["headers"][0]["value"], "5", "Spring's header")
    moldau(world, "group seek billing --topic rows --to-latest")
    record, = dump(world, "__consumer_offsets", "--where key.topic=rows")
    equal((record["key"]["group"], record["value"]["offset"]), ("billing", 1), "the offset commit")


def test_search(world):
    for order in ({"city": "München", "total": 120}, {"city": "Bern", "total": 80}):
        send(world, "orders", json.dumps(order))
    for query in ({"value": "München"}, {"value": '"total":120'}, {"where": "total>100 and city~Mün"}):
        equal([record["offset"] for record in console(world, "orders", **query)], [0], f"the matches of {query}")
    equal(moldau(world, "consume orders -e --where 'total<=80' -f %o").stdout, "1\n", "the matches of the command")
    equal(call_api(world, "topics/orders/records?where=total")[0], 400, "the status for a bad condition")
