"""Writes records to `world.node`, and runs the commands that decode and encode them."""
import base64
import json
import os
import subprocess

from tests.harness.checks import TIMEOUT, equal
from tests.harness.clients import Librdkafka, Record
from tests.harness.node import moldau_binary


def framed(schema_id, payload):
    """Returns the payload in Confluent's wire format."""
    return b"\0" + schema_id.to_bytes(4, "big") + payload


def write(world, topic, records):
    """Creates a topic with these Records, or values."""
    world.create(topic)
    Librdkafka().produce(world.bootstrap, topic, [each if isinstance(each, Record) else Record(None, each) for each in records])


def read(world, topic, count):
    return Librdkafka().consume(world.bootstrap, topic, count)


def moldau(world, *args, stdin="", environment=None):
    """Returns the CompletedProcess. Its stdout is bytes, and its stderr is text."""
    result = subprocess.run([moldau_binary(), *map(str, args), "-b", world.bootstrap], input=stdin.encode(), capture_output=True,
                            env=os.environ | (environment or {}), timeout=TIMEOUT)
    result.stderr = result.stderr.decode()
    return result


def succeeded(result):
    __tracebackhide__ = True
    equal(result.returncode, 0, f"the exit code of {result.args[1:]}, which printed {result.stderr}")
    return result


def consume(world, topic, *options, **keywords):
    """Reads the whole topic, which must succeed."""
    return succeeded(moldau(world, "consume", topic, "--from-beginning", "-e", *options, **keywords))


def consume_json(world, topic, *options, **keywords):
    """Returns the records of `-f json`."""
    return [json.loads(line) for line in consume(world, topic, "-f", "json", *options, **keywords).stdout.splitlines()]


def bytes_of(record):
    """Returns the value of a record from consume_json() or the console that was not decoded."""
    return base64.b64decode(record["value_base64"]) if "value_base64" in record else record["value"].encode()
