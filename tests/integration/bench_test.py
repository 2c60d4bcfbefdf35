"""`metastore bench` measures, refuses and cleans up. No check depends on a time or a ratio."""

import json
import os
import signal
import subprocess
import unittest
from pathlib import Path

from tests.host import require
from tests.integration.servers import Server, children_of, small_disk
from tests.leftovers import temporary_directory
from tests.options import ETCD, METASTORE
from tests.waiting import wait_until

ROWS = ["put", "get", "update", "list", "watch", "restart"]


class Bench(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(temporary_directory())

    def start(self, *words, **variables):
        return self.enterContext(subprocess.Popen([METASTORE, "bench", f"--dir={self.folder}", *words], text=True,
                                                  env=os.environ | variables, stdout=subprocess.PIPE,
                                                  stderr=subprocess.PIPE))

    def finish(self, bench, status=0):
        out, err = bench.communicate()
        self.assertEqual(bench.returncode, status, out + err)
        self.assertEqual(list(Path(self.folder).glob("metastore-bench-*")), [])
        return out if status == 0 else err

    def test_each_row_has_figures_of_both_servers(self):
        require(ETCD)
        results = json.loads(self.finish(self.start("--force", "--duration=1s", f"--etcd={ETCD}", "-w", "json")))
        self.assertEqual([row["id"] for row in results["rows"]], ROWS)
        for row in results["rows"]:
            for server in "metastore", "etcd":
                self.assertGreater(min(row[server]["p99_us"], row[server]["cpu_ns"]), 0, row)

    def test_alone_it_prints_a_table_and_ignores_the_variables_of_a_real_member(self):
        real = self.folder + "/real"
        table = self.finish(self.start("--force", "--duration=1s", ETCD_WAL_DIR=real, METASTORE_ARCHIVE_DIR=real))
        self.assertRegex(table, r"A sync of 4 KiB takes [\d.]+ ms")
        self.assertEqual((table.count(" MetaStore "), table.count("etcd")), (len(ROWS), 0))
        self.assertEqual(os.listdir(self.folder), [])

    def test_a_signal_or_the_end_of_a_member_leaves_no_process_and_no_file(self):
        for number, status in (signal.SIGINT, 130), (signal.SIGTERM, 143), (None, 1):
            bench = self.start("--force", "--duration=30s")
            wait_until(lambda bench=bench: "get" in bench.stderr.readline())
            worker, = children_of(bench.pid)
            member, = children_of(worker)
            os.kill(bench.pid if number else member, number or signal.SIGKILL)
            self.finish(bench, status)
            self.assertFalse(any(Path(f"/proc/{pid}").exists() for pid in (worker, member)))

    def test_the_disk_of_a_running_member_or_etcd_is_refused(self):
        require(ETCD)
        for program in METASTORE, ETCD:
            self.folder = self.enterContext(small_disk(self, 1_000))
            with Server(program, directory=self.folder) as member:
                self.assertIn(f"(process {member.process.pid})", self.finish(self.start("--duration=1s"), 1))
        self.finish(self.start("--duration=1s"))

    def test_a_directory_in_memory_is_no_disk(self):
        self.folder = self.enterContext(small_disk(self, 1_000))
        self.assertIn("The directory is in memory", self.finish(self.start("--duration=1s")))

    def test_mistakes_are_named(self):
        for flag, complaint in {f"--etcd={METASTORE}": "is MetaStore, and not etcd", "--etcd=true": "is no etcd",
                                "--etcd=/none": "is no etcd: it cannot be run: No such file",
                                "--dir=/none": "cannot make a folder in /none"}.items():
            self.assertIn(complaint, self.finish(self.start("--force", "--duration=1s", flag), 1))

    def test_the_reserve_of_the_disk_stays_free(self):
        self.folder = self.enterContext(small_disk(self, 1_100))
        self.assertIn("the disk can spare 844 MiB", self.finish(self.start(), 1))
        bench = self.start("--duration=30s")
        wait_until(lambda: "get" in bench.stderr.readline())
        subprocess.run(["mount", "-o", "remount,size=400m", self.folder], check=True)
        self.assertIn("the disk is nearly full", self.finish(bench, 1))


if __name__ == "__main__":
    unittest.main()
