"""Records with schemas when the registry or the input is bad, and what is shown without a schema.

The registry is scripted. tests/clients/schemas uses a real one, and real serializers.
"""
import base64
import concurrent.futures
import contextlib
import json
import os
import pathlib
import pty
import re
import select
import signal
import subprocess
import threading
import tty
import unicodedata

import pytest

from tests.harness.certificates import Authority
from tests.harness.checks import TIMEOUT, check, equal, eventually
from tests.harness.clients import Record
from tests.harness.console import call_api, ok
from tests.harness.node import moldau_binary
from tests.harness.schema_commands import bytes_of, consume, consume_json, framed, moldau, read, succeeded, write
from tests.harness.web_server import web_server

pytestmark = pytest.mark.moldau_only("decodes records with Moldau's command line and console")


def record_type(type_name, **types):
    return {"type": "record", "name": type_name, "fields": [{"name": name, "type": kind} for name, kind in types.items()]}


def avro(schema, *references):
    return {"schema": json.dumps(schema), "references": [{"name": name, "subject": name, "version": 1} for name in references]}


def protobuf(text, *references):
    return avro(None, *references) | {"schemaType": "PROTOBUF", "schema": f'syntax = "proto3"; {text}'}


def json_schema(schema, *references):
    return avro(schema, *references) | {"schemaType": "JSON"}


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


FRUIT, FIG = avro(record_type("Fruit", name="string")), framed(1, b"\x06fig")


@pytest.fixture
def shards():
    return 1


class ScriptedRegistry:
    """Serves `schemas` by id or subject. `override`, if set, responds instead; see web_server()."""

    def __init__(self, world, schemas=None, certificate=None):
        self.schemas, self.override, self.paths, self.hanging = {"1": FRUIT} | (schemas or {}), None, [], []
        self.url = world.enter_context(web_server(world.port, self.respond, certificate))
        self.released = threading.Event()
        world.callback(self.released.set)

    def respond(self, request):
        self.paths.append(request.path)
        return (self.override or self.look_up)(request)

    def look_up(self, request):
        parts = request.path.split("?")[0].split("/")
        name = parts[2] if parts[1] == "subjects" else parts[3]
        return (200, self.schemas[name]) if name in self.schemas else (404, {"error_code": 40403, "message": "Schema not found"})

    def hang(self, request):
        self.hanging.append(request.connection)
        self.released.wait()

    def trickle(self, request):
        request.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
        while not self.released.wait(0.2):
            request.wfile.write(b" ")

    def flood(self, request):
        request.wfile.write(b'HTTP/1.1 200 OK\r\n\r\n{"schema": "')
        while not self.released.is_set():
            request.wfile.write(b"x" * 65536)


def console_records(world, topic):
    """Returns all records, reading as many pages as it takes."""
    page = ok(call_api(world, f"topics/{topic}/records?from=start&limit=1000&whole=1"))
    records = page["records"]
    while not page["at_end"]:
        page = ok(call_api(world, f"topics/{topic}/records?next={page['next']}&limit=1000&whole=1"))
        records += page["records"]
    return records


