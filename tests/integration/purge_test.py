"""A delete, a compaction and a Defragment call take a value off the disk, as with etcd."""

import json
import signal
import subprocess
import unittest
from pathlib import Path

from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import Cluster, Server
from tests.options import METASTORE, SIMULATOR
from tests.waiting import wait_until

SECRET = "hunter2 " * 8
SHORT_LOG = ["--snapshot-count=20", "--snapshot-catchup-entries=5", "--max-wals=1", "--limits=wal_segment_bytes=131072"]


def holders(member):
    """The files of a member that have the secret. None if the member has removed a file during the search."""
    try:
        return sorted(str(path.relative_to(member.data_directory)) for path in Path(member.data_directory).rglob("*")
                      if path.is_file() and SECRET.encode() in path.read_bytes())
    except FileNotFoundError:
        return None


def files(member, pattern):
    return sorted(path.name for path in Path(member.data_directory, "member").glob(pattern))


class Purge(unittest.TestCase):
    def start(self, *flags):
        self.member = self.enterContext(Server(METASTORE, flags))
        self.http = HttpClient(self, self.member.endpoint)

    def restart(self):
        self.member.terminate()
        self.member.start()

    def compact(self):
        self.http.call("kv/compaction", revision=self.http.put_all(["last"]), physical=True)

    def defragment(self):
        self.http.call("maintenance/defragment")

    def compare_and_delete_secret(self):
        self.http.call("kv/txn", compare=[{"key": b64("password"), "target": "VALUE", "value": b64(SECRET + "?")}])
        self.http.call("kv/deleterange", key=b64("password"))

    def replace_the_log(self, member):
        segments = set(files(member, "wal/*.wal"))
        wait_until(lambda: self.http.put_all(["later"], "v" * 20_000) and not segments & {*files(member, "wal/*.wal")})

    def await_purge(self, member):
        wait_until(lambda: self.http.put_all(["later"]) and holders(member) == [])

    def replay(self, path, *options):
        done = subprocess.run([SIMULATOR, "replay", path, *options], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def check_replay(self, member):
        self.http.put_all(["after"])
        member.terminate()
        self.assertIn("after", [one["key"] for one in json.loads(self.replay(member.data_directory, "--dump"))["keys"]])

    def test_files_bases_and_linked_segments_leave(self):
        self.start(*SHORT_LOG)
        self.http.put_all(["password"], SECRET)
        # Its checkpoint puts the secret into the next anchor's store.
        self.defragment()
        self.restart()
        self.compare_and_delete_secret()
        self.replace_the_log(self.member)
        wait_until(lambda: self.compact() or files(self.member, "trace/*.base"))
        self.restart()
        wait_until(lambda: {".base", ".trace"} <= {Path(name).suffix for name in holders(self.member) or ()})
        self.defragment()
        wait_until(lambda: holders(self.member) == [])
        self.check_replay(self.member)

    def test_a_segment_that_the_log_still_has_leaves_with_it_also_after_a_restart(self):
        for restarts in False, True:
            self.start(*SHORT_LOG)
            self.http.put_all(["password"], SECRET)
            self.compare_and_delete_secret()
            self.compact()
            self.defragment()
            if restarts:
                self.restart()
            self.replace_the_log(self.member)
            self.await_purge(self.member)
            self.check_replay(self.member)

    def test_an_engine_file_that_a_snapshot_has_replaced_leaves(self):
        cluster = self.enterContext(Cluster(METASTORE, arguments=SHORT_LOG))
        member, other, _ = cluster.members
        self.http = HttpClient(self, member.endpoint)
        self.http.put_all(["password"], SECRET)
        self.defragment()
        self.compare_and_delete_secret()
        self.compact()
        member.terminate()
        self.http = HttpClient(self, other.endpoint)
        for _ in range(2):
            self.replace_the_log(cluster.leader(cluster.members[1:]))
        self.http = HttpClient(self, member.start().endpoint)
        self.http.put_all(["back"])
        self.assertTrue(files(member, "db/*.mdb.trace"))
        self.defragment()
        wait_until(lambda: not files(member, "db/*.mdb.trace"))
        self.replace_the_log(member)
        self.await_purge(member)

    def test_files_stay_unless_a_compaction_has_followed_their_start(self):
        self.start()
        self.http.put_all(["k"])
        for compacts, numbers in (False, [1, 2]), (True, [3]), (False, [3, 4]):
            if compacts:
                self.compact()
            self.defragment()
            expected = [f"{number:016x}.trace" for number in numbers]
            wait_until(lambda expected=expected: files(self.member, "trace/*.trace") == expected)
        self.check_replay(self.member)

    def test_a_kept_trace_and_the_archive_stay(self):
        self.start("--archive-dir=archive")
        wait_until(lambda: "archived a base" in self.member.log())
        self.http.put_all(["password"], SECRET)
        self.member.signal(signal.SIGUSR1)
        wait_until(lambda: "kept the trace" in self.member.log())
        self.compare_and_delete_secret()
        self.compact()
        self.defragment()
        self.member.terminate()
        self.assertIn(SECRET, self.replay(self.member.data_directory + "/member/trace/kept-signal", "--dump"))
        subprocess.run([METASTORE, "archive", "export", "archive", "--to=2", "point.db"], cwd=self.member.directory,
                       check=True, capture_output=True)
        self.assertIn(SECRET.encode(), Path(self.member.directory, "point.db").read_bytes())

    def test_the_trace_of_the_memory_engine_leaves(self):
        self.start("--engine=memory", "--trace-dir=data")
        self.http.put_all(["password"], SECRET)
        self.defragment()
        wait_until(lambda: holders(self.member))
        self.compare_and_delete_secret()
        self.compact()
        self.defragment()
        wait_until(lambda: holders(self.member) == [])
        self.assertIn("the flight recorder stops", self.member.log())
