"""Data directories that went back in time, were copied, or are damaged (docs/reference/recovery.md)."""

import os
import shutil
import signal
import subprocess
import unittest
from pathlib import Path

from tests.integration.servers import Cluster, Server, etcdctl, roll_back
from tests.options import METASTORE
from tests.waiting import READY_SECONDS, wait_until

OUTDATED = "has lost entries that it acknowledged"
# Only the leader that got an acknowledgement can prove its loss, so a busy machine must not cause an election.
STEADY = ["--election-timeout=5000"]


def offline(member, *words):
    return subprocess.run([METASTORE, *words, f"--data-dir={member.data_directory}"], capture_output=True, text=True,
                          cwd=member.directory)


def keys(member):
    return etcdctl(member.endpoint, "get", "", "--prefix", "--keys-only")[1].split()


class Copies(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(METASTORE, arguments=STEADY))
        self.leader = self.cluster.leader()
        self.member, self.other = (one for one in self.cluster.members if one is not self.leader)
        self.assertEqual(0, etcdctl(self.member.endpoint, "put", "kept", "v")[0])
        for member in self.cluster.members:
            self.assertEqual(["kept"], keys(member))

    def test_a_member_on_an_older_copy_stops_for_good_and_its_data_can_be_taken(self):
        member = self.member
        roll_back(member)
        self.assertEqual(1, member.start(wait=False).process.wait(READY_SECONDS))
        self.assertEqual(0, etcdctl(self.other.endpoint, "put", "later", "v")[0])
        self.leader.kill()
        self.other.kill()
        self.assertEqual(1, member.start(wait=False).process.wait(READY_SECONDS))
        self.assertEqual(2, member.log().count(OUTDATED))
        self.assertIn(OUTDATED, offline(member, "revert", "--etcd-version=3.6").stderr)
        self.assertEqual(0, offline(member, "snapshot", "save", "saved.db").returncode)
        for member.arguments in (["--force-new-cluster"], []):
            self.assertEqual(["kept"], keys(member.start()))
            member.terminate()

    def test_all_members_can_go_back_to_one_moment(self):
        roll_back(*self.cluster.members)
        with self.cluster:
            for member in self.cluster.members:
                self.assertEqual(0, etcdctl(member.endpoint, "put", "new", "v")[0])
                self.assertEqual(["kept", "new"], keys(member))

    def test_a_second_process_with_the_same_or_a_later_incarnation_is_refused(self):
        copy = Server(METASTORE)
        self.addCleanup(copy.__exit__)
        self.other.kill()
        self.member.kill()
        shutil.copytree(self.member.data_directory, copy.data_directory)
        self.member.start()
        for starts in (1, 2):
            copy.start(wait=False)
            wait_until(lambda starts=starts: copy.log().count("runs on a copy of its data directory") == starts)
            self.assertEqual(0, etcdctl(self.member.endpoint, "put", "beside", "v")[0])
            copy.kill()
        self.member.kill()
        self.assertEqual(["beside", "kept"], keys(self.member.start()))


class LastCopy(unittest.TestCase):
    def test_writes_that_only_one_member_has_outlast_its_restarts_and_the_leaders_snapshot(self):
        flags = ["--snapshot-catchup-entries=15", "--limits=checkpoint_bytes=1"]
        cluster = self.enterContext(Cluster(METASTORE, arguments=flags))
        last, *others = cluster.members
        for member in others:
            member.kill()
            shutil.copytree(member.data_directory, member.data_directory + ".copy")
        for member in others:
            member.start()
        written = [f"precious/{number}" for number in range(8)]
        for key in written:
            self.assertEqual(0, etcdctl(last.endpoint, "put", key, "v")[0])
        term = cluster.status(last)["raftTerm"]
        for member in cluster.members:
            member.kill()
        for member in others:
            shutil.rmtree(member.data_directory)
            os.rename(member.data_directory + ".copy", member.data_directory)
            member.start(wait=False)
        # Only a later term reveals the conflict.
        while cluster.status(leader := cluster.leader(others))["raftTerm"] <= term:
            leader.kill()
            leader.start()

        for _ in range(3):
            self.assertEqual(1, last.start(wait=False).process.wait(READY_SECONDS))
        for _ in range(40):
            self.assertEqual(0, etcdctl(leader.endpoint, "put", "other", "v")[0])
        self.assertEqual(["other"], keys(last.start()))
        copy, = Path(last.data_directory).glob("member/db.diverged-*")
        saved = Path(last.directory) / "saved.db"
        subprocess.run([METASTORE, "snapshot", "save", saved, f"--data-dir={copy}"], check=True, capture_output=True)
        self.assertEqual(written, [key for key in written if key.encode() in saved.read_bytes()])