def read_both_ways(world, topic, url):
    """Returns the records of the command line, and those of the console."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        shown = pool.submit(console_records, world, topic)
        return consume_json(world, topic, "-r", url), shown.result()


# What the registry does, and a part of the reason.
OUTAGES = {
    "down": (None, "unreachable"),
    "hangs": (ScriptedRegistry.hang, "time"),
    "trickles": (ScriptedRegistry.trickle, "time"),
    "floods": (ScriptedRegistry.flood, "larger than"),
    "closes": (lambda *_: None, "unreachable"),
    "fails": (lambda *_: (500, {"error_code": 50001, "message": "disk full"}), "disk full"),
    "web-page": (lambda *_: (200, b"<html>\xff\x1b"), "Confluent's API"),
    "wrong-path": (lambda *_: (404, b""), "/apis/ccompat/v7"),
    "deep-json": (lambda *_: (200, b"[" * 200), "Confluent's API"),
    "no-schema": (lambda *_: (200, {"schema": 7, "references": 7}), "no schema"),
}


@pytest.mark.parametrize("outage", OUTAGES)
def test_bad_registry(world, outage):
    """Each record is shown as bytes with the reason, and the registry is not asked again for each."""
    registry, (behavior, reason) = ScriptedRegistry(world), OUTAGES[outage]
    registry.override = lambda request: behavior(registry, request)
    url = registry.url if behavior else f"http://127.0.0.1:{world.port + 1}"
    world.node = world.start_node(moldau_console_schema_registry_url=url)
    write(world, "fruit", [*[FIG] * 200, b"plain"])
    for *records, last in read_both_ways(world, "fruit", url):
        equal([bytes_of(record) for record in records], [FIG] * 200, "the values")
        check(all(reason in record.get("value_error", "") for record in records), f"the reason is not '{reason}': {records[0]}")
        equal((last["value"], last.get("value_error")), ("plain", None), "the record without a schema")
    check(len(registry.paths) < 100, f"{len(registry.paths)} requests")


def test_broker_works_while_registry_hangs(world):
    """The broker serves clients while the console waits for the registry, and the console recovers by itself."""
    registry = ScriptedRegistry(world)
    registry.override = registry.hang
    world.node = world.start_node(moldau_console_schema_registry_url=registry.url)
    write(world, "fruit", [FIG])
    pool = world.enter_context(concurrent.futures.ThreadPoolExecutor())

    def is_served_meanwhile():
        """False if the console's request ends first, which it may on a slow machine."""
        registry.hanging.clear()
        waiting = pool.submit(console_records, world, "fruit")
        eventually(lambda: registry.hanging or waiting.done(), "the console asks the registry")
        equal(read(world, "fruit", 1)[0].value, FIG, "a client's record")
        return registry.hanging and not select.select(registry.hanging, [], [], 0)[0]

    eventually(is_served_meanwhile, "a client reads while the console's connection to the registry is open")
    registry.override = None
    registry.released.set()
    eventually(lambda: console_records(world, "fruit")[0].get("value") == '{"name":"fig"}', "the console decodes the record")


def doubling(levels):
    """Returns a type whose value has no bytes, and 2^levels fields."""
    schema = record_type("L0", a="null")
    for level in range(1, levels):
        schema = record_type(f"L{level}", a=schema, b=f"L{level - 1}")
    return schema


def nested_messages(levels):
    lengths = [0]
    for _ in range(levels):
        lengths.append(lengths[-1] + 1 + len(varint(lengths[-1])))
    return b"".join(b"\x0a" + varint(length) for length in reversed(lengths[:-1]))


REFERENCED = {
    "A": avro(record_type("A", b="B"), "B"), "B": avro(record_type("B", a="A"), "A"),
    "a.proto": protobuf('import "b.proto";', "b.proto"), "b.proto": protobuf('import "a.proto";', "a.proto"),
    **{f"chain{n}": avro("int", f"chain{n + 1}") for n in range(110)},
}


def json_chain(levels, references_per_level):
    return json_schema({"$ref": f"#/definitions/d{levels}", "definitions": {
        "d0": {}, **{f"d{n + 1}": {"allOf": [{"$ref": f"#/definitions/d{n}"}] * references_per_level} for n in range(levels)}}})


