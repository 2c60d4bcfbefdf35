"""A member's cost depends on its store, and not on its trace. `./dev bench age` has the large case, with times."""

import json
import re
import subprocess
import time
import unittest
from datetime import UTC, datetime
from pathlib import Path

from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import Server, etcdctl
from tests.options import LOAD_CLIENT, METASTORE, SIMULATOR
from tests.waiting import wait_until


class Age(unittest.TestCase):
    def start(self, *flags):
        self.member = self.enterContext(Server(METASTORE, flags))
        self.http = HttpClient(self, self.member.endpoint)
        self.folder = Path(self.member.data_directory, "member")

    def load(self, words):
        return json.loads(subprocess.check_output([LOAD_CLIENT, self.member.endpoint, *words.split()]))

    def compact(self):
        self.http.call("kv/compaction", revision=self.http.put_all(["last"]), physical=True)

    def save(self):
        self.assertEqual(etcdctl(self.member.endpoint, "snapshot", "save", str(self.folder / "../../b"))[0], 0)

    def restart(self):
        self.member.terminate()
        self.member.start()

    def explain(self, *words):
        done = subprocess.run([SIMULATOR, "explain", self.member.data_directory, *words], capture_output=True,
                              text=True, check=False)
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        return done.stdout

    def costs_after(self, rounds):
        for _ in range(rounds):
            self.load("fill keys=1000 value=1800")
            self.compact()
            # Its checkpoint has the erases. So the pace of this test does not decide the size of the file.
            self.save()
        self.restart()
        # The engine reads through a mapping, and everything else by system calls.
        read = re.findall(r"rchar: (\d+)", Path(f"/proc/{self.member.process.pid}/io").read_text())[0]
        return {"file": (self.folder / "db/data.mdb").stat().st_size,
                "dbSize": int(self.http.call("maintenance/status")["dbSize"]),
                "read": int(read) + self.member.resident("VmHWM")}

    def test_an_aged_member_has_a_small_file_and_reads_little_at_its_start(self):
        self.start("--trace-size=1GiB", "--snapshot-count=10", "--snapshot-catchup-entries=10",
                   "--limits=wal_segment_bytes=1000000")
        young = self.costs_after(3)
        for name, cost in self.costs_after(40).items():
            self.assertLess(cost, 3 * young[name], name)
        self.assertLess(sum(path.stat().st_size for path in self.folder.glob("trace/*.base")), 8_000_000)
        self.assertNotIn("loses reach", self.member.log())

    def test_explain_finds_erased_values_in_the_log_and_in_a_base_and_begins_as_late_as_it_can(self):
        self.start("--limits=value_cache_bytes=1", "--bootstrap-defrag-threshold-megabytes=1")
        self.http.put_all(["old"], "o" * 5_000)
        self.http.call("maintenance/defragment")
        self.restart()
        self.http.put_all(["new", "kept"], "n" * 5_000)
        self.http.call("kv/put", key=b64("kept"), ignore_value=True)
        self.http.call("maintenance/defragment")
        # The replay begins a second before --from.
        time.sleep(1.1)
        moment = datetime.now(UTC).isoformat()
        for key in "old", "new", "kept":
            self.http.call("kv/deleterange", key=b64(key), prev_kv=True)
        for value in "f" * 1_400_000, "":
            self.http.put_all(["filler"], value)
            self.save()
        self.compact()
        # A Defragment call would purge the trace now, but the defragmentation of a start does not.
        engine = self.folder / "db/data.mdb"
        wait_until(lambda: self.save() or self.restart() or b"n" * 500 not in engine.read_bytes())
        starts = self.member.log().count("the flight recorder is on")
        for words, runs in ((), starts), (("--from", moment), starts - 1):
            output = self.explain("--key", "kept", *words)
            self.assertIn("delete kept", output)
            self.assertNotIn("gap", output)
            self.assertEqual(output.count("is recorded from"), runs)

    def test_the_retention_holds_on_an_idle_member(self):
        self.start("--trace-retention=2s")
        self.http.put_all(["password"], "hunter2")
        self.http.call("kv/deleterange", key=b64("password"))
        for _ in range(2):
            files = list(self.folder.glob("trace/*.trace"))
            wait_until(lambda files=files: not any(path.exists() for path in files))
        self.member.terminate()
        self.assertNotIn("hunter2", self.explain("--key", "password"))

    def test_the_retention_is_a_week_by_default(self):
        page = subprocess.check_output([METASTORE, "--help"], text=True)
        self.assertRegex(page, r"(?s)--trace-retention [^(]*\(default: 168h")

    def test_a_store_that_is_never_compacted_ends_in_nospace(self):
        self.start("--memory-limit=256MiB", "--unsafe-no-fsync", "--trace-size=0")
        while not self.load("fill keys=20000 value=250 in_flight=4")["errors"]:
            pass
        self.assertNotIn("untracked", self.member.log())
        self.assertIn("memory is full; compact", self.member.log())

    def test_the_log_and_top_say_when_leases_fill_the_store(self):
        self.start("--memory-limit=64MiB", "--unsafe-no-fsync")
        self.load("grant requests=150000")
        self.assertRegex(self.member.log(), "alarm raised.*leases fill the store")
        top = subprocess.check_output([METASTORE, "top", "--once", f"--endpoints={self.member.endpoint}"], text=True)
        self.assertRegex(top, r"MEMORY FULL at .* with \d+ leases")
