"""The length of the benchmark's rounds, against servers that only compute their times."""

import unittest

from tests.bench.calibration import highest_rate, requests_for


class Rounds(unittest.TestCase):
    def test_a_slow_start_does_not_shorten_the_round_of_a_fast_server(self):
        for rate in 100, 10_000, 500_000:
            def load(requests, rate=rate):
                return {"seconds": 0.01 + requests / rate}
            self.assertAlmostEqual(1, load(requests_for(1, load))["seconds"], delta=0.05)

    def test_one_slow_trial_does_not_end_the_search_for_the_highest_rate(self):
        for slow in range(12):
            trials = iter(range(100))
            self.assertEqual(5_850, highest_rate(650, lambda rate, n=trials, s=slow: next(n) != s and rate < 6_000))
