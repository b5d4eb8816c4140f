"""The table of clients and programs in docs/compatibility.md, and how its rows are made.

@program declares a row and the case that makes it. What a run saw is kept in results.json, by name; `page()` puts it
into the page. The clients also make the table of the partitions that they choose for a key.
"""
import json
import pathlib

from harness import runner

HERE = pathlib.Path(__file__).resolve().parent
RESULTS = HERE / "results.json"
PAGE = HERE.parents[1] / "docs" / "compatibility.md"
SECTIONS = {"client": "Clients", "processing": "Connectors and stream processing",
            "collector": "Collectors of logs and metrics", "tool": "Consoles, exporters and tools"}
KEYS = ["user-42", "a", "0", "order-2", ""]  # of the table of partitions
PROGRAMS = {}
NOT_TRIED = {}


class Program:
    """A row: `version` is what the case installs, `tried` says in a few words what it does with it."""

    def __init__(self, name, version, kind, tried, light, function):
        assert kind in SECTIONS
        self.name, self.version, self.kind, self.tried, self.light = name, version, kind, tried, light
        self.function = function
        self.note = ""  # what a user should know; the case may set it


def program(name, version, kind, tried, light=False):
    """Declares a program. `light` ones run in CI. Its case gets the world and returns None, a note for the table, or a
    list with the partition of each of KEYS, None where it varies."""
    def declare(function):
        here = PROGRAMS[name] = Program(name, version, kind, tried, light, function)

        def run(world):
            if world.given.light and not light:
                raise runner.Skipped("takes long: it runs in `./dev campaign programs`")
            row = {"kind": kind, "version": version, "tried": tried, "works": False, "note": here.note}
            try:
                outcome = function(world) or here.note
                row |= {"works": True, **({"partitions": outcome} if isinstance(outcome, list) else {"note": outcome})}
            except runner.Skipped:
                raise
            except Exception:
                world.seen[name] = row
                raise
            world.seen[name] = row
        runner.case(f"{name} {version}: {tried}")(run)
        return function
    return declare


def not_tried(name, reason):
    """Declares a program that users bring, but that cannot be installed from a public registry."""
    NOT_TRIED[name] = reason


def keep(seen):
    """Adds to results.json what a run against Moldau saw."""
    results = json.loads(RESULTS.read_text()) if RESULTS.exists() else {}
    results.update(seen)
    results = {name: results[name] for name in sorted(results, key=str.lower) if name in PROGRAMS}
    RESULTS.write_text(json.dumps(results, indent=1, ensure_ascii=False) + "\n")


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
    """Returns the table of the partitions that clients choose. Those that agree share a row."""
    alike = {}
    for name, row in json.loads(RESULTS.read_text()).items():
        if "partitions" in row:
            alike.setdefault(tuple(row["partitions"]), []).append(name)
    titles = [f"`{key}`" if key else "empty key" for key in KEYS]
    lines = [f"| client | {' | '.join(titles)} |", "|---" * (len(KEYS) + 1) + "|"]
    for partitions, names in sorted(alike.items(), key=lambda row: -len(row[1])):
        lines.append(f"| {', '.join(names)} | {' | '.join('varies' if p is None else str(p) for p in partitions)} |")
    return "\n".join(lines)


def page():
    """Returns docs/compatibility.md with the tables that results.json gives."""
    text = PAGE.read_text()
    tables_by_mark = {"made by tests/programs": tables(), "partitions, made by tests/programs": partitions_of_keys()}
    for mark, made in tables_by_mark.items():
        before, _, rest = text.partition(f"<!-- {mark} -->\n")
        text = f"{before}<!-- {mark} -->\n\n{made}\n\n<!-- end -->{rest.partition('<!-- end -->')[2]}"
    return text
