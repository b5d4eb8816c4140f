"""Generates the results in docs/qualification.md from the ledger. As a program, checks that they are current, or renews them with --write."""
import itertools
import pathlib
import re
import sys

from tests.qualification import ledger
from tests.qualification.stages import SEEDS, STAGES

PATH = pathlib.Path(__file__).resolve().parents[2] / "docs" / "qualification.md"
SOAK_MINUTES, LONGEST_SOAK_MINUTES, NEW_SEEDS = 360, 120, 10_000  # what a release needs


def table(heading, rows):
    return "\n".join("| " + " | ".join(cells) + " |" for cells in (heading, ["---"] * len(heading), *rows))


def goals(qualified):
    """Yields (what, reached, needed), given stage -> row for the stages that qualify the commit."""
    def of_kind(kind):
        return [row for name, row in qualified.items() if name.startswith(f"{kind}-")]

    soak_minutes = [float(row.minutes) for row in of_kind("soak")]
    yield "green stages", len(qualified), len(STAGES)
    yield "minutes of soak", int(sum(soak_minutes)), SOAK_MINUTES
    yield "minutes in one soak", int(max(soak_minutes, default=0)), LONGEST_SOAK_MINUTES
    yield "new seeds", len(of_kind("seeds")) * sum(SEEDS.values()), NEW_SEEDS


def stage_rows(rows, commit):
    """Yields a row for each stage. Its parts share one, if their result is the same."""
    latest, runs = ledger.deciding_rows(rows), {row.stage: row for row in rows if row.result != "kept"}

    def describe(name):
        row = latest.get(name)
        if row is None or row.commit != commit:
            result = "**not run**" + (f"; {runs[name].result} on {runs[name].commit}" if row else "")
        elif row.result == "kept":
            result = f"green on {runs[name].commit}; since then {row.remark}"
        else:
            result = "green" if row.result == "green" else f"**{row.result}**"
        return STAGES[name].summary.partition(", part ")[0], result

    for (summary, result), group in itertools.groupby(STAGES, describe):
        names = list(group)
        passed, minutes = (sum(float(getattr(latest[name], column)) for name in names if ledger.qualifies(latest.get(name), commit))
                           for column in ("passed", "minutes"))
        title = f"`{names[0]}`" + (f" to `{names[-1]}`" if len(names) > 1 else "")
        yield title, summary, *(f"{number:,.0f}" if passed else "" for number in (passed, minutes)), result


def results(rows):
    commit = rows[-1].commit
    qualified = {name: row for name, row in ledger.deciding_rows(rows).items() if name in STAGES and ledger.qualifies(row, commit)}
    reached = list(goals(qualified))
    missed = [what for what, count, needed in reached if count < needed]
    verdict = f"**Commit {commit} is not qualified as a release.** It has too few {', and too few '.join(missed)}." if missed else f"**Commit {commit} is qualified.**"
    failed = [row for row in rows if row.result not in ledger.QUALIFYING]
    explained = [(row.date, f"`{row.stage}`", row.commit, row.remark) for row in failed if row.remark != "-"]
    return "\n\n".join([
        f"{verdict} The last entry is from {rows[-1].date}.",
        table(("", "reached", "needed"), [(what, f"{count:,}", f"{needed:,}") for what, count, needed in reached]),
        "## What was run", table(("stage", "what it does", "checks passed", "minutes", "result"), stage_rows(rows, commit)),
        "## What it found",
        f"Since {rows[0].date}, {len(failed)} of {sum(row.result != 'kept' for row in rows)} runs have failed. The ledger has a remark on these:",
        table(("date", "stage", "commit", "remark"), explained)])


def renewed():
    return re.sub(r"(?s)(?<=<!-- made by tests/qualification -->).*(?=<!-- end -->)", lambda _: f"\n\n{results(ledger.read())}\n\n", PATH.read_text())


def write():
    PATH.write_text(renewed())


if __name__ == "__main__":
    if sys.argv[1:] == ["--write"]:
        write()
    elif PATH.read_text() != renewed():
        sys.exit("docs/qualification.md does not match the ledger: run python3 -m tests.qualification.page --write")
