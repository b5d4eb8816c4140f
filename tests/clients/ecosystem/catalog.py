"""Generates the table of clients and programs in docs/compatibility.md.

@program declares a row and its test. Results are stored by name in results.json, and `page()` renders them into
the page. The client tests also generate the key-to-partition table.
"""
import fcntl
import functools
import importlib
import json
import pathlib

import pytest

from tests.harness.node import ROOT

HERE = pathlib.Path(__file__).resolve().parent
RESULTS = HERE / "results.json"
PAGE = ROOT / "docs" / "compatibility.md"
SECTIONS = {"client": "Clients", "processing": "Connectors and stream processing",
            "collector": "Log and metrics collectors", "tool": "Consoles, exporters and tools"}
KEYS = ["user-42", "a", "0", "order-2", ""]  # for the key-to-partition table
NOT_TRIED = {}


def program(name, version, kind, tried, light=False):
    """Declares a row. `version` is the version that the test installs, and `tried` summarizes the test. Only `light`
    tests run outside the qualification. A test returns None, a note for the table, or a list with the partition of each
    of KEYS (None where it varies).
    """
    assert kind in SECTIONS

    def declare(function):
        @functools.wraps(function)
        def case(world):
            row = {"kind": kind, "version": version, "tried": tried, "works": False, "note": ""}
            try:
                outcome = function(world) or ""
            except Exception:
                record(world, name, row)
                raise
            record(world, name, row | {"works": True, "partitions" if isinstance(outcome, list) else "note": outcome})
        return case if light else pytest.mark.qualify("installing it takes minutes")(case)
    return declare


def not_tried(name, reason):
    """Declares a commonly used program that cannot be installed from a public registry."""
    NOT_TRIED[name] = reason


def record(world, name, row):
    """With --record, writes a row to results.json and the page."""
    if not world.options.record or world.target != "moldau":
        return
    with open(RESULTS) as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        results = json.load(file) | {name: row}
        RESULTS.write_text(json.dumps(dict(sorted(results.items(), key=lambda row: row[0].lower())), indent=1, ensure_ascii=False) + "\n")
        PAGE.write_text(page())


def tables():
    results = json.loads(RESULTS.read_text())
    lines = []
    for kind, title in SECTIONS.items():
        rows = [(name, row) for name, row in results.items() if row["kind"] == kind]
        if rows:
            lines += [f"| {title} | version | tried | result |", "|---|---|---|---|"]
            for name, row in rows:
                result = ("works" if row["works"] else "**fails**") + (f"; {row['note']}" if row["note"] else "")
                lines.append(f"| {name} | {row['version']} | {row['tried']} | {result} |")
            lines.append("")
    lines += ["| not tried | why |", "|---|---|"]
    lines += [f"| {name} | {reason} |" for name, reason in sorted(NOT_TRIED.items(), key=lambda row: row[0].lower())]
    return "\n".join(lines)


def partitions_of_keys():
    """Returns the key-to-partition table. Clients with the same mapping share a row."""
    by_mapping = {}
    for name, row in json.loads(RESULTS.read_text()).items():
        if "partitions" in row:
            by_mapping.setdefault(tuple(row["partitions"]), []).append(name)
    titles = [f"`{key}`" if key else "empty key" for key in KEYS]
    lines = [f"| client | {' | '.join(titles)} |", "|---" * (len(KEYS) + 1) + "|"]
    for partitions, names in sorted(by_mapping.items(), key=lambda row: -len(row[1])):
        lines.append(f"| {', '.join(names)} | {' | '.join('varies' if p is None else str(p) for p in partitions)} |")
    return "\n".join(lines)


def page():
    """Returns docs/compatibility.md with its tables regenerated from results.json."""
    for cases in HERE.glob("test_*.py"):  # importing them fills NOT_TRIED
        importlib.import_module(f"{__package__}.{cases.stem}")
    text = PAGE.read_text()
    tables_by_marker = {"made by tests/clients/ecosystem": tables(), "partitions, made by tests/clients/ecosystem": partitions_of_keys()}
    for mark, table in tables_by_marker.items():
        before, _, rest = text.partition(f"<!-- {mark} -->\n")
        text = f"{before}<!-- {mark} -->\n\n{table}\n\n<!-- end -->{rest.partition('<!-- end -->')[2]}"
    return text
