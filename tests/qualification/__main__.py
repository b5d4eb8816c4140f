"""Runs the checks that CI has no time for, in stages. Appends each result to tests/qualification/ledger.tsv, and
renews docs/qualification.md. Without a stage, it runs all that are not green on this commit.
"""
import argparse
import random
import re
import signal
import sys

from tests.qualification import ledger, page, runner
from tests.qualification.stages import STAGES

LOGS = runner.ROOT / "build" / "qualification"


def describe(row):
    counts = ", ".join(f"{getattr(row, name)} {name}" for name in ledger.COUNTS if int(getattr(row, name)))
    return f"{row.result} on {row.commit} ({row.date}), {row.minutes} min: {counts}"


def next_seed(row):
    return int(row.seed) if row and row.result not in ledger.QUALIFYING and row.seed != "-" else random.randrange(10**6, 10**9)


def main():
    parser = argparse.ArgumentParser(prog="./dev qualify", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
                                     epilog="stages:\n" + "\n".join(f"  {name:20}{stage.summary}" for name, stage in STAGES.items()))
    parser.add_argument("stages", nargs="*", metavar="STAGE", help="a stage; NAME also stands for NAME-1, NAME-2, ...")
    parser.add_argument("--seed", type=int, help="repeat a row of the ledger (default: the seed that failed last time, or else a new one)")
    parser.add_argument("--status", action="store_true", help="only show each stage's last result; exits with 0 if all are green on this commit")
    parser.add_argument("--keep", metavar="REASON", help="do not run the stages, but record why no change since their last green run can affect them")
    options = parser.parse_args()
    names = []
    for wanted in options.stages:
        names += [name for name in STAGES if name == wanted or re.fullmatch(rf"{re.escape(wanted)}-(\d+|long)", name)] \
            or parser.error(f"no such stage: {wanted}; --help lists them")

    commit, latest = runner.current_commit(), ledger.deciding_rows(ledger.read())
    pending = [name for name in names or STAGES if not ledger.qualifies(latest.get(name), commit)]
    if options.status:
        for name in names or STAGES:
            print(f"{name:20}{describe(latest[name]) if name in latest else 'never run'}")
        print(f"Stages that are not green on {commit}: {len(pending)}")
        return bool(pending)

    if options.keep is not None:
        if not names or not options.keep.strip() or commit.endswith("-modified"):
            parser.error("--keep needs a reason, the names of stages, and a clean working tree")
        if refused := [name for name in pending if name not in latest or not ledger.qualifies(latest[name], latest[name].commit)]:
            parser.error(f"only a green stage can be kept; run {', '.join(refused)}")
        for name in pending:
            ledger.append(latest[name]._replace(date=runner.today(), commit=commit, result="kept", remark=" ".join(options.keep.split())))
        return page.write()

    LOGS.mkdir(parents=True, exist_ok=True)
    failed = []
    for name in names or pending:
        seed, log = next_seed(latest.get(name)) if options.seed is None else options.seed, LOGS / f"{name}.log"
        print(f"{name}: running; see {log.relative_to(runner.ROOT)}", flush=True)
        row = runner.run(name, STAGES[name].commands, seed, log, 60 * STAGES[name].limit_minutes)
        ledger.append(row)
        page.write()
        if row.result != "green":
            failed.append(f"./dev qualify {name} --seed {seed}")
            print(*(f"    {line[:300]}" for line in log.read_text(errors="replace").splitlines()[-20:]), sep="\n")
        print(f"{name}: {describe(row)}", flush=True)
        if row.commit.endswith("-modified"):
            print(f"{name}: this does not qualify any commit, because the working tree was changed", flush=True)
    print("\n  ".join(["To repeat what failed:", *failed]) if failed else "Green. Commit the ledger and docs/qualification.md.")
    return bool(failed)


for number in (signal.SIGTERM, signal.SIGHUP):
    signal.signal(number, signal.default_int_handler)
try:
    sys.exit(main())
except KeyboardInterrupt:
    sys.exit("./dev qualify: interrupted; the unfinished stage is not in the ledger")
