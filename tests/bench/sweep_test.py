"""Runs a few rows of ./dev bench sweep, and checks the form of its output. No check depends on a time or a ratio."""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
import unittest
from pathlib import Path

from tests.integration.servers import etcd_programs
from tests.leftovers import temporary_directory
from tests.options import METASTORE

HERE = Path(__file__).resolve().parent
MODULE = HERE / "etcd"
ROWS = ["few keys: list", "few keys: pages", "few keys: count only"]
FIGURES = r"(?: +\d+\.\d+){8} +\d+ +1  "


@unittest.skipUnless(shutil.which("go"), "there is no Go toolchain")
class Sweep(unittest.TestCase):
    client: str

    @classmethod
    def setUpClass(cls):
        cls.client = os.path.join(cls.enterClassContext(temporary_directory()), "client")
        subprocess.run(["go", "-C", MODULE, "build", "-o", cls.client, *sorted(HERE.glob("sweep/*.go"))], check=True)

    def setUp(self):
        self.scratch = self.enterContext(temporary_directory())

    def start(self, *arguments):
        command = [sys.executable, HERE.parent / "run.py", HERE / "sweep.py", f"--client={self.client}", *arguments]
        return self.enterContext(subprocess.Popen(command, env=os.environ | {"TMPDIR": self.scratch},
                                                  stdout=subprocess.PIPE, stderr=subprocess.PIPE, encoding="utf-8"))

    def output(self, *arguments, status=0):
        sweep = self.start(*arguments)
        out, err = sweep.communicate()
        self.assertEqual(sweep.returncode, status, out + err)
        self.assertEqual(os.listdir(self.scratch), [])
        return out.splitlines()

    def test_the_table_and_the_json_file_have_each_selected_row(self):
        etcd, _, etcdutl = etcd_programs(str(MODULE))
        path = Path(self.enterContext(temporary_directory()), "sweep.json")
        title, _, _, *table, summary = self.output(
            METASTORE, etcd, f"--etcdutl={etcdutl}", f"--only=^({'|'.join(ROWS)})$", "--seed=1", "--rounds=1",
            "--cpu=0.01", "--memory-limit=2GiB", f"--json={path}")
        self.assertIn("--seed=1", title)
        self.assertRegex(summary, r"^\d of 3 rows reach twice etcd, and 0 failed\. The median ratio of CPU is [\d.]+$")
        rows = json.loads(path.read_text(encoding="utf-8"))["rows"]
        self.assertCountEqual([row["name"] for row in rows], ROWS)
        for line, row in zip(table, rows, strict=True):
            self.assertRegex(" " + line, rf"^{FIGURES}{re.escape(row['name'])} \[\d+ keys of \d+ B.*\]$")

    def test_the_floor_serves_its_rows(self):
        floor = Path(METASTORE).parents[1] / "tests/bench/floor_server"
        *_, summary = self.output(METASTORE, floor, "--against=floor", "--only=^large keys|gzip", "--factor=0.7",
                                  "--rounds=1", "--cpu=0.01")
        self.assertRegex(summary, r"^\d of 7 rows are within a third of the floor, and 0 failed\.")

    def test_rows_can_restart_a_member_and_run_a_tool(self) -> None:
        *_, summary = self.output(METASTORE, METASTORE, "--against=former", "--rounds=1", "--cpu=0.01",
                                  "--only=^tiny store: (restore and start|snapshot status)$")
        self.assertRegex(summary, r"^\d of 2 rows are worse than with former, and 0 failed\.")

    def test_a_seed_decides_the_sizes_but_not_the_names(self):
        first, again, second = (self.output("--list", f"--seed={seed}")[1:] for seed in (1, 1, 2))
        self.assertEqual(first, again)
        self.assertNotEqual(first, second)
        names = [line.partition(" [")[0] for line in first]
        self.assertEqual(names, [line.partition(" [")[0] for line in second])
        self.assertEqual(len(names), len(set(names)))

    def test_a_server_that_does_not_start_fails_its_rows(self):
        *_, line, summary = self.output("false", "false", "--against=former", "--only=^few keys: list$", status=1)
        self.assertRegex(line, r"^ FAILED few keys: list ")
        self.assertRegex(summary, r"^0 of 1 rows are worse than with former, and 1 failed\.")

    def test_a_signal_leaves_no_files(self):
        sweep = self.start(METASTORE, METASTORE, "--against=former", "--only=^cluster of 1: ")
        # The sweep has installed its handler before it prints a line.
        sweep.stderr.readline()
        sweep.send_signal(signal.SIGTERM)
        out, err = sweep.communicate()
        self.assertEqual(sweep.returncode, 130, out + err)
        self.assertEqual(os.listdir(self.scratch), [])
