"""The ledger says what really happened."""
import subprocess

import pytest

from tests.harness.checks import TIMEOUT
from tests.harness.node import ROOT
from tests.qualification import ledger, page, runner
from tests.qualification.stages import STAGES


@pytest.mark.parametrize("commands, expected", [
    (["true", "echo a: 3 passed, 0 failed, 2 skipped"], (4, 0, 2, "green")),
    (["echo a: 3 passed, 1 failed; false", "echo b: 2 passed, 0 failed"], (5, 1, 0, "red")),
    (["echo a: 3 passed, 1 failed"], (3, 1, 0, "red")),
    (["echo a: 3 passed, 0 failed; false | cat"], (3, 1, 0, "red")),
    (["echo a: 0 passed, 0 failed, 2 skipped"], (0, 1, 2, "red")),
    (["false", "echo stale: 3 passed, 0 failed"], (0, 1, 0, "red")),
])
def test_result(tmp_path, commands, expected):
    row = runner.run("stage", commands, 7, tmp_path / "log")
    assert (row.passed, row.failed, row.skipped, row.result) == expected


def test_time_limit(tmp_path):
    assert runner.run("stage", ["sleep 600", "true"], 7, tmp_path / "log", seconds=0.5).result == "timeout"


def test_no_process_outlives_its_stage(tmp_path):
    lock = tmp_path / "lock"
    assert runner.run("stage", [f"exec 9>{lock}; flock 9; setsid -f sleep 600"], 7, tmp_path / "log").result == "green"
    subprocess.run(["flock", "--wait", str(TIMEOUT), lock, "true"], check=True)


def test_row_has_the_seed(tmp_path):
    path = tmp_path / "ledger"
    path.write_text(ledger.PATH.read_text())
    ledger.append(runner.run("stage", ["echo a: $SEED passed, 0 failed"], 7, tmp_path / "log"), path)
    row = ledger.read(path)[-1]
    assert (row.stage, row.seed, row.passed) == ("stage", "7", "7")


def test_another_seed_does_not_erase_a_failure():
    red = ledger.Row("2026-01-01", "stage", "abc", "5", "1.0", 0, 1, 0, "red")
    other, repeated = red._replace(seed="6", result="green"), red._replace(result="green")
    assert ledger.deciding_rows([red, other]) == {"stage": red}
    assert ledger.deciding_rows([red, other, repeated]) == {"stage": repeated}


def test_unknown_stage():
    done = subprocess.run([ROOT / "dev", "qualify", "lnit"], capture_output=True, text=True)
    assert done.returncode == 2 and "no such stage: lnit" in done.stderr


def green_rows(commit="abc"):
    minutes = {name: "130.0" if name == "soak-long" else "30.0" for name in STAGES}
    return [ledger.Row("2026-01-01", name, commit, "5", minutes[name], 1, 0, 0, "green") for name in STAGES]


def test_page_qualifies_a_commit_with_all_stages():
    assert "Commit abc is qualified" in page.results(green_rows())


@pytest.mark.parametrize("change, lacks", [
    ({"result": "red"}, "green stages, and too few minutes of soak, and too few minutes in one soak."),
    ({"minutes": "119.0"}, "minutes of soak, and too few minutes in one soak."),
    ({"commit": "old"}, "green stages,"),
])
def test_page_says_what_a_candidate_lacks(change, lacks):
    assert f"It has too few {lacks}" in page.results([row._replace(**change) if row.stage == "soak-long" else row for row in green_rows()])


def test_page_does_not_qualify_a_modified_tree():
    assert "is not qualified" in page.results(green_rows("abc-modified"))


def test_page_names_the_commit_of_a_kept_stage():
    text = page.results([*green_rows("old"), *(row._replace(result="kept", remark="a typo was fixed") for row in green_rows())])
    assert "Commit abc is qualified" in text and "green on old; since then a typo was fixed" in text
