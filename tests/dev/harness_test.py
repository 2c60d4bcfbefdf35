"""What all tests share: their independence of the host, and their selection by name."""

import json
import os
import re
import subprocess
import sys
import unittest
from pathlib import Path

from tests import RUN, options
from tests.leftovers import temporary_directory
from tests.meson_selection import introspect, select, targets_of

BUILD = Path(options.BUILD).resolve()


class Host(unittest.TestCase):
    def run_script(self, name, text, *words, **environment):
        script = Path(self.enterContext(temporary_directory()), name)
        script.parent.mkdir(exist_ok=True)
        script.write_text(text)
        return subprocess.run([sys.executable, RUN, script, *words], capture_output=True, text=True,
                              env={"PATH": os.devnull, **environment})

    def variables(self, name, *words, **environment):
        text = "import json, os\nprint(json.dumps(dict(os.environ)))"
        return json.loads(self.run_script(name, text, *words, **environment).stdout)

    def test_members_get_fixed_threads_and_memory_except_in_a_measurement(self):
        for words in ["one.py"], ["bench/one.py", "--smoke"], ["drill/one.py", "--sample"]:
            found = self.variables(*words)
            self.assertEqual(("4", "1GiB"), (found["METASTORE_IO_THREADS"], found["METASTORE_MEMORY_LIMIT"]))
        self.assertEqual("0", self.variables("one.py", METASTORE_IO_THREADS="0")["METASTORE_IO_THREADS"])
        self.assertNotIn("METASTORE_IO_THREADS", self.variables("bench/one.py"))

    def test_the_settings_of_the_users_own_cluster_reach_no_test(self):
        found = self.variables("one.py", ETCDCTL_ENDPOINTS="a:1", ETCD_DATA_DIR="/a")
        self.assertEqual([], [name for name in found if name.startswith("ETCD")])

    def test_only_an_optional_program_may_be_missing(self):
        done = self.run_script("one.py", "import subprocess\nsubprocess.run(['strace', '-V'])")
        self.assertEqual((77, "\nSKIPPED all cases: it needs strace\n"), (done.returncode, done.stdout))
        self.assertEqual(1, self.run_script("one.py", "import subprocess\nsubprocess.run(['metastore'])").returncode)


class Selection(unittest.TestCase):
    tests = introspect(BUILD, "tests")

    def names(self, *names):
        return sorted(test["name"] for test in select(self.tests, names))

    def test_a_name_selects_a_test_its_variants_or_a_suite(self):
        self.assertEqual(["raft", "start, lmdb"], self.names("raft", "start, lmdb", "raft"))
        self.assertEqual(["start, lmdb", "start, memory"], self.names("start"))
        self.assertIn("documents, README.md", self.names("docs"))

    def test_a_wrong_name_is_refused_with_a_suggestion(self):
        with self.assertRaisesRegex(SystemExit, "'replcia'. The closest: 'replica'"):
            self.names("raft", "replcia")

    def test_only_the_programs_of_the_selected_tests_are_built(self):
        self.assertEqual([Path("src/metastore")], targets_of(BUILD, select(self.tests, ["locks"])))

    def test_each_test_depends_on_the_programs_that_it_imports(self):
        programs = {path for target in introspect(BUILD, "targets") for path in target["filename"]}
        for test in self.tests:
            text = "".join(Path(word).read_text(encoding="utf-8") for word in test["cmd"] if word.endswith("_test.py"))
            imported = " ".join(re.findall(r"(?m)^from tests\.options import (.*)", text))
            used = {getattr(options, name) for name in re.findall(r"\w+", imported)} & programs
            self.assertLessEqual(used, {str(BUILD / path) for path in targets_of(BUILD, [test])}, test["name"])
