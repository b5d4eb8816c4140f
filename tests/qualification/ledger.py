"""The ledger of the qualification: one row for each run of a stage, oldest first.

A result is green, red, timeout, or kept: the stage was green on an earlier commit, and no later change can affect it.
The remark says why not, or what a failed run found. Write that in by hand once you know.
"""
import collections
import csv
import pathlib
import re

PATH = pathlib.Path(__file__).with_name("ledger.tsv")
COUNTS = ("passed", "failed", "skipped")
QUALIFYING = ("green", "kept")

Row = collections.namedtuple("Row", ["date", "stage", "commit", "seed", "minutes", *COUNTS, "result", "remark"], defaults=["-"])


def read(path=PATH):
    with open(path) as file:
        lines = list(csv.reader(file, delimiter="\t", quoting=csv.QUOTE_NONE))
    for number, fields in enumerate(lines, 1):
        if len(fields) != len(Row._fields):
            raise SystemExit(f"{path}:{number}: expected {len(Row._fields)} fields with tabs between them; correct or delete this row")
    return [Row(*fields) for fields in lines[1:]]


def deciding_rows(rows):
    """Returns stage -> its last row, unless another seed has failed on the same commit and has not passed since."""
    deciding = {row.stage: row for row in rows}
    for row in {(row.stage, row.commit, row.seed): row for row in rows}.values():
        if row.result not in QUALIFYING and row.commit == deciding[row.stage].commit:
            deciding[row.stage] = row
    return deciding


def qualifies(row, commit):
    return row is not None and row.commit == commit and row.result in QUALIFYING and not commit.endswith("-modified")


def append(row, path=PATH):
    with open(path, "a") as file:
        print(*row, sep="\t", file=file)


def counts_in(output):
    """Adds up the closing lines of our runners, "NAME: 3 passed, 0 failed". A runner that ran nothing has failed."""
    counts = dict.fromkeys(COUNTS, 0)
    for line in re.findall(r"^\w+: \d+ passed, \d+ failed.*", output, re.M):
        counts["failed"] += " 0 passed, 0 failed" in line
        for number, name in re.findall(rf"(\d+) ({'|'.join(COUNTS)})", line):
            counts[name] += int(number)
    return counts
