"""A wrong variant dies in a real member, and its trace replays on a simulator from another compiler and directory.
It runs the commands of docs/simulator.md. Requires: build/gcc, and `tests/mutants/run --build`."""

import os
import re
import shlex
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from patched_tree import ROOT, PatchedTree, build

PATCH = ROOT / "tests/mutants/OWN23-deleted-key-stays-attached.patch"
SOURCE = "src/core/lease/lessor.cc"
BUILD_ID = "src/recorder/libcore_build_version.a"
QUICK = ROOT / "build/mutants/quick"


def link_member(source, folder):
    """Links the server with the one changed file, which takes the place of its archive."""
    gcc = ROOT / "build/gcc"
    subprocess.check_call(["g++", "-std=c++20", "-O2", "-DXXH_INLINE_ALL", "-I", ROOT / "src", "-c", source, "-o",
                           folder / "wrong.o"])
    words = shlex.split(subprocess.check_output(["ninja", "-t", "commands", "-s", "src/metastore"], cwd=gcc, text=True))
    changes = {"src/metastore": folder / "metastore", "src/core/lease/liblease.a": folder / "wrong.o",
               BUILD_ID: QUICK / BUILD_ID}
    subprocess.check_call([changes.get(word, word) for word in words], cwd=gcc)


class ProductionBug(unittest.TestCase):
    def test_from_the_crash_to_the_fix(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="metastore-bug-")))
        tree = PatchedTree(ROOT / "build/mutants/tree")
        tree.restore()
        self.addCleanup(tree.restore)
        self.assertTrue(tree.apply(PATCH))
        build(QUICK, "src/sim/metastore-sim")
        link_member(tree.path / SOURCE, folder)
        done = subprocess.run([sys.executable, ROOT / "tests/docs/blocks.py", ROOT, "docs/simulator.md"], text=True,
                              env=os.environ | {"PATH": f"{folder}:{QUICK}/src/sim:{os.environ['PATH']}"},
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        print(done.stdout)
        self.assertEqual(done.returncode, 0)
        assertions = re.findall(r"lessor\.cc:\d+: assertion failed: .*", done.stdout)
        self.assertGreater(len(assertions), 2)
        self.assertEqual(len(set(assertions)), 1)
        self.assertRegex(done.stdout, r'"keys":\[\],"leased_keys":\[\[\d+,\["service"\]')
        for words in ('"msg":"kept the trace"', "with the same state", "received signal SIGTRAP",
                      "metastore::lease::Lessor::attach", "it was recorded by the build", "this build completes it"):
            self.assertIn(words, done.stdout)


if __name__ == "__main__":
    unittest.main()