# A schema, or None for an unknown id, and a payload. Those that test a limit are finite, and only a little beyond it.
BAD_RECORDS = {
    "unknown id": (None, b"\x06fig"),
    "unknown format": ({"schemaType": "XML", "schema": "<a/>"}, b"<a/>"),
    "missing reference": (avro("Gone", "Gone"), b"\0"),
    "too many references": (avro("int", "chain0"), b"\0"),
    "Avro: invalid schema": (avro({"type": "record"}), b"\0"),
    "Avro: truncated": (FRUIT, b"\x06fi"),
    "Avro: trailing bytes": (FRUIT, b"\x06figs"),
    "Avro: wrong length": (FRUIT, varint(10_000)),
    "Avro: no such branch": (avro(["null", "int"]), b"\x04"),
    "Avro: no such symbol": (avro({"type": "enum", "name": "E", "symbols": ["A"]}), b"\x02"),
    "Avro: short fixed": (avro({"type": "fixed", "name": "F", "size": 10_000}), b"\0"),
    "Avro: reference cycle": (avro("A", "A"), b""),
    "Avro: refers to itself": (avro(record_type("Node", next=["null", "Node"])), b"\x02" * 130 + b"\0"),
    "Avro: deep schema": ({"schema": '{"type":"array","items":' * 130 + '"int"' + "}" * 130}, b"\0"),
    "Avro: long array": (avro({"type": "array", "items": "null"}), varint(600_000) + b"\0"),
    "Avro: doubling": (avro(doubling(18)), b""),
    "Protobuf: invalid schema": (protobuf("message {"), b"\0"),
    "Protobuf: no such message": (protobuf("message M {}"), b"\x02\x02"),
    "Protobuf: truncated": (protobuf("message M { string name = 1; }"), b"\0\x0a\x03fi"),
    "Protobuf: not UTF-8": (protobuf("message M { string name = 1; }"), b"\0\x0a\x01\xff"),
    "Protobuf: import cycle": (protobuf('import "a.proto"; message M {}', "a.proto"), b"\0"),
    "Protobuf: refers to itself": (protobuf("message M { M next = 1; }"), b"\0" + nested_messages(105)),
    "Protobuf: deep schema": (protobuf("message M {" * 35 + "}" * 35), b"\0"),
    "Protobuf: expands": (protobuf("message M { repeated M all = 1; " + "".join(f"int64 field{n} = {n};" for n in range(2, 2000)) + "}"),
                          b"\0" + b"\x0a\0" * 100),
    "JSON: not JSON": (json_schema({}), b'{"name": fig}'),
    "JSON: wrong type": (json_schema({"properties": {"name": {"type": "string"}}}), b'{"name": 7}'),
    "JSON: refers to itself": (json_schema({"items": {"$ref": "#"}}), b"[" * 130 + b"]" * 130),
    "JSON: deep references": (json_chain(160, 1), b"{}"),
    "JSON: doubling": (json_chain(16, 2), b"{}"),
}


def test_bad_records(world):
    """A record with a bad schema or payload is shown as bytes with a reason, and the next one is decoded."""
    numbered = list(enumerate(BAD_RECORDS.values(), 2))
    registry = ScriptedRegistry(world, REFERENCED | {str(number): schema for number, (schema, _) in numbered if schema})
    world.node = world.start_node(moldau_console_schema_registry_url=registry.url)
    values = [framed(number, payload) for number, (_, payload) in numbered]
    write(world, "bad", [each for value in values for each in (value, FIG)])
    memory_before_mib = world.node.peak_mib()
    for records, fig in zip(read_both_ways(world, "bad", registry.url), ({"name": "fig"}, '{"name":"fig"}')):
        equal([name for name, record in zip(BAD_RECORDS, records[::2]) if not record.get("value_error")], [], "records without a reason")
        equal([bytes_of(record) for record in records[::2]], values, "the bad records")
        equal([record["value"] for record in records[1::2]], [fig] * len(values), "the records between them")
    check(world.node.peak_mib() - memory_before_mib < 100, f"the node grew from {memory_before_mib} to {world.node.peak_mib()} MiB")

    result = consume(world, "bad", "-r", registry.url, "-n", 2, "-f", r"%v\n")
    equal(result.stdout, values[0] + b'\n{"name":"fig"}\n', "the output in a text format")
    check("bad-0@0" in result.stderr and "id 2" in result.stderr, f"stderr does not give the record and the reason: {result.stderr}")


def decoder_processes(node):
    return [int(child) for task in pathlib.Path(f"/proc/{node.process.pid}/task").iterdir() for child in (task / "children").read_text().split()]


