"""Tests that each kind of fault is found in what clients report, and none in a valid history."""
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


def written(lines, log=None, same_writer=True):
    return history.faults_of_writers(events(lines), log or LOG, lambda _, offset: None if same_writer else offset)


class HistoryTest(unittest.TestCase):
    def one(self, faults, text):
        self.assertEqual(len(faults), 1, faults)
        self.assertIn(text, faults[0])

    def test_a_valid_history_has_no_fault(self):
        self.assertEqual(written(WRITTEN), [])
        self.assertEqual(history.faults_of_readers(events(READ), LOG), [])
        self.assertEqual(history.faults_of_members(events(PROCESSED), LOG), [])

    def test_a_failed_client_and_a_replaced_producer_are_found(self):
        for kind in ("failed", "replaced"):
            self.one(history.faults_of_clients(events([f"5 a {kind} fenced"])), "a failed: fenced")

    def test_a_lost_record_is_found(self):
        self.one(written([*WRITTEN, "6 b acknowledged 0 1 4"]), "it is at no offset")

    def test_a_record_at_another_offset_is_found(self):
        self.one(written(["1 a acknowledged 0 0 1"]), "acknowledged at 1; it is at [0]")

    def test_a_visible_aborted_record_is_found(self):
        self.one(written(["1 a aborted 0 3"]), "was aborted and can be read")

    def test_a_duplicate_is_the_brokers_fault_only_if_one_producer_epoch_wrote_it(self):
        doubled = {0: [*LOG[0], (4, ("a", 1))]}
        self.one(written(WRITTEN, doubled), "is at [2] and at 4")
        self.assertEqual(written(WRITTEN, doubled, same_writer=False), [])

    def test_exchanged_records_are_found(self):
        self.one(written([], {0: [(0, ("a", 1)), (1, ("a", 0))]}), "follows its record 1")

    def test_a_reader_that_misses_repeats_or_does_not_finish_is_found(self):
        for read, fault in ((READ[:1] + READ[2:], "read [(2, ('a', 1))] where the log has [(1, ('b', 0))]"),
                            (READ[:2] + READ[1:], "read [(1, ('b', 0))] where the log has [(2, ('a', 1))]"),
                            (READ[:3], "read nothing more where the log has [(3, ('a', 3))]")):
            self.one(history.faults_of_readers(events(read), LOG), fault)

    def test_a_record_that_was_replaced_after_it_was_read_is_found(self):
        self.one(history.faults_of_readers(events([*READ[:3], "4 r read 0 3 b 9"]), LOG), "read [(3, ('b', 9))]")

    def test_a_lost_commit_is_found(self):
        again = [*PROCESSED[:5], "6 n processed 0 1 b 0", *PROCESSED[5:]]
        self.one(history.faults_of_members(events(again), LOG), "began at 1 after 2 was committed")

    def test_a_record_that_a_group_skipped_is_found(self):
        self.one(history.faults_of_members(events(PROCESSED[:5] + PROCESSED[6:]), LOG), "no member of the group read 2")

    def test_the_longest_silence_of_a_partition_is_found_at_the_start_between_records_and_at_the_end(self):
        for times, longest in (((150, 160, 200), 50), ((110, 180, 190), 70), ((90, 110, 120, 250), 80), ((), 100)):
            said = events([f"{time} a acknowledged 1 0 0" for time in times] + [f"{time} a acknowledged 0 0 0" for time in range(99, 200, 9)])
            self.assertEqual(history.longest_silence(said, 2, 100, 200), longest)

    def test_a_lost_client_is_found(self):
        self.one(history.faults_of_clients(events(["1 a failed some reason"])), "a failed: some reason")
