"""./dev hunt, and the list of known failures."""

import shutil
import subprocess
import sys
import unittest
from pathlib import Path

from tests.leftovers import temporary_directory
from tests.options import SIMULATOR
from tests.sim import hunt

# Reads are never answered, so each seed fails by liveness/quorum-serves.
STUCK = ("--members", "1", "--set", "limit reads_pending_max=0")


class Hunt(unittest.TestCase):
    def setUp(self):
        self.known, self.found = (Path(self.enterContext(temporary_directory())) for _ in range(2))

    def hunt(self, *words):
        done = subprocess.run([sys.executable, hunt.__file__, SIMULATOR, "--known", self.known, "--found", self.found,
                               *words], capture_output=True, text=True)
        return done.returncode, done.stdout + done.stderr

    def test_shards_have_all_seeds_once(self):
        for count in 7, 8, 100:
            seeds = [seed for number in range(1, 8) for seed in hunt.seeds_of(50, count, (number, 7))]
            self.assertEqual(seeds, list(range(50, 50 + count)))
        self.assertEqual(hunt.seeds_of(50, None, (1, 2)).stop, hunt.seeds_of(50, None, (2, 2)).start)
        self.assertEqual((0, "seeds from 3 on\nPASSED 2 seeds of 3..4\n"),
                         self.hunt("--from", "1", "--seeds", "6", "--shard", "2/3"))

    def test_a_fuzzer_gets_the_first_seed_and_its_failure_is_shown(self):
        fuzzer = self.found / "fuzzer"
        fuzzer.write_text('#!/bin/sh\necho "seed $METASTORE_FIRST_SEED is wrong"; exit 1\n')
        fuzzer.chmod(0o700)
        status, output = self.hunt("--from", "3", "--seeds", "1", "--fuzzer", fuzzer)
        self.assertEqual(1, status)
        self.assertIn("seed 3 is wrong\nFAILED METASTORE_FIRST_SEED=3 ", output)

    def test_bad_words_are_refused(self):
        for words in ["--shard", "0/2"], ["--shard", "3/2"], ["--seeds", "0"], ["--seeds", "1", "--shard", "1/2"]:
            self.assertEqual(2, self.hunt(*words)[0], words)
        self.assertEqual(1, self.hunt("--seeds", "2", "--members", "99")[0])

    def test_a_failure_is_shrunk_and_then_accepted_as_known(self):
        status, output = self.hunt("--from", "7", "--seeds", "1", "--shrink-seconds", "2", *STUCK)
        self.assertEqual(1, status)
        self.assertRegex(output, r"(?s)FAILED seed 7 .*SHRUNK to=\S+/seed_7_members_1.txt oracle=O8")
        shutil.move(self.found / "seed_7_members_1.txt", self.known)
        status, output = self.hunt("--from", "7", "--seeds", "1", *STUCK)
        self.assertEqual(0, status, output)
        self.assertIn("SKIPPED seed 7: a known failure of O8", output)
        status, output = self.hunt("--from", "6", "--seeds", "2", "--no-shrink", *STUCK)
        self.assertEqual(1, status)
        self.assertIn("FAILED seed 6 ", output)

    def test_each_known_failure_still_fails(self):
        for scenario in sorted((hunt.ROOT / "tests/sim/known").glob("*.txt")):
            with self.subTest(scenario.name):
                done = subprocess.run([SIMULATOR, "run", "--plan", scenario], capture_output=True, text=True)
                self.assertTrue(hunt.oracle_of(done.stdout), "it passes; move it to tests/sim/scenarios")
                self.skipTest("a known failure")
