"""The judge of the random drill notices each kind of loss, and excuses only what it names."""

import unittest

from tests.drill.application import Report
from tests.drill.judge import History, idle_activities, judge, missed_events, misstated_keys, needless_expiries

HISTORY = History({"a": (2, 3)}, [2, 3, 5, 6, 7], [(100, 110)])


def reports(text, at=1):
    return [Report(at, line.split()[0], line.split()[1:]) for line in text.split(",")]


class Judge(unittest.TestCase):
    def test_gaps(self):
        for text, lost, skipped in (
                ("event 3, event 3, event 5", [], []), ("event 6", [3, 5], []), ("listed 5, event 6", [], []),
                ("failed watch, event 5", [3], []), ("created 6, event 7", [3, 5, 6], []),
                ("created 5, created 7, event 7", [6], [3, 5]), ("created 6, event 3, created 6, event 7", [5, 6], [])):
            self.assertEqual((lost, skipped), missed_events(reports("listed 1, event 2," + text), HISTORY), text)

    def test_writes(self):
        for put, lost in (("a 2", 0), ("a 3", 0), ("a 5", 1), ("b 2", 1)):
            figures, failures = judge(reports(f"listed 1, event 2, renewed 1, put {put}"), HISTORY)
            self.assertEqual((lost, lost), (figures["lost writes"], len(failures)))

    def test_backups(self):
        # A library has retried the put of b after the backup of revision 5.
        stored, right = {"a": (2, 3), "b": (4, 7), "c": (6, 6)}, {"a": (2, 3), "b": (4, 4)}
        self.assertEqual([], misstated_keys(right, 5, stored))
        self.assertEqual(["a", "b"], misstated_keys({}, 5, stored))
        for key, revisions in (("a", (2, 2)), ("a", (3, 3)), ("b", (4, 7)), ("c", (6, 6))):
            self.assertEqual([key], misstated_keys({**right, key: revisions}, 5, stored))

    def test_idle_clients(self):
        self.assertEqual(3, len(idle_activities(reports("listed 1, failed put"), 0, 0)))
        self.assertEqual(["watch", "lease"], idle_activities(reports("renewed 1") + reports("put a, event 2", 9), 5, 2))

    def test_leases(self):
        for at, count in ((50, 1), (95, 0), (150, 1)):
            self.assertEqual(count, len(needless_expiries(reports("renewed 1, renewed 1, renewed 2", at), HISTORY)))
