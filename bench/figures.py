#!/usr/bin/env python3
"""Generates the figures of the README and docs/performance.md from results.json, which bench/summary writes.

Without arguments, it checks that the pages are current; --write renews them. A case in which Apache Kafka was not warm is left out.
"""
import json
import pathlib
import re
import sys

from applications.loads import Load
from applications.measurement import caveats
from process_cost import MAX_JIT_SHARE

ROOT = pathlib.Path(__file__).resolve().parents[1]
RESULTS = ROOT / "bench" / "results.json"
KINDS = ("moldau", "kafka")

# title, case, metric, scale factor, unit, whether the README has it
BASIC_ROWS = [
    ("start to first response", "start", "seconds", 1e3, "ms", True),
    ("memory of an idle node, after these loads", "idle", "resident_mb", 1, "MB", True),
    ("producer to consumer, median", "end to end, 1000 records/s", "p50_us", 1e-3, "ms", False),
    ("producer to consumer, 99th percentile", "end to end, 1000 records/s", "p99_us", 1e-3, "ms", True),
    ("produce single records of 100 B, per CPU second", "produce 1 x 100 B", "per_cpu_second", 1, "", True),
    ("produce batches of 100 × 100 B, per CPU second", "produce 100 x 100 B", "per_cpu_second", 1e-6, "MB", False),
    ("produce batches of 1,000 × 1 kB, per CPU second", "produce 1000 x 1 kB", "per_cpu_second", 1e-6, "MB", True),
    ("fetch from the page cache, per CPU second", "fetch from page cache", "per_cpu_second", 1e-9, "GB", True),
    ("the same, per second", "fetch from page cache", "rate", 1e-9, "GB", False),
    ("produce 16 × 1 kB to three replicas, records per CPU second", "replicated", "per_cpu_second", 1, "", True),
]


def rounded(value, digits=3):
    return f"{float(f'{value:.{digits}g}'):,.10g}"


def table(heading, rows):
    return "\n".join("| " + " | ".join(cells) + " |" for cells in (heading, ["---"] * len(heading), *rows))


def sections(results):
    """Returns {page: text}."""
    cases = {name: case for name, case in results["cases"].items() if case["kafka"].get("compiling_share", 0) <= MAX_JIT_SHARE}
    loads = {name: Load(topics={}, **load) for name, load in results["loads"].items() if name in cases}

    def compare(title, case, metric, factor, unit):
        moldau, kafka = (cases[case][kind][metric] * factor for kind in KINDS)
        return (title, *(f"{rounded(value)} {unit}".strip() for value in (moldau, kafka)),
                rounded(moldau / kafka if metric in ("per_cpu_second", "rate") else kafka / moldau, 2))

    def latencies(name):
        return (name, *(" / ".join(rounded(cases[name][kind][f"{latency}_{percentile}_ms"], 2) for percentile in ("p50", "p99"))
                        for latency in ("ack", "end_to_end") for kind in KINDS))

    heading = ("Moldau", f"Apache Kafka {results['kafka']}", "× Kafka")
    basic = [(compare(*row[:5]), row[5]) for row in BASIC_ROWS if row[1] in cases]
    costs = [compare(f"{name}: {load.rate:,.0f}/s {load.description}", name, "cpu_us", 1, "µs") for name, load in loads.items()]
    notes = [f"- {name}, {kind}: {caveat}" for name in cases for kind in KINDS for caveat in caveats(cases[name][kind], loads.get(name))]
    notes += [f"- {name} is left out, because Apache Kafka did not get warm" for name in results["cases"] if name not in cases]
    return {
        "README.md": table(("", *heading), [*(row for row, is_headline in basic if is_headline),
                                            ("**applications: CPU time of three nodes per record**", "", "", ""), *costs]),
        "docs/performance.md": "\n\n".join(filter(None, [
            f"Measured on {results['date']}, on {results['cores']} cores, with `{results['program']}`.",
            table(("raw requests", *heading), [row for row, _ in basic]),
            table(("applications: CPU time of three nodes per record", *heading), costs),
            table(("median / 99th percentile, ms", "acknowledgment: Moldau", "Kafka", "end to end: Moldau", "Kafka"), map(latencies, loads)),
            "\n".join(notes)]))}


def renewed_pages():
    for name, text in sections(json.loads(RESULTS.read_text())).items():
        page = ROOT / name
        yield page, re.sub(r"(?s)(?<=<!-- made by bench/figures.py -->).*?(?=<!-- end -->)", lambda _: f"\n\n{text}\n\n", page.read_text())


def write():
    for page, text in renewed_pages():
        page.write_text(text)


if __name__ == "__main__":
    if sys.argv[1:] == ["--write"]:
        write()
    elif stale := [page.name for page, text in renewed_pages() if page.read_text() != text]:
        sys.exit(f"{' and '.join(stale)} must match bench/results.json: run bench/figures.py --write")
