"""The ledger of the qualification: one row for each run of a stage, oldest first."""
import collections
import csv
import pathlib
import re

PATH = pathlib.Path(__file__).with_name("ledger.tsv")
COUNTS = ("passed", "failed", "skipped", "known")

Row = collections.namedtuple("Row", ["date", "stage", "commit", "seed", "minutes", *COUNTS, "result"])


def read(path=PATH):
    with open(path) as file:
        return [Row(**row) for row in csv.DictReader(file, delimiter="\t")]


def append(row, path=PATH):
    with open(path, "a") as file:
        print(*row, sep="\t", file=file)


def counts_in(output):
    """Adds up the closing lines of our runners, "NAME: 3 passed, 0 failed"."""
    counts = dict.fromkeys(COUNTS, 0)
    for line in re.findall(r"^\w+: \d+ passed, \d+ failed.*", output, re.M):
        for number, name in re.findall(rf"(\d+) ({'|'.join(COUNTS)})", line):
            counts[name] += int(number)
    return counts
