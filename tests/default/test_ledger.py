"""Tests that the Ledger (the record of acknowledged writes) detects each kind of violation, and none in a valid
history.
"""
import unittest

from tests.harness.ledger import Ledger


def history(count=5):
    """Returns a ledger in which partition 0 acknowledged `count` records of producer 0, and the matching log."""
    ledger = Ledger()
    log = []
    for offset in range(count):
        number = ledger.send(0, 0)
        ledger.acknowledge(0, 0, number, offset)
        log.append((offset, (0, number)))
    return ledger, log


def violations(ledger, log, start=0, end=None):
    return ledger.compare(0, start, len(log) if end is None else end, log, ledger.acknowledged_so_far())


class LedgerTest(unittest.TestCase):
    def test_valid_history_has_no_violations(self):
        ledger, log = history()
        self.assertEqual(violations(ledger, log), [])
        self.assertEqual(violations(ledger, log), [])
        self.assertEqual(ledger.unread(), [])

    def test_an_unacknowledged_record_may_exist(self):
        ledger, log = history()
        ledger.send(0, 0)
        self.assertEqual(violations(ledger, [*log, (5, (0, 5))]), [])

    def test_detects_lost_tail(self):
        ledger, log = history()
        self.assertIn("the log ends at 4", violations(ledger, log[:4])[0])
        self.assertEqual(len(ledger.unread()), 1)

    def test_detects_lost_record_in_the_middle(self):
        ledger, log = history()
        self.assertTrue(any("1 records are lost" in f for f in violations(ledger, log[:2] + log[3:], end=5)))

    def test_detects_duplicate(self):
        ledger, log = history()
        self.assertIn("duplicate", violations(ledger, [*log, (5, (0, 3))])[0])

    def test_detects_reordered_records(self):
        ledger, log = history()
        log[1], log[2] = (1, (0, 2)), (2, (0, 1))
        self.assertTrue(any("out of order" in f for f in violations(ledger, log)))

    def test_detects_changed_record_at_an_offset(self):
        ledger, log = history()
        violations(ledger, log)
        ledger.acknowledged.clear()
        self.assertIn("holds (0, 9) now", violations(ledger, [(4, (0, 9))], start=4, end=5)[0])

    def test_detects_two_records_acknowledged_at_same_offset(self):
        ledger, _ = history()
        self.assertIn("was acknowledged for both", ledger.acknowledge(0, 0, 5, 4))
