"""A mutant crashes a real member, and its trace replays on a simulator from another compiler.
It runs the commands of tests/docs/production_bug.txt. Requires: build/gcc and build/asan."""

import os
import re
import subprocess
import unittest

from tests import RUN
from tests.mutants.relink import PRODUCT, SHARED, SIMULATOR, build_mutants
from tests.mutants.switches import turned_on
from tests.mutants.variants import CRASH, IN_REAL_MEMBERS, ROOT


class ProductionBug(unittest.TestCase):
    def test_from_the_crash_to_the_fix(self) -> None:
        folder = ROOT / "build/mutants/asan"
        build_mutants(IN_REAL_MEMBERS, [PRODUCT, SIMULATOR])
        build_mutants([CRASH], [SIMULATOR], ROOT / "build/asan", folder)
        done = subprocess.run([RUN, ROOT / "tests/docs/blocks.py", ROOT, "tests/docs/production_bug.txt"],
                              text=True, env=turned_on(CRASH) | {"PATH": f"{folder}:{SHARED}:{os.environ['PATH']}"},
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
