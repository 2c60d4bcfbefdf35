import unittest

from tests.bench.failures import Failed, attempt, attempt_each, cells, medians


def fail(text):
    raise Failed(text)


class Failures(unittest.TestCase):
    def test_a_long_log_leaves_its_first_and_last_line(self):
        self.assertEqual(attempt(fail, "etcd exited with -9:\nstarting\nout of memory\n"),
                         "etcd exited with -9: ... out of memory")

    def test_a_side_that_has_failed_keeps_its_cause_and_spares_the_other(self):
        started = attempt_each({"ours": 1, "etcd": 0}, lambda number: number or fail("no start"))
        self.assertEqual(cells(attempt_each(started, lambda number: {"rate": 2 * number}), "rate"),
                         {"ours": 2, "etcd": "no start"})

    def test_a_failed_round_is_not_hidden_by_the_others(self):
        self.assertEqual(medians({"ours": [{"s": 1}, {"s": 3}], "etcd": [{"s": 1}, "killed"]}, "s"),
                         {"ours": 2, "etcd": "fails in 1 of 2 rounds: killed"})


if __name__ == "__main__":
    unittest.main()
