"""`metastore-sim shrink TRACE` on a correct build. tests/mutants/silent_bugs.py has traces with bugs."""

import contextlib
import subprocess
import unittest
from pathlib import Path

from tests.integration.servers import Cluster
from tests.mutants.random_load import Load
from tests.options import METASTORE, SIMULATOR


class Shrink(unittest.TestCase):
    def refusal(self, *words):
        done = subprocess.run([SIMULATOR, "shrink", *words], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 2, done.stderr)
        return done.stderr

    def test_a_correct_trace_passes_as_a_scenario_and_makes_the_same_revisions(self):
        with Cluster(METASTORE, arguments=["--bcrypt-cost=4"]) as cluster, contextlib.closing(Load(1)) as load:
            recorded, other, _ = cluster.members
            load.connect(other.endpoint)
            load.run(200)
            load.enable_auth()
            recorded.terminate()
            load.connect(recorded.start().endpoint)
            load.run(400)
            load.call("maintenance/alarm", action="ACTIVATE", alarm="NOSPACE", memberID=1)
            load.run(20)
            for member in cluster.members:
                member.terminate()
            scenario = Path(recorded.directory, "shrunk.txt")
            for members in [recorded], cluster.members:
                self.assertRegex(self.refusal(*(member.data_directory for member in members), "-o", scenario),
                                 r"it passes too: its \d+ actions make (\d{3}) of \1 recorded revisions")
            self.assertFalse(scenario.exists())

    def test_bad_operands_are_named(self):
        self.assertRegex(self.refusal("no-such-trace"), r"\n.*no-such-trace")
        self.assertIn("either a run or traces", self.refusal("trace", "--seed", "1"))
