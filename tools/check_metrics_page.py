#!/usr/bin/env python3
"""Checks that docs/metrics.md describes exactly the metrics in the sources. usage: check_metrics_page.py SOURCES PAGE"""
import pathlib
import re
import sys

NAME = r"(?:moldau|process)_[a-z_]+"


def main():
    sources, page = map(pathlib.Path, sys.argv[1:])
    defined = set()
    for path in sources.rglob("*"):
        if path.suffix in (".cc", ".h") and not path.stem.endswith("_test"):
            # A metric is followed by its help text, or defined as a constant.
            defined.update(re.findall(rf'"({NAME})",\s*(?:\.help = )?"', path.read_text()))
            defined.update(re.findall(rf'constexpr const char\* \w+ = "({NAME})"', path.read_text()))
    documented = set(re.findall(rf"`({NAME})`", page.read_text()))
    problems = [f"{name} is not in {page}" for name in sorted(defined - documented)] + [f"{name} is in {page} but not in the sources" for name in sorted(documented - defined)]
    print(*problems, sep="\n", end="\n" if problems else "")
    print(f"metrics-page: {len(defined & documented)} passed, {len(problems)} failed")
    sys.exit(1 if problems else 0)


main()
