#!/usr/bin/env python3
"""Reads the table "What clients get wrong" in docs/compatibility.md, from which the cases take their expectations.

As a program, checks that each row has a case, that the page names the versions that the cases install, and that
the doctor has a finding for exactly the rows that say so.
"""
import json
import pathlib
import re
import sys

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[2]
PROGRAMS = ROOT / "tests" / "programs" / "clients" / "traps"
SECTION = (ROOT / "docs" / "compatibility.md").read_text().partition("\n## What clients get wrong\n")[2].partition("\n## ")[0]


def pinned_versions():
    """Returns the version of each client, by name."""
    pins = "\n".join(path.read_text() for path in (PROGRAMS / "go" / "go.mod", PROGRAMS / "python" / "requirements.txt",
                                                    ROOT / "tests" / "requirements.txt"))
    lock = json.loads((PROGRAMS / "node" / "package-lock.json").read_text())["packages"]
    return {**{name: re.search(rf"/{name} v(\S+)", pins)[1] for name in ("franz-go", "sarama", "kafka-go")},
            **{name: lock[f"node_modules/{name.lower()}"]["version"] for name in ("KafkaJS", "@platformatic/kafka")},
            **{name: re.search(rf"^{name}\S*==(\S+)", pins, re.M)[1] for name in ("confluent-kafka", "kafka-python", "aiokafka")}}


def rows():
    """Returns the clients of each row, as "NAME VERSION", by the row's first cell."""
    cells = [line.strip("| ").split(" | ") for line in SECTION.splitlines() if line.startswith("| ")][1:]
    return {row[0]: row[1].split(", ") for row in cells}


def affected(trap):
    """Returns the names of the clients that the table lists for a trap."""
    return {client.split()[0] for client in rows()[trap]}


def errors():
    pinned = {f"{name} {version}" for name, version in pinned_versions().items()}
    introduction = " ".join(SECTION.partition("\n|")[0].split())
    tested = {trap for path in HERE.glob("test_*.py") for trap in re.findall(r'(?:expect|affected)\("([^"]+)"', path.read_text())}
    yield from (f"the introduction does not name {client}" for client in pinned if not re.search(rf"{re.escape(client)}(?!\.?\d)", introduction))
    yield from (f"the row '{trap}' names {client}, which the cases do not install" for trap, clients in rows().items()
                for client in clients if client not in pinned)
    yield from (f"the row '{trap}' has no case" for trap in rows().keys() - tested)
    detector = "".join((ROOT / "src" / "doctor" / "detectors" / f"{name}.cc").read_text()
                       for name in ("client_traps", "unassigned_partitions", "expired_timestamps"))
    yield from (f"the row '{trap}' is wrong about the doctor" for trap in rows()
                if (f'"{trap}"' in detector) != bool(re.search(rf"^\| {trap} \|.*\| yes \|$", SECTION, re.M)))
    yield from (f"the case for '{trap}' has no row" for trap in tested - rows().keys())


if __name__ == "__main__":
    sys.exit("\n".join(f"docs/compatibility.md, What clients get wrong: {error}" for error in errors()) or None)