@pytest.mark.parametrize("cause, reason", [(signal.SIGSEGV, "crashed with SIGSEGV"), (signal.SIGPROF, "takes more than 5 s"), (signal.SIGKILL, "killed")])
def test_console_outlives_its_decoder(world, cause, reason):
    """The decoder ends while it waits for a schema. That record shows why, and the next one is decoded."""
    registry = ScriptedRegistry(world)
    world.node = world.start_node(moldau_console_schema_registry_url=registry.url)
    registry.override = lambda request: os.kill(*decoder_processes(world.node), cause) if request.path.endswith("/2") else registry.look_up(request)
    write(world, "fruit", [framed(2, b"\x06fig"), FIG])
    first, second = console_records(world, "fruit")
    check(reason in first["value_error"], first)
    equal(second["value"], '{"name":"fig"}', "the next record")

    (decoder,) = decoder_processes(world.node)
    check(re.search(r"Max data size +\d", pathlib.Path(f"/proc/{decoder}/limits").read_text()), "the decoder's memory is unlimited")
    is_running = pathlib.Path(f"/proc/{decoder}/exe").exists  # false for a zombie too
    check(is_running(), "the decoder has ended before its node")
    world.node.kill()
    eventually(lambda: not is_running(), "the decoder ends with its node")


def test_node_stops_without_its_frozen_decoder(world):
    registry = ScriptedRegistry(world)
    world.node = world.start_node(moldau_console_schema_registry_url=registry.url)
    registry.override = lambda request: os.kill(*decoder_processes(world.node), signal.SIGSTOP) or registry.hang(request)
    write(world, "fruit", [FIG])
    world.enter_context(concurrent.futures.ThreadPoolExecutor()).submit(console_records, world, "fruit")
    eventually(lambda: registry.hanging, "the decoder is frozen")
    world.node.stop()
    check("has not responded" not in world.node.output(), world.node.output())


def test_many_unknown_ids(world):
    """Binary values that merely start with a zero do not cost a request each."""
    registry = ScriptedRegistry(world)
    write(world, "noise", [framed(number, b"") for number in range(2, 5002)])
    equal(sum("value_error" in record for record in consume_json(world, "noise", "-r", registry.url)), 5000, "records with a reason")
    check(len(registry.paths) < 500, f"{len(registry.paths)} requests")


def test_produce_without_registry(world):
    world.create("fruit")
    result = moldau(world, "produce", "fruit", "-r", f"http://127.0.0.1:{world.port}", "--value-schema", "latest", stdin='{"name": "fig"}\n')
    check(result.returncode != 0 and f"127.0.0.1:{world.port}" in result.stderr, f"exit code {result.returncode}: {result.stderr}")
    equal(consume(world, "fruit").stdout, b"", "the records")


def test_second_url(world):
    """It is tried if the first is down. The separator of a key may also occur in its JSON."""
    urls = f"http://127.0.0.1:{world.port + 1},{ScriptedRegistry(world).url}"
    world.create("fruit")
    line = '{"name":"a:b"}:{"name":"fig"}\n'
    succeeded(moldau(world, "produce", "fruit", "-r", urls, "--key-schema", 1, "--value-schema", 1, "-K", ":", stdin=line))
    equal(read(world, "fruit", 1)[0].content(), (framed(1, b"\x06a:b"), FIG, ()), "the record")
    equal(consume(world, "fruit", "-r", urls, "-f", "%k:%v").stdout.decode(), line, "the output")


