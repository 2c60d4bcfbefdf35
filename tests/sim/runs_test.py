"""Tests of the simulator's command line, including runs in different processes."""

import os
import pathlib
import re
import resource
import shlex
import subprocess
import time
import unittest

from tests import ROOT
from tests.leftovers import temporary_directory
from tests.options import SIMULATOR


PASS_LINE = re.compile(
    r"PASS seed=(\d+) members=\d ops=\d+ events=\d+ sim_seconds=\d+\.\d{3} wall_seconds=\d+\.\d{3} speedup=\d+ "
    r"hash=([0-9a-f]{32})")


# Reads are never answered, so each seed fails by liveness/quorum-serves.
STUCK = ("--set", "limit reads_pending_max=0")


def run(*words, **options):
    return subprocess.run([SIMULATOR, *words], capture_output=True, text=True, timeout=1500, **options)


def run_in_terminal(*words):
    screen, terminal = os.openpty()
    with subprocess.Popen([SIMULATOR, "run", *words], stdout=terminal), open(screen, encoding="utf-8") as lines:
        os.close(terminal)
        output = ""
        while "\nPASS " not in output:
            output += next(lines)
    return output


class Runs(unittest.TestCase):
    def test_a_run_ends_in_one_line_and_its_hash_is_the_same_in_another_process(self):
        hashes = set()
        for _ in range(2):
            result = run("run", "--seed", "5")
            self.assertEqual(result.returncode, 0, result.stdout)
            line = PASS_LINE.fullmatch(result.stdout.splitlines()[-1])
            self.assertIsNotNone(line, result.stdout)
            hashes.add(line.group(2))
            self.assertIn("limit wal_segment_bytes=", result.stdout)
        self.assertEqual(len(hashes), 1)

    def test_a_terminal_gets_a_summary_in_place_of_the_settings(self):
        output = run_in_terminal("--seed", "5", "--profile", "single")
        self.assertRegex(output, r"^Seed 5, profile single: 1 member, .*\n  simulated .*\n(  injected .*\n)?"
                                 rf"  checked +\d+ responses, .* elections?, \d+ boots?\n{PASS_LINE.pattern}\n$")

    def test_the_readme_shows_what_its_seed_prints(self):
        readme = (ROOT / "README.md").read_text(encoding="utf-8")
        seed, shown = re.search(r"\$ \./dev sim --seed (\d+)\n(.*?) \.\.\.\n", readme, re.DOTALL).groups()
        self.assertEqual(shown, run_in_terminal("--seed", seed).split(" sim_seconds=")[0])

    def test_the_oracles_of_recordings_raise_no_false_alarm(self):
        # They would rightly report a state that the simulator has corrupted.
        result = run("swarm", "--seeds", "1..6", "--set", "judges_recordings=1", "--set", "ends_with_corruption=0")
        self.assertIn("failed=0", result.stdout)
        for row in "entries", "replies", "watch events":
            self.assertRegex(result.stdout, rf"[1-9]\d* +judged: recordings, {row}")

    def test_a_trace_shows_inputs_effects_and_clients_and_may_stop_early(self):
        result = run("run", "--seed", "5", "--trace", "--until", "3")
        self.assertEqual(result.returncode, 0)
        self.assertIn("machine 1 > boots", result.stdout)
        self.assertIn("member 1 > ", result.stdout)
        self.assertRegex(result.stdout, r"client \d+ > #\d+ of client")
        self.assertIn("STOPPED seed=5 at=", result.stdout)

    def test_the_printed_command_repeats_a_failure_with_all_its_options(self):
        result = run("swarm", "--seeds", "4..5", "--members", "3", "--calm", *STUCK)
        self.assertEqual(result.returncode, 1)
        commands = re.findall(r"^  reproduce: \./dev sim (.*)$", result.stdout, re.MULTILINE)
        self.assertEqual(sorted(commands), [f"--seed {seed} --members 3 --calm --set 'limit reads_pending_max=0'"
                                            for seed in (4, 5)])
        failure = re.search(r"^FAIL seed=4 oracle=O8 at=\S+ name=liveness/quorum-serves\n.*\n", result.stdout,
                            re.MULTILINE)[0]
        self.assertIn(failure, run("run", *shlex.split(min(commands))).stdout)

    def test_without_seeds_a_swarm_stops_at_the_first_failure_and_makes_it_small(self):
        with temporary_directory() as folder:
            result = run("swarm", "--profile", "single", "--calm", "--seconds", "30", *STUCK, cwd=folder)
            self.assertEqual(result.returncode, 1, result.stdout)
            seed = re.search(r"^FAIL seed=(\d+) oracle=O8 ", result.stdout, re.MULTILINE)[1]
            first = re.match(r"seeds from (\d+) on", result.stdout)[1]
            self.assertLess(int(seed) - int(first), 100)
            self.assertIn(f"SHRUNK to=shrunk-{seed}.txt oracle=O8 ", result.stdout)
            small = pathlib.Path(folder) / f"shrunk-{seed}.txt"
            self.assertIn("oracle=O8", run("run", "--plan", small).stdout)

    def test_a_run_beyond_its_bounds_is_undecided(self):
        for result in (run("run", "--seed", "5", "--cpu-seconds", "0.001"),
                       run("run", "--speed", "--cpu-seconds", "0.001"),
                       run("swarm", "--seeds", "5..6", "--cpu-seconds", "0.001")):
            self.assertEqual(result.returncode, 1)
            self.assertRegex(result.stdout,
                             r"(?m)^UNDECIDED (seed=5|speed)\n  it did not end within 1ms of processor time\n"
                             r"  reproduce: \./dev sim --(seed 5|speed)$")
            self.assertNotIn("oracle=", result.stdout)
        little = 20_000_000
        result = run("run", "--seed", "5", "--members", "5",
                     preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_DATA, (little, little)))
        self.assertEqual(result.returncode, 1)
        self.assertIn("UNDECIDED seed=5\n  it needs more memory than a run may use\n", result.stdout)

    def test_a_swarm_ends_in_time_and_names_the_seeds_under_way(self):
        began = time.monotonic()
        result = run("swarm", "--seeds", "1..1000000", "--members", "7", "--twice", "--seconds", "2", "--jobs", "2")
        self.assertLess(time.monotonic() - began, 10)
        under_way = re.findall(r"^GAVE UP seed (\d+) after \d+\.\d+ s: ", result.stdout, re.MULTILINE)
        last = int(re.search(r" range=1\.\.(\d+) failed=0 ", result.stdout)[1])
        self.assertIn(str(last), under_way)

    def test_lock_clients_can_be_added_to_a_run_without_leases(self):
        result = run("run", "--seed", "1", "--profile", "single", "--calm",
                     "--set", "contenders=2", "--set", "ttl_seconds_max=0")
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)

    def test_help_goes_to_standard_output(self):
        for words in ([], ["run"], ["swarm"], ["shrink"], ["report"], ["compare"], ["swarm", "--seeds", "1..2"]):
            result = run(*words, "--help")
            self.assertEqual((result.returncode, result.stderr), (0, ""))
            self.assertIn("Usage:\n  metastore-sim " + "".join(words[:1]), result.stdout)

    def test_bad_words_are_refused_with_a_reason(self):
        for words in ([], ["walk"], ["run"], ["run", "--seed", "x"], ["swarm", "--seeds", "9..1"],
                      ["run", "--jobs", "2"], ["run", "--seed", "5", "--set", "members=9"],
                      ["swarm", "--seed", "5"], ["shrink", "--seed", "5", "--plan", "x"]):
            result = run(*words)
            self.assertEqual(result.returncode, 2, words)
            self.assertRegex(result.stderr, r"^metastore-sim: .+; see 'metastore-sim (\w+ )?--help'\n$")


class ManySeeds(unittest.TestCase):
    def test_the_fixed_range_reaches_every_row_and_other_ranges_need_not(self):
        result = run("swarm", "--seeds", "1..300")
        self.assertEqual(result.returncode, 0, result.stdout)
        # Few of those seeds have the faults that only these profiles draw.
        reached = set()
        for profile, seeds in (("rejoin", "1..80"), ("sick_member", "1..40")):
            more = run("swarm", "--seeds", seeds, "--profile", profile)
            self.assertEqual(more.returncode, 0, more.stdout)
            reached.update(re.findall(r"^ +[1-9]\d*  (.*)$", more.stdout, re.MULTILINE))
        self.assertEqual(set(), set(re.findall(r"^ +0  (.*)  <- never$", result.stdout, re.MULTILINE)) - reached)
        self.assertIn("judged: O4 replies", result.stdout)
        self.assertRegex(result.stdout, r"[1-9]\d*  fault: downgrades\n")
        few = run("swarm", "--seeds", "1..2")
        self.assertEqual(few.returncode, 0)
        self.assertIn("<- never", few.stdout)
