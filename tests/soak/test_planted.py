"""A planted fault of each class turns the soak red. The faults of one run are on different topics or nodes."""
import json
import subprocess
import sys

import pytest

from tests.harness.node import ROOT, moldau_binary

# Each run's events, with the start of what the soak must report for each.
RUNS = {
    "records_and_growth": {
        "plant_crash": ["crash: host4"],
        "plant_outage": ["no service: orders-producer"],
        "plant_invented_record": ["invented record: payments"],
        "plant_open_access": ["unauthorized access"],
        "plant_incomplete_backup": ["incomplete backup"],
        "plant_lost_write": ["lost write: clicks"],
        "plant_duplicate": ["duplicate: archive"],
        "plant_inconsistent_offset": ["inconsistent offset: jobs"],
        "plant_torn_abort": ["aborted read: payments", "torn transaction: payments"],
        "plant_skip": ["skip: clicks: group classic"],
        "plant_wrong_state": ["wrong state: totals"],
        "plant_early_delivery": ["early delivery: reminders"],
        "plant_memory_growth": ["memory growth"],
        "plant_descriptor_growth": ["descriptor growth: host1"],
        "plant_stray_file": ["stray files"],
    },
    "stall": {"plant_silent_stall": ["no service", "silent stall: archive-reader", "unseen write: archive"]},
    "standby": {"plant_stale_standby": ["stale standby"]},
    "health": {"plant_late_delivery": ["late delivery: reminders"], "plant_lasting_alarm": ["lasting alarm"], "plant_no_recovery": ["no recovery"]},
}


@pytest.mark.parametrize("faults", RUNS.values(), ids=RUNS)
def test_soak_turns_red(world, faults):
    done = subprocess.run([sys.executable, "-m", "tests.soak", "--seed", "0", "--program", moldau_binary(), "--results", world.directory,
                           "--events", *faults], cwd=ROOT)
    verdict = json.loads(next(world.directory.glob("*/verdict.json")).read_text())
    reported = ["{anomaly}: {text}".format(**finding) for finding in verdict["findings"]]
    assert (done.returncode, verdict["verdict"]) == (1, "red")
    assert [start for starts in faults.values() for start in starts if not any(line.startswith(start) for line in reported)] == []