def test_authentication(world):
    """Credentials come from the URL or from properties, and no message shows them."""
    registry, secret = ScriptedRegistry(world), "s3cr3t:@"
    accepted = ("Basic " + base64.b64encode(f"ann:{secret}".encode()).decode(), "Bearer t0ken")
    registry.override = lambda request: registry.look_up(request) if request.headers["Authorization"] in accepted else (401, {"error_code": 401})
    world.node = world.start_node(moldau_console_schema_registry_url=registry.url, moldau_console_schema_registry_user_info=f"ann:{secret}")
    write(world, "fruit", [FIG])
    with_user = registry.url.replace("//", "//ann:s3cr3t%3A%40@")
    properties = world.directory / "client.properties"
    for line in (f"basic.auth.user.info=ann:{secret}", "bearer.auth.token=t0ken"):
        properties.write_text(f"schema.registry.url={registry.url}\n{line}\n")
        equal(consume(world, "fruit", "--command-config", properties).stdout, b'{"name":"fig"}\n', line)
    equal(consume(world, "fruit", "-r", with_user).stdout, b'{"name":"fig"}\n', "credentials in the URL")
    equal(consume(world, "fruit", environment={"MOLDAU_SCHEMA_REGISTRY": with_user}).stdout, b'{"name":"fig"}\n', "the environment variable")
    equal(console_records(world, "fruit")[0]["value"], '{"name":"fig"}', "the console's value")
    check("s3cr3t" not in world.node.output(10_000), "the node logs the password")
    for url in (registry.url, with_user.replace("ann", "bob")):
        reason = consume(world, "fruit", "-r", url).stderr
        check("401" in reason and "s3cr3t" not in reason, f"the reason for {url}: {reason}")


def test_tls(world):
    authority = Authority(world.directory / "authority")
    registry = ScriptedRegistry(world, certificate=authority.issue("localhost"))
    write(world, "fruit", [FIG])
    check("certificate" in consume_json(world, "fruit", "-r", registry.url)[0].get("value_error", ""), "an unknown authority is trusted")
    (properties := world.directory / "client.properties").write_text(f"schema.registry.ssl.truststore.location={authority.certificate}\n")
    equal(consume(world, "fruit", "-r", registry.url, "--command-config", properties).stdout, b'{"name":"fig"}\n', "the output")


def on_terminal(world, *args):
    """Returns what the command writes to a terminal, as text."""
    terminal, process_side = pty.openpty()
    tty.setraw(process_side)
    process = subprocess.Popen([moldau_binary(), *args, "-b", world.bootstrap], stdin=subprocess.DEVNULL, stdout=process_side,
                               stderr=process_side, env=os.environ | {"NO_COLOR": "1"})
    os.close(process_side)
    output = b""
    with open(terminal, "rb", buffering=0) as file, contextlib.suppress(OSError):  # EIO once the process has exited
        while chunk := file.read(65536):
            output += chunk
    equal(process.wait(TIMEOUT), 0, f"the exit code after {output}")
    return output.decode()


def test_terminal_gets_no_control_characters(world):
    """They are escaped wherever they come from: keys, values, headers, decoded strings, schemas and the registry's errors."""
    text = "EVIL\x1b]0;title\x07\x1b[2J\r\x08\x7f\x9b31m\0"
    raw = text.encode()
    registry = ScriptedRegistry(world, {
        "2": avro({"type": "map", "values": "string"}), "3": protobuf("message M { string name = 1; }"), "4": json_schema({}),
        "5": avro(text), "6": protobuf(f'import "{text}";'), "7": json_schema({"required": [text]}),
        "8": avro({"type": "enum", "name": "E", "symbols": [text]}), "9": avro(record_type("R", **{text: "int"}))})
    registry.override = lambda request: (403, {"message": text}) if request.path.endswith("/10") else registry.look_up(request)
    string, field = varint(2 * len(raw)) + raw, b"\x0a" + varint(len(raw)) + raw
    values = [raw, b"\x9b2J\xff" + raw, field, framed(1, string), framed(2, b"\x02" + string * 2 + b"\0"), framed(3, b"\0" + field),
              framed(4, json.dumps({text: text}, ensure_ascii=False).encode()), framed(4, b'{\r"a":\t1}'), framed(7, b"{}"),
              *(framed(number, b"\0") for number in (5, 6, 8, 9, 10))]
    write(world, "evil", [Record(value, value, [(text.rstrip("\0"), raw)]) for value in values])
    for options in ([], ["--raw"], ["-r", registry.url]):
        for format in ("value", "full", "json", r"%k %v %h\n"):
            output = on_terminal(world, "consume", "evil", "--from-beginning", "-e", "-f", format, *options)
            check(output.count("EVIL") >= 6, f"records are missing with {format} {options}: {output!r}")
            equal([line for line in output.split("\n") if any(unicodedata.category(c) == "Cc" and c != "\t" for c in line)], [],
                  f"lines with control characters with {format} {options}")


