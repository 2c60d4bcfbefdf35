"""`metastore replay --follow` beside correct members. tests/mutants/silent_bugs.py has a member with a bug."""

import contextlib
import re
import shutil
import signal
import subprocess
import unittest
from pathlib import Path

from tests.integration.checker import Checker
from tests.integration.http_client import HttpClient
from tests.integration.servers import Cluster, Server
from tests.leftovers import temporary_directory
from tests.mutants.random_load import SECRET, Load
from tests.options import METASTORE, SIMULATOR
from tests.waiting import wait_until


class Follow(unittest.TestCase):
    def follow(self, member):
        return self.enterContext(Checker(SIMULATOR, member.data_directory, member.directory))

    def put_and_await(self, member, checker):
        before = checker.metric("checked_timestamp")
        http = HttpClient(self, member.endpoint)
        wait_until(lambda: http.put_all(["k"]) and checker.metric("checked_timestamp") > before + 1)

    def test_it_outlives_restarts_snapshots_and_defragmentations_and_skips_nothing(self):
        flags = ["--snapshot-count=20", "--snapshot-catchup-entries=10", "--limits=value_cache_bytes=2000",
                 f"--prefix-quotas=/{SECRET}/*/=6KiB"]
        with Cluster(METASTORE, arguments=flags) as cluster, contextlib.closing(Load(1)) as load:
            member, other, _ = cluster.members
            checker = self.follow(member)
            load.connect(member.endpoint)
            load.run(300)
            member.terminate()
            load.connect(other.endpoint)
            load.run(300)
            for running in cluster.members[1:]:
                HttpClient(self, running.endpoint).call("maintenance/defragment")
            load.run(100)
            load.connect(member.start().endpoint)
            self.assertIn("applied snapshot", member.log())
            load.compact(load.revision)
            # The purge would overtake a checker that lags.
            self.put_and_await(member, checker)
            load.call("maintenance/defragment")
            load.run(300)
            once = subprocess.run([SIMULATOR, "replay", member.data_directory], capture_output=True, text=True,
                                  check=False)
            self.assertRegex(once.stdout, "the oracles pass.*\nBIT-EXACT")
            self.assertRegex(checker.finish(), r"\d{3} responses, \d+ events, (no|0) violations")
            self.assertEqual(checker.metric("skipped"), 0, checker.log())

    def test_its_reader_process_starts_before_it_could_inherit_a_store(self):
        with Server(METASTORE) as member:
            checker = self.follow(member)
            self.put_and_await(member, checker)
            children = []
            for status in Path("/proc").glob("[0-9]*/status"):
                with contextlib.suppress(OSError):
                    children += [status] * status.read_bytes().count(b"\nPPid:\t%d\n" % checker.process.pid)
            self.assertEqual(len(children), 1)

    def test_what_it_misses_counts_as_skipped_and_a_restart_keeps_the_figures(self):
        with Server(METASTORE, ["--trace-size=1MiB", "--limits=wal_segment_bytes=131072"]) as member:
            checker, http = self.follow(member), HttpClient(self, member.endpoint)
            self.put_and_await(member, checker)
            checker.process.send_signal(signal.SIGSTOP)
            ring = Path(member.data_directory, "member/trace")
            while int(min(ring.glob("*.trace")).stem, 16) < 4:
                http.call("kv/compaction", revision=http.put_all(["k"], "v" * 50_000))
            checker.process.send_signal(signal.SIGCONT)
            self.put_and_await(member, checker)
            checker.finish()
            skipped = checker.metric("skipped")
            self.assertGreater(skipped, 0)
            checker = self.follow(member)
            self.put_and_await(member, checker)
            self.assertEqual(checker.metric("skipped"), skipped)
            member.kill()
            shutil.rmtree(Path(member.data_directory, "member"))
            checker.catch_up()
            self.put_and_await(member.start(), checker)
            checker.finish()
            self.assertGreater(checker.metric("skipped"), skipped)

    def test_an_idle_member_is_covered_but_not_one_that_writes_without_a_trace_or_is_dead(self):
        with temporary_directory() as trace, Server(METASTORE, [f"--trace-dir={trace}"]) as member:
            checker = self.enterContext(Checker(SIMULATOR, trace, member.directory))

            def write_to_log():
                next(Path(member.data_directory).glob("member/wal/*.wal")).touch()

            for fault in write_to_log, member.kill:
                self.put_and_await(member, checker)
                wait_until(lambda: checker.metric("covered") > checker.metric("checked_timestamp") + 8, 120)
                fault()
                wait_until(lambda: checker.metric("updated") > checker.metric("covered") + 3)

    def test_it_checks_a_run_from_before_the_times_in_its_metrics_file(self):
        with Server(METASTORE) as member:
            checker = self.follow(member)
            self.put_and_await(member, checker)
            checker.finish()
            checked = checker.metric("checked_seconds")
            # The clock has stepped back since.
            text = re.sub(r"((?:position|checked|covered)_timestamp_seconds{.*} )\d", r"\g<1>4",
                          checker.metrics_path.read_text())
            checker.metrics_path.write_text(text)
            for _ in range(2):
                member.terminate()
                HttpClient(self, member.start().endpoint).put_all(["k"])
            checker = self.follow(member)
            wait_until(lambda: ", run 3," in checker.log())
            checker.finish()
            self.assertIn(", run 2,", checker.log())
            self.assertGreater(checker.metric("checked_seconds"), checked)
            self.assertLessEqual(checker.metric("covered"), checker.metric("updated"))

    def test_it_takes_no_lock_sends_no_signal_and_writes_nothing(self):
        with Server(METASTORE) as member:
            HttpClient(self, member.endpoint).put_all(["k"], "v" * 2_000)
            HttpClient(self, member.endpoint).call("maintenance/defragment")
            member.terminate()
            member.start()
            calls = Path(member.directory, "calls")
            subprocess.run(["strace", "-f", "-o", calls, SIMULATOR, "replay", member.data_directory], check=True,
                           capture_output=True)
            self.assertIn("data.mdb", calls.read_text())
            self.assertNotRegex(calls.read_text(), r"flock\(|SETLK|kill\(|O_RDWR|O_WRONLY|O_CREAT")

    def test_bad_command_lines_are_refused(self):
        for words, error in (("--follow missing", "not a directory"), (". --keep-dir kept", "needs --follow"),
                             ("--follow . --no-oracles", "does not work with"),
                             ("--follow . --metrics-file missing/file", "cannot write")):
            done = subprocess.run([SIMULATOR, "replay", *words.split()], capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, 2)
            self.assertIn(error, done.stderr)
