"""Tests that the history checker detects each kind of violation in client events, and none in a valid history."""
import unittest

from tests.harness import history

LOG = {0: [(0, ("a", 0)), (1, ("b", 0)), (2, ("a", 1)), (3, ("a", 3))]}
WRITTEN = ["1 a acknowledged 0 0 0", "2 b acknowledged 0 0 1", "3 a acknowledged 0 1 2", "4 a aborted 0 2",
           "5 a acknowledged 0 3 -1"]
READ = ["1 r read 0 0 a 0", "2 r read 0 1 b 0", "3 r read 0 2 a 1", "4 r read 0 3 a 3"]
PROCESSED = ["1 m assigned 0", "2 m processed 0 0 a 0", "3 m processed 0 1 b 0", "4 m committed 0 2", "5 n assigned 0",
             "6 n processed 0 2 a 1", "7 n processed 0 3 a 3"]


def events(lines):
    return [history.event(line) for line in lines]


def check_writes(lines, log=None, same_writer=True):
    return list(history.writer_violations(events(lines), log or LOG, lambda _, offset: None if same_writer else offset))


class HistoryTest(unittest.TestCase):
    def assert_single(self, violations, text):
        violations = list(violations)
        self.assertEqual(len(violations), 1, violations)
        self.assertIn(text, str(violations[0]))

    def test_valid_history_has_no_violations(self):
        self.assertEqual(check_writes(WRITTEN), [])
        self.assertEqual(list(history.reader_violations(events(READ), LOG)), [])
        self.assertEqual(list(history.group_violations(events(PROCESSED), LOG)), [])

    def test_detects_failed_client_and_replaced_producer(self):
        for kind in ("failed", "replaced"):
            self.assert_single(history.client_violations(events([f"5 a {kind} fenced"])), "a failed: fenced")

    def test_detects_lost_record(self):
        self.assert_single(check_writes([*WRITTEN, "6 b acknowledged 0 1 4"]), "unseen write")
        self.assert_single(check_writes(WRITTEN, {0: LOG[0][1:]}), "lost write")

    def test_detects_torn_transaction_of_unknown_outcome(self):
        added = ["1 a added 0 0 0", "1 a added 0 1 0", "1 a added 0 2 2", "1 a added 0 3 2", "1 a added 0 4 4"]
        self.assert_single(history.transaction_violations(events(added), LOG), "[2, 3] together, but [2] are missing")

    def test_detects_aborted_record_that_only_one_reader_saw(self):
        self.assert_single(history.reader_violations(events([*WRITTEN, *READ, "5 r read 0 4 a 2"]), LOG), "aborted read")

    def test_detects_record_at_wrong_offset(self):
        self.assert_single(check_writes(["1 a acknowledged 0 0 1"]), "acknowledged at 1; found at [0]")

    def test_detects_visible_aborted_record(self):
        self.assert_single(check_writes(["1 a aborted 0 3"]), "was aborted and can be read")

    def test_duplicate_is_a_violation_only_within_one_producer_epoch(self):
        duplicated = {0: [*LOG[0], (4, ("a", 1))]}
        self.assert_single(check_writes(WRITTEN, duplicated), "is at [2] and at 4")
        self.assertEqual(check_writes(WRITTEN, duplicated, same_writer=False), [])

    def test_detects_reordered_records(self):
        self.assert_single(check_writes([], {0: [(0, ("a", 1)), (1, ("a", 0))]}), "follows its record 1")

    def test_detects_reader_that_skips_repeats_or_stops_early(self):
        for read, violation in ((READ[:1] + READ[2:], "skip"),
                                (READ[:2] + READ[1:], "read 1 after 1"),
                                (READ[:3], "unseen write")):
            self.assert_single(history.reader_violations(events(read), LOG), violation)

    def test_detects_record_replaced_after_being_read(self):
        self.assert_single(history.reader_violations(events([*READ[:3], "4 r read 0 3 b 9"]), LOG), "inconsistent offset")

    def test_detects_lost_commit(self):
        again = [*PROCESSED[:5], "6 n processed 0 1 b 0", *PROCESSED[5:]]
        self.assert_single(history.group_violations(events(again), LOG), "began at 1 after 2 was committed")

    def test_detects_record_skipped_by_group(self):
        self.assert_single(history.group_violations(events(PROCESSED[:5] + PROCESSED[6:]), LOG), "never read 1 records, the first at 2")

    def test_longest_ack_gap_at_start_in_middle_and_at_end(self):
        for times, longest in (((150, 160, 200), 50), ((110, 180, 190), 70), ((90, 110, 120, 250), 80), ((), 100)):
            acks = events([f"{time} a acknowledged 1 0 0" for time in times] + [f"{time} a acknowledged 0 0 0" for time in range(99, 200, 9)])
            self.assertEqual(history.longest_ack_gap(acks, 2, 100, 200), longest)

    def test_reports_reason_for_client_failure(self):
        self.assert_single(history.client_violations(events(["1 a failed some reason"])), "a failed: some reason")