def test_without_schema(world):
    """A pipe gets the exact bytes. A terminal gets the schema id and Protobuf's field numbers, and 64-bit numbers stay exact."""
    number = 1234567890123456789
    values = [framed(7, b"\0\x0a\x03fig\x10" + varint(number)), b'{"id": 12345678901234567890}', b"\x1b\xff\r"]
    write(world, "opaque", values)
    equal(consume(world, "opaque").stdout, b"".join(value + b"\n" for value in values), "the piped output")
    records = consume_json(world, "opaque")
    equal(([bytes_of(record) for record in records], records[0]["value_schema"]), (values, {"id": 7}), "the records as JSON")
    lines = on_terminal(world, "consume", "opaque", "--from-beginning", "-e").splitlines()
    first, second, _ = [line for line in lines if "--schema-registry" not in line]
    check("id 7" in first and '"1":"fig"' in first and '"2":' in first and str(number) in first, f"the Protobuf record is shown as {first}")
    equal(second, values[1].decode(), "the JSON record")
    shown = console_records(world, "opaque")
    equal((shown[0]["value_schema"], shown[1]["value"]), ({"id": 7}, values[1].decode()), "the records in the console")


def test_dead_letters(world):
    """A dead letter is decoded like the record that it copies."""
    registry = ScriptedRegistry(world)
    world.node = world.start_node(moldau_console_schema_registry_url=registry.url)
    source = [(f"__dlq.errors.{name}", value) for name, value in (("topic", b"fruit"), ("partition", b"0"), ("offset", b"5"))]
    write(world, "dlq.fruit", [Record(None, FIG, source), Record(None, FIG[:-1], source)])
    output = succeeded(moldau(world, "dead-letter", "list", "dlq.fruit", "-r", registry.url, "--json")).stdout
    for good, bad in (map(json.loads, output.splitlines()), ok(call_api(world, "topics/dlq.fruit/dead-letters"))["letters"]):
        equal((good["value"], bad["value"]), ('{"name":"fig"}', r"[schema id 1] \x06fi"), "the values")
        check("ends early" in bad["value_error"], f"the reason in {bad}")


def test_search_says_that_it_could_not_decode(world):
    """An error for one id does not keep the registry from being asked for the next."""
    registry = ScriptedRegistry(world)
    registry.override = lambda request: (500, {"message": "disk full"}) if request.path.endswith("/2") else registry.look_up(request)
    world.node = world.start_node(moldau_console_schema_registry_url=registry.url.replace("//", "//ann:s3cr3t@"))
    write(world, "fruit", [framed(2, b"\x06fig"), FIG])
    page = ok(call_api(world, "topics/fruit/records?from=start&value=name"))
    check([record["offset"] for record in page["records"]] == [1] and "disk full" in page["undecoded_reason"], f"the page is {page}")
    check("s3cr3t" not in str(ok(call_api(world, "brokers/1"))), "the broker's settings show the password")


def test_malformed_value_is_no_tombstone(world):
    world.create("fruit")
    for body in ({"value": {"name": "fig"}}, {"value_base64": "%"}, {"value": "{}", "value_schema": 7}):
        equal(call_api(world, "topics/fruit/records", "POST", body)[0], 400, f"the status for {body}")
    equal(consume(world, "fruit").stdout, b"", "the records")


def test_raw(world):
    registry = ScriptedRegistry(world)
    write(world, "fruit", [FIG])
    equal((consume(world, "fruit", "-r", registry.url, "--raw").stdout, registry.paths), (FIG + b"\n", []), "the output and the requests")
