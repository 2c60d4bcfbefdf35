"""A wrong variant dies in a real member, and its trace replays on a simulator from another compiler.
It runs the commands of docs/internals/simulator.md. Requires: build/gcc and build/asan."""

import os
import re
import subprocess
import sys
import unittest

from relink import relink_with
from variants import ROOT

VARIANT = "OWN23-deleted-key-stays-attached"
PROGRAMS = {ROOT / "build/gcc": "src/metastore", ROOT / "build/asan": "src/sim/metastore-sim"}


class ProductionBug(unittest.TestCase):
    def test_from_the_crash_to_the_fix(self) -> None:
        folder = ROOT / "build/mutants/production_bug"
        for build, program in PROGRAMS.items():
            relink_with(build, [program], [VARIANT], folder)
        done = subprocess.run([sys.executable, ROOT / "tests/docs/blocks.py", ROOT, "docs/internals/simulator.md"],
                              text=True, env=os.environ | {"PATH": f"{folder}:{os.environ['PATH']}"},
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        print(done.stdout)
        self.assertEqual(done.returncode, 0)
        assertions = re.findall(r"lessor\.cc:\d+: assertion failed: .*", done.stdout)
        self.assertGreater(len(assertions), 2)
        self.assertEqual(len(set(assertions)), 1)
        self.assertRegex(done.stdout, r'"keys":\[\],"leased_keys":\[\[\d+,\["service"\]')
        self.assertRegex(done.stdout, r"#\d+ .*attach .* at \S*lessor\.cc:\d+")
        for words in ('"msg":"kept the trace"', "with the same state", "received signal SIGTRAP",
                      "it was recorded by the build", "this build completes it"):
            self.assertIn(words, done.stdout)


if __name__ == "__main__":
    unittest.main()
