"""Compares two captures (JSON dumps of a node's client-visible state, written by
tests/programs/clients/java/Capture.java), and ignores the expected differences.
"""
import json
import re

from tests.harness.node import DATA

ALLOWED = DATA / "allowed_differences"


def capture(world, node):
    return json.loads(world.tools.run("Capture", node.bootstrap).ok())


def differences(expected, actual, path=""):
    """Yields a line for each difference. Compares elements of a list by name if they have one, otherwise by position."""
    if type(expected) is dict and type(actual) is dict:
        for key in sorted(expected.keys() | actual.keys()):
            if key not in actual:
                yield f"{path}/{key}: gone, was {short(expected[key])}"
            elif key not in expected:
                yield f"{path}/{key}: new: {short(actual[key])}"
            else:
                yield from differences(expected[key], actual[key], f"{path}/{key}")
    elif type(expected) is list and type(actual) is list:
        name = next((n for n in ("name", "groupId", "memberId", "partition", "producerId", "offset")
                     if expected and type(expected[0]) is dict and n in expected[0]), None)
        if name and not (name == "partition" and "topic" in expected[0]):
            yield from differences({str(x[name]): x for x in expected}, {str(x.get(name)): x for x in actual}, path)
        elif expected != actual:
            yield f"{path}: {short(expected)} -> {short(actual)}"
    elif expected != actual:
        yield f"{path}: {short(expected)} -> {short(actual)}"


def short(value):
    text = repr(value)
    return text if len(text) < 160 else text[:160] + "..."


def allowed_patterns():
    """Returns the patterns in `allowed_differences`."""
    return [line for line in ALLOWED.read_text().splitlines() if line and not line.startswith("#")]


def unexpected(expected, actual):
    patterns = [re.compile(p) for p in allowed_patterns()]
    return [d for d in differences(expected, actual) if not any(p.search(d) for p in patterns)]
