"""Three mutants that trip no assertion run in a real member, and etcdctl meets them. The member's trace must name
each. It also runs the demo, and the commands of docs/reference/recorder.md. Requires: build/gcc."""

import contextlib
import os
import re
import subprocess
import time
import unittest
from pathlib import Path
from unittest import mock

from tests import RUN
from tests.integration.checker import Checker
from tests.integration.servers import Cluster, Server, etcdctl
from tests.integration.switchboard import Switchboard
from tests.leftovers import temporary_directory
from tests.mutants import demo, shrunk_traces
from tests.mutants.relink import PRODUCT, SHARED, SIMULATOR, build_mutants
from tests.mutants.variants import CRASH, EARLY_EXPIRY, IN_REAL_MEMBERS, LOST_EVENT, ROOT, STALE_READ
from tests.waiting import wait_until

FIXED = ROOT / "build/gcc/src/sim/metastore-sim"
ENGINES = {engine: [f"--engine={engine}", "--trace-dir=trace"] for engine in ("lmdb", "memory")}


def run(*words: str | Path, status: int) -> str:
    done = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    print(done.stdout)
    assert done.returncode == status, f"{words} ends with {done.returncode}"
    return done.stdout


def ctl(member: Server, *words: str) -> str:
    status, out, err = etcdctl(member.endpoint, *words)
    assert status == 0, err
    return str(out)


def trace_of(member: Server) -> Path:
    member.terminate()
    return Path(member.directory, "trace")


