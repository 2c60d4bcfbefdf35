"""Which rows `./dev bench --against` marks."""

import unittest

from tests.bench.noise import Median, verdict

LOW, HIGH = Median([98, 99, 100, 101, 102]), Median([101, 119, 120, 121, 122])


class Verdicts(unittest.TestCase):
    def test_a_lower_rate_and_a_higher_cost_are_worse(self):
        self.assertEqual(["WORSE", "WORSE"], [verdict(LOW, HIGH, "/s"), verdict(HIGH, LOW, "µs")])
        self.assertEqual(["", ""], [verdict(HIGH, LOW, "/s"), verdict(LOW, HIGH, "µs")])

    def test_a_loss_within_the_spread_of_the_rounds_is_noise(self):
        self.assertEqual("", verdict(Median([70, 90, 120, 130, 140]), LOW, "µs"))

    def test_a_steady_but_tiny_loss_is_not_marked(self):
        self.assertEqual("", verdict(Median([103] * 5), LOW, "µs"))

    def test_a_single_round_is_named_as_such(self):
        self.assertEqual("WORSE in its only round", verdict(120, 100, "MiB"))

    def test_a_load_that_only_the_former_build_serves_is_worse(self):
        self.assertEqual(["WORSE", ""], [verdict("calls failed", LOW, "/s"), verdict(LOW, "calls failed", "/s")])