class Salvage(unittest.TestCase):
    """The checkpoint has the keys a0 to a4, and only the log has b0 to b4."""

    def setUp(self):
        self.member = self.enterContext(Server(METASTORE))
        self.data = Path(self.member.data_directory)
        self.engine = self.data / "member/db/data.mdb"
        self.keys = [f"{letter}{number}" for letter in "ab" for number in range(5)]
        for key in self.keys:
            if key == "b0":
                # A backup begins with a checkpoint.
                etcdctl(self.member.endpoint, "snapshot", "save", f"{self.member.directory}/backup.db")
                self.member.terminate()
                checkpoint = self.engine.read_bytes()
                self.member.start()
            self.assertEqual(0, etcdctl(self.member.endpoint, "put", key, key * 1000)[0])
        self.assertIn("another process", offline(self.member, "snapshot", "save", "saved.db", "--salvage").stderr)
        self.member.kill()
        self.engine.write_bytes(checkpoint)
        self.log, = self.data.glob("member/wal/*.wal")

    def damage(self, path, key):
        path.write_bytes(path.read_bytes().replace(key.encode() * 256, b"7" * 512))

    def salvage(self, count):
        def files():
            return {path: path.stat().st_mtime_ns for path in [self.data, *self.data.rglob("*")]}

        before = files()
        done = offline(self.member, "snapshot", "save", "saved.db", "--salvage")
        self.assertEqual((0, before), (done.returncode, files()), done.stderr)
        self.assertIn(f"Revision {count + 1}.", done.stdout)
        self.member.data_directory += ".restored"
        self.assertEqual(0, offline(self.member, "snapshot", "restore", "saved.db").returncode)
        found = etcdctl(self.member.start().endpoint, "get", "", "--prefix")[1].split()
        self.assertEqual([word for key in self.keys[:count] for word in (key, key * 1000)], found)
        return done.stdout

    def test_damage_before_the_checkpoint_loses_nothing(self):
        self.damage(self.log, "a1")
        self.assertRaisesRegex(AssertionError, "--salvage", self.member.start)
        self.assertIn("The log is damaged", self.salvage(10))

    def test_the_state_ends_before_a_hole(self):
        self.damage(self.log, "b2")
        self.assertIn("are lost", self.salvage(7))

    def test_the_checkpoint_alone_is_enough(self):
        shutil.rmtree(self.log.parent)
        (self.data / "member/identity").unlink()
        self.assertIn("There is no log", self.salvage(5))

    def test_the_log_replaces_a_damaged_value(self):
        self.damage(self.engine, "a3")
        self.assertIn("is damaged", self.salvage(10))

    def test_nothing_is_written_without_a_consistent_state(self):
        self.engine.write_bytes(b"")
        self.log.write_bytes(b"7" * 512 + self.log.read_bytes()[512:])
        done = offline(self.member, "snapshot", "save", "saved.db", "--salvage")
        self.assertEqual((1, []), (done.returncode, list(self.data.parent.glob("saved.db*"))))
        self.assertIn("No consistent state", done.stderr)


class KilledCheck(unittest.TestCase):
    def test_a_signal_from_outside_is_no_damage(self):
        with Server(METASTORE) as member:
            member.terminate()
            # The child waits for ever to open a pipe.
            engine = Path(member.data_directory, "member/db/data.mdb")
            engine.unlink()
            os.mkfifo(engine)
            for number in (signal.SIGKILL, signal.SIGTERM, signal.SIGSEGV):
                command = ["pgrep", "-P", str(member.start(wait=False).process.pid)]
                child = wait_until(lambda command=command: subprocess.run(command, capture_output=True).stdout)
                os.kill(int(child), number)
                self.assertEqual(1, member.process.wait(READY_SECONDS))
            self.assertEqual(3, member.log().count("That says nothing about the file"), member.log())