class SilentBugs(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        build_mutants(IN_REAL_MEMBERS, [PRODUCT, SIMULATOR])

    def check(self, trace: Path, oracle: str, words: str) -> None:
        output = run(SHARED / "metastore-sim", "replay", trace, status=1)
        self.assertRegex(output, rf"violation of {oracle} \(\S+\) on m\d at \d+-\d+-\d+T[\d:.]+Z, event (\d+):\n"
                                 rf"  {words}.*\n  stop there: gdb .* replay \S+ --break \1\n")
        self.assertRegex(output.splitlines()[-1], rf"^VIOLATED oracle={oracle} .* name=\w+/[\w-]+$")
        output = run(FIXED, "replay", trace, status=1)
        self.assertIn("is the first whose effects differ", output)
        event, = re.findall(r"(?m)^DIFFERS .* event=(\d+)", output)
        self.assertIn("PASS", run(FIXED, "fork", trace, "--at", event, "--seed", "1", "--calm", status=0))

    def check_lost_event(self, trace: Path) -> None:
        self.check(trace, "O5", r"watcher \S+ \(key pods/a\) of \S+ misses the delete of key pods/a at revision 4")
        # A fork from before the loss meets the bug with its own clients. Not every seed has such a watcher.
        fork = SHARED / "metastore-sim", "fork", trace, "--at", "1", "--calm"
        runs = (subprocess.run([*fork, "--seed", str(seed)], capture_output=True, text=True, check=False)
                for seed in range(1, 20))
        self.assertTrue(any(re.search(r"FAIL .* oracle=O5 .*\n.* misses", one.stdout) for one in runs))

    @mock.patch.dict(os.environ, METASTORE_MUTANT=LOST_EVENT)
    def test_the_demo(self) -> None:
        run(ROOT / "dev", "demo", status=0)
        self.assertIn("FAIL O5", (demo.FOLDER / "run.html").read_text())
        self.check_lost_event(demo.FOLDER / "trace")
        # A restart of the checker counts the violation only once, and repeats an interrupted copy.
        kept = demo.FOLDER / "kept-violation"
        kept.rename(kept.with_suffix(".partial-abcdef"))
        with Checker(SHARED / "metastore-sim", "trace", demo.FOLDER) as checker:
            checker.finish()
        self.assertEqual(checker.metric('violations_total{oracle="watch/no-missed-event"'), 1)
        self.assertEqual([kept], list(demo.FOLDER.glob("kept-violation*")))

    @mock.patch.dict(os.environ, METASTORE_MUTANT=LOST_EVENT)
    def test_a_lost_event_with_the_memory_engine(self) -> None:
        with Server(str(SHARED / "metastore"), ENGINES["memory"]) as member:
            demo.lose_an_event(member)
            self.check_lost_event(trace_of(member))

    def test_a_trace_of_random_load_becomes_a_short_test_without_secrets(self) -> None:
        with temporary_directory() as folder:
            shrunk_traces.record(CRASH, Path(folder, "trace"))
            self.assertRegex(shrunk_traces.shrink(CRASH, Path(folder, "trace")), "^ok")

    @mock.patch.dict(os.environ, METASTORE_MUTANT=CRASH)
    def test_a_crash_becomes_a_test(self) -> None:
        with Server(str(SHARED / "metastore"), ENGINES["lmdb"]) as member:
            put = "put", "service", "up", "--lease", ctl(member, "lease", "grant", "600").split()[1]
            ctl(member, *put)
            ctl(member, "del", "service")
            etcdctl(member.endpoint, *put)
            member.process.wait(60)
            trace, refused = Path(member.directory, "trace/kept-assertion"), Path(member.directory, "refused.txt")
            self.assertRegex(shrunk_traces.shrink(CRASH, trace), "^ok.* name=run/no-failed-assertion")
            faulty = SHARED / "metastore-sim"
            self.assertIn("no scenario", run(faulty, "shrink", trace, "-o", refused, "--with", faulty, status=1))
            self.assertFalse(refused.exists())

    @mock.patch.dict(os.environ, METASTORE_MUTANT=EARLY_EXPIRY)
    def test_a_lease_that_ends_early(self) -> None:
        for engine, flags in ENGINES.items():
            with self.subTest(engine), Server(str(SHARED / "metastore"), flags) as member:
                lease = ctl(member, "lease", "grant", "8").split()[1]
                ctl(member, "put", "service", "up", "--lease", lease)
                ctl(member, "lease", "keep-alive", "--once", lease)
                wait_until(lambda: ctl(member, "get", "service") == "")
                self.check(trace_of(member), "O6", rf"lease {lease} of key service ends \S+ before the time")

    @mock.patch.dict(os.environ, METASTORE_MUTANT=STALE_READ)
    def test_a_stale_read(self) -> None:
        for engine, flags in ENGINES.items():
            cluster = Cluster(str(SHARED / "metastore"), arguments=flags)
            with self.subTest(engine), Switchboard(cluster.members) as network, contextlib.ExitStack() as stack:
                for member in cluster.members:
                    stack.push(member)
                    member.start(wait=False)
                for member in cluster.members:
                    # The usual check of health would be the first read that the mutant does not confirm.
                    member.wait_ready("/health?serializable=true")
                follower = next(member for member in cluster.members if member is not cluster.leader())
                others = [member for member in cluster.members if member is not follower]
                ctl(follower, "put", "k", "old")
                network.isolate(follower)
                ctl(cluster.leader(others), "put", "k", "new")
                # A merge allows for clocks that differ by 100 ms.
                time.sleep(0.3)
                self.assertEqual(ctl(follower, "get", "k"), "k\nold\n")
                traces = [trace_of(member) for member in (follower, *others)]
                network.heal()
                self.check(traces[0], "O3", r'"range key=k" of \S+ may be a stale read')
                output = run(SHARED / "metastore-sim", "merge", *traces, "-o", SHARED / "page.html", status=1)
                self.assertRegex(output, r'"range key=k" .* is a stale read: .* "put key=k value=new" .* revision 3')
                self.assertIn("is a stale read", (SHARED / "page.html").read_text())

    @mock.patch.dict(os.environ, METASTORE_MUTANT=LOST_EVENT)
    def test_from_the_complaint_to_the_fix(self) -> None:
        output = run("env", f"PATH={SHARED}:{os.environ['PATH']}", RUN, ROOT / "tests/docs/blocks.py",
                     ROOT, "docs/reference/recorder.md", status=0)
        for words in (r"misses the delete of key services/a at revision 4", r"received signal SIGTRAP",
                      r"#\d+ .*Hub::on_applied", r"(?m)^DIFFERS", r"(?m)^PASS"):
            self.assertRegex(output, words)


if __name__ == "__main__":
    unittest.main()
