"""The soak's own rules, on small histories. test_history.py has the general rules."""
import pytest

from tests.default.test_history import events
from tests.soak import anomalies, growth
from tests.soak.cluster import Layout
from tests.soak.monitor import Usage


def found(violations):
    return [violation.anomaly for violation in violations]


def log(*records):
    return {0: list(enumerate(records))}


def test_eight_seeds_have_all_layouts():
    assert len({Layout.of(seed) for seed in range(100, 108)}) == 8


@pytest.mark.parametrize("totals, expected", [
    ([("a/0", 1), ("a/5", 2)], []), ([("a/0", 1)], ["unseen write"]), ([("a/0", 1), ("a/5", 3)], ["wrong state"]),
    ([("a/0", 1), ("a/5", 2), ("a/5", 3)], ["wrong state"])])
def test_counts(totals, expected):
    assert found(anomalies.count_violations(log(("a", 0), ("a", 5)), log(*totals))) == expected


@pytest.mark.parametrize("kept, expected", [
    ([1, 2, 21, 22], []), ([22], []), ([1, 22], ["lost write"]), ([2, 21], ["lost write"]), ([21], ["lost write"])])
def test_compaction(kept, expected):
    """Record 21 deletes record 1, and 22 replaces 2."""
    written = events(f"1 a acknowledged 0 {number} {number} 0" for number in (1, 2, 21, 22))
    assert found(anomalies.compaction_violations(written, {0: [(number, ("a", number)) for number in kept]})) == expected
    assert "inconsistent offset" in found(anomalies.compaction_violations(written, log(("a", kept[0]))))


@pytest.mark.parametrize("read_ms, copies, expected", [
    (4000, 1, []), (9000, 1, ["late delivery"]), (3900, 1, ["early delivery"]), (4000, 2, ["duplicate"]), (4000, 0, ["unseen write"])])
def test_schedule(read_ms, copies, expected):
    assert found(anomalies.delivery_violations(events(["1010 a acknowledged 0 0 7 1000"]), events([f"{read_ms} r read 0 0 a 0"]),
                                               log(*[("a", 0)] * copies))) == expected


@pytest.mark.parametrize("partition, record, expected", [(0, ("a", 0), []), (1, ("a", 0), ["invented record"]), (0, ("a", 1), ["invented record"])])
def test_origin(partition, record, expected):
    assert found(anomalies.origin_violations(events(["1 a acknowledged 0 0 0 0"]), {partition: [(0, record)]})) == expected


def test_stray_files(tmp_path):
    strays = {f"{7:020}.index", "moldau.tmp"}
    (tmp_path / "t-0").mkdir()
    for name in (f"{9:020}.log", f"{9:020}.index", "moldau.end", *strays):
        (tmp_path / "t-0" / name).touch()
    assert {path.name for path in growth.stray_files(tmp_path, {"t-0"})} == strays


def test_redelivery():
    lines = ["1 w processed 0 4 a 0", "40000 w processed 0 4 a 0", "40001 w accepted 0 4"]
    assert found(anomalies.redelivery_violations(events(lines))) == []
    assert found(anomalies.redelivery_violations(events([*lines, "80000 v processed 0 4 a 0"]))) == ["lost commit"]


@pytest.mark.parametrize("megabytes_at, expected", [
    (lambda second: 30 + 100 * (second % 10 == 0), []),
    (lambda second: 30 if second < 630 else 50, []),
    (lambda second: 30 + max(0, second - 600) / 2, ["memory growth"]),
    (lambda second: 30 if second < 300 else 100, ["memory growth"])], ids=["peaks", "returning leaders", "steady leak", "leak in a fault"])
def test_growth(megabytes_at, expected):
    usage = {"host1": [Usage(second, 1, megabytes_at(second), 100) for second in range(660)]}
    assert found(growth.usage_violations(usage, (0, 60), (600, 660))) == expected
