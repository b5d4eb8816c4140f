#!/usr/bin/env python3
"""Parses manifest.txt. When run as a script, checks that README.md and docs/compatibility.md match the manifest's
counts and reasons; with --write, updates them.
"""
import collections
import dataclasses
import pathlib
import re
import sys

MANIFEST = pathlib.Path(__file__).with_name("manifest.txt")
ROOT = MANIFEST.resolve().parents[3]
PASSES, NEEDS_INTERNALS = "passes", "needs internals"
# Verdict kind -> the phrase that follows its count in the docs.
KINDS = {PASSES: "pass", NEEDS_INTERNALS: "need Kafka's internals", "differs on purpose": "differ on purpose",
         "known fault": "show known faults", "not judged": "are not judged yet"}


@dataclasses.dataclass(frozen=True)
class Verdict:
    kind: str
    reason: str
    outcome: str  # a regular expression for the start of "OUTCOME: DETAIL"


def read():
    """Returns the verdicts by test name. Raises ValueError for a malformed line."""
    verdicts, verdict, test_class = {}, None, None
    for number, line in enumerate(MANIFEST.read_text().splitlines(), 1):
        if not line or line.startswith("#"):
            continue
        if line == PASSES:
            verdict, test_class = Verdict(PASSES, "", "passed"), None
        elif heading := re.fullmatch(rf"({'|'.join(KINDS)}): (.+)", line):
            verdict, test_class = Verdict(*heading.groups(), ""), None
        elif verdict and (outcome := re.fullmatch(r"  outcome: ((?:passed|failed|internals|skipped)\b.*)", line)):
            verdict = dataclasses.replace(verdict, outcome=outcome[1])
        elif verdict and verdict.outcome and re.fullmatch(r"  [\w.]+", line):
            test_class = line.strip()
        elif test_class and (test := re.fullmatch(r"    (\w+)(?:\[([\d,]+)\])?", line)):
            for suffix in [f"[{invocation}]" for invocation in test[2].split(",")] if test[2] else [""]:
                if verdicts.setdefault(f"{test_class}.{test[1]}{suffix}", verdict) != verdict:
                    raise ValueError(f"{MANIFEST}:{number}: this test already has a different verdict")
        else:
            raise ValueError(f"{MANIFEST}:{number}: expected a verdict, its outcome, a class or a test, in this order")
    return verdicts


def pages(verdicts):
    """Returns the expected text between each page's two markers."""
    kinds = collections.Counter(verdict.kind for verdict in verdicts.values())
    reasons = collections.Counter((verdict.kind, verdict.reason) for verdict in verdicts.values())
    counts = ", ".join(f"{kinds[kind]:,} {phrase}" for kind, phrase in KINDS.items() if kinds[kind])
    summary = f"Of {len(verdicts):,} tests, {counts}."
    rows = "".join(f"| {kind} | {count} | {reason} |\n" for (kind, reason), count in reasons.items() if kind != PASSES)
    return {"README.md": summary, "docs/compatibility.md": f"\n\n{summary}\n\n| verdict | tests | reason |\n|---|---|---|\n{rows}\n"}


def main():
    for name, expected in pages(read()).items():
        before, found, after = re.fullmatch(r"(.*<!-- made by tests/kafka/upstream -->)(.*?)(<!-- end -->.*)",
                                            (ROOT / name).read_text(), re.S).groups()
        if sys.argv[1:] == ["--write"]:
            (ROOT / name).write_text(before + expected + after)
        elif found != expected:
            sys.exit(f"{name} does not match {MANIFEST.relative_to(ROOT)}: run tests/kafka/upstream/verdicts.py --write")


if __name__ == "__main__":
    main()
