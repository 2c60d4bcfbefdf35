"""Hardware and file system failures under a member: full disks, device errors, and files that are missing, damaged or
foreign. Each ends the member with status 1 and one line that names the file and the remedy. No acknowledged write is
lost, and after the repair the member starts again."""

import contextlib
import glob
import json
import os
import shutil
import signal
import subprocess
import unittest

from tests.integration.clients import check_values
from tests.integration.servers import Server, etcdctl, small_disk
from tests.options import GRPC_CLIENT, METASTORE
from tests.waiting import wait_until

FIRST_SEGMENT = "member/wal/0000000000000000-0000000000000000.wal"
ENGINE_FILE = "member/db/data.mdb"
MANY = 1000000
FULL = "make room"
BROKEN = "its disk is full or broken"
SALVAGE = "--salvage"


class Member(Server):
    """A server whose failures are checked. `wrapper` applies to the next start only."""

    def start(self, wait=True, wrapper=()):
        self.wrapper = list(wrapper)
        self.said_before = len(self.log()) if os.path.exists(self.log_path) else 0
        return super().start(wait)

    def path(self, name):
        return os.path.join(self.data_directory, name)

    def puts(self, count=MANY):
        """Returns how many were acknowledged."""
        done = subprocess.run([GRPC_CLIENT, self.endpoint, "puts", str(count)], capture_output=True, text=True,
                              timeout=120, check=False)
        return len(done.stdout.splitlines())

    def said(self):
        return self.log()[self.said_before:].splitlines()


def children(process):
    done = subprocess.run(["ps", "-o", "pid=", "--ppid", str(process)], capture_output=True, text=True, check=False)
    return [int(word) for word in done.stdout.split()]


def files_of(process):
    """The files that a process has open; none once it has ended."""
    with contextlib.suppress(FileNotFoundError):
        links = glob.glob(f"/proc/{process}/fd/*")
        return {os.readlink(link) for link in links}
    return set()


def has_ended(process):
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        with open(f"/proc/{process}/stat", encoding="utf-8") as stat:
            return stat.read().rpartition(")")[2].split()[0] == "Z"
    return True


def end_group(leader):
    with contextlib.suppress(ProcessLookupError):
        os.killpg(leader, signal.SIGKILL)


def fill(disk):
    """Fills the disk with one file, and returns its path."""
    path = os.path.join(disk, "ballast")
    with open(path, "wb", buffering=0) as file, contextlib.suppress(OSError):
        while file.write(bytes(4096)):
            pass
    return path


def change(path, before, after):
    """Replaces every occurrence. Both texts have the same length."""
    with open(path, "r+b") as file:
        content = file.read()
        assert before in content and len(before) == len(after), (path, before)
        file.seek(0)
        file.write(content.replace(before, after))


class BrokenMachine(unittest.TestCase):
    def setUp(self):
        self.member = Member(METASTORE)
        self.addCleanup(self.member.__exit__)

    def ends(self, *words):
        """Checks that the process ended with a failure while it served."""
        self.assertEqual(1, self.member.process.wait(timeout=60), self.member.log()[-2000:])
        errors = [line for line in self.member.said() if json.loads(line)["level"] == "error"]
        # Between the two errors, the flight recorder may warn that the same disk has failed for it.
        self.assertEqual(self.member.said()[-1:], errors[1:])
        self.assertIn("metastore-sim replay", errors[1])
        for word in words:
            self.assertIn(word, json.loads(errors[0])["error"])

    def refuses(self, *words, wrapper=()):
        """Checks that the process fails before it serves."""
        self.member.start(wait=False, wrapper=wrapper)
        self.assertEqual(1, self.member.process.wait(timeout=60), self.member.log()[-2000:])
        said = [line for line in self.member.said() if "loading the store" not in line]
        self.assertEqual(1, len(said), said)
        for word in words:
            self.assertIn(word, said[0])

    def holds(self, count):
        """Checks that the member starts again, with all acknowledged writes."""
        self.member.start()
        check_values(self, GRPC_CLIENT, [self.member], count)

    def written(self, count=100, absent=None):
        """Writes `count` keys, waits until they are in a checkpoint and the file `absent` is removed, then kills."""
        self.member.start()
        self.assertEqual(count, self.member.puts(count))

        def is_in_engine(value):
            with open(self.member.path(ENGINE_FILE), "rb") as file:
                return value in file.read()
        wait_until(lambda: is_in_engine(f"value of k{count - 1}".encode()), 60)
        # The file may contain a value before its transaction is committed. The next transaction begins after the
        # commit.
        self.assertEqual(0, etcdctl(self.member.endpoint, "put", "next", "of the next transaction")[0])
        wait_until(lambda: is_in_engine(b"of the next transaction"), 60)
        wait_until(lambda: absent is None or not os.path.exists(self.member.path(absent)), 60)
        self.member.kill()

    def inject(self, fault, name):
        """Makes one kind of system call on one file fail, from the N-th call on."""
        call = fault.split(":")[0]
        self.trace = os.path.join(self.member.directory, "trace")
        return ["strace", "-f", "-qq", "-o", self.trace, "-P", os.path.realpath(self.member.path(name)),
                "-e", f"trace=fdatasync,{call}", "-e", f"inject={fault}"]


class Disk(BrokenMachine):
    def test_a_full_disk_under_the_log(self):
        with small_disk(self, 1) as disk:
            self.member.data_directory = os.path.join(disk, "data")
            self.member.arguments += ["--limits=wal_segment_bytes=65536", "--max-wals=0"]
            self.member.start()
            count = self.member.puts()
            self.assertGreater(count, 0)
            self.ends(disk, FULL)
            # A start would remove this file and have room again.
            with contextlib.suppress(FileNotFoundError):
                os.unlink(self.member.path("member/wal/next.tmp"))
            fill(disk)
            self.refuses(disk, FULL)
            subprocess.run(["mount", "-o", "remount,size=16m", disk], check=True)
            self.holds(count)
            self.member.kill()

    def test_a_full_disk_under_the_engine(self):
        with small_disk(self, 16) as disk:
            self.member.data_directory = os.path.join(disk, "data")
            self.member.arguments += ["--limits=wal_segment_bytes=16777216"]
            self.member.start()
            # The log has preallocated space; nothing else can grow.
            self.assertEqual(10, self.member.puts(10))
            ballast = fill(disk)
            count = max(10, self.member.puts())
            self.ends(disk, FULL)
            os.unlink(ballast)
            self.holds(count)
            self.member.kill()

    def test_a_read_only_disk(self):
        with small_disk(self, 64) as disk:
            self.member.data_directory = os.path.join(disk, "data")
            self.written()
            subprocess.run(["mount", "-o", "remount,ro", disk], check=True)
            self.refuses(disk, "make it writable")
            subprocess.run(["mount", "-o", "remount,rw", disk], check=True)
            self.holds(100)
            self.member.kill()

    def test_a_file_size_limit(self):
        self.member.arguments = ["--limits=wal_segment_bytes=1000000"]
        self.member.start(wrapper=["prlimit", "--fsize=200000"])
        count = self.member.puts()
        # LMDB, which may reach the limit first, reports a device error.
        self.ends(self.member.data_directory, "start again")
        self.holds(count)

    def test_no_memory(self):
        self.member.start()
        count = self.member.puts(100)
        limit = self.member.resident("VmData") + (20 << 20)
        subprocess.run(["prlimit", f"--pid={self.member.process.pid}", f"--data={limit}"], check=True)
        while etcdctl(self.member.endpoint, "put", "large", stdin="v" * 1_000_000)[0] == 0:
            pass
        self.assertEqual(1, self.member.process.wait(timeout=60), self.member.log()[-2000:])
        self.assertRegex(self.member.said()[-1], "^metastore: out of memory\\. Lower --memory-limit, .*memory$")
        self.holds(count)

    def test_a_device_error_stops_the_member_without_a_retry(self):
        # Small limits, so that a start and background work make few calls, and the puts meet the fault.
        self.member.arguments = ["--limits=wal_segment_bytes=1000000,checkpoint_bytes=1000"]
        for fault, name, remedy in (("fdatasync:error=EIO:when=60", FIRST_SEGMENT, BROKEN),
                                    ("fdatasync:error=EIO:when=60+", FIRST_SEGMENT, BROKEN),
                                    ("pwritev:error=EIO:when=60", FIRST_SEGMENT, BROKEN),
                                    ("pwritev:error=ENOSPC:when=60", FIRST_SEGMENT, FULL),
                                    ("fdatasync:error=EIO:when=15", ENGINE_FILE, BROKEN),
                                    ("writev:error=ENOSPC:when=15", ENGINE_FILE, FULL),
                                    ("pwrite64:error=EIO:when=40", ENGINE_FILE, BROKEN)):
            with self.subTest(fault=fault, name=name):
                self.member.start(wrapper=self.inject(fault, name))
                count = self.member.puts()
                self.assertGreater(count, 0)
                self.ends(name, remedy)
                with open(self.trace, encoding="utf-8") as lines:
                    after = lines.read().partition("(INJECTED)")[2]
                self.assertNotIn("fdatasync(", after)
                self.holds(count)
                self.member.kill()
                shutil.rmtree(self.member.data_directory)

    def test_a_log_that_cannot_be_read(self):
        self.written()
        self.refuses(FIRST_SEGMENT, BROKEN, wrapper=self.inject("pread64:error=EIO:when=1", FIRST_SEGMENT))
        self.holds(100)

    def test_an_engine_that_cannot_be_read(self):
        self.written()
        self.refuses(ENGINE_FILE, BROKEN, wrapper=self.inject("pread64:error=EIO:when=1", ENGINE_FILE))
        self.holds(100)

    def test_a_full_engine(self):
        self.member.arguments = ["--limits=engine_file_bytes_max=200000"]
        self.member.start()
        count = self.member.puts()
        self.ends(ENGINE_FILE, "--limits=engine_file_bytes_max=")
        self.member.arguments = ["--limits=engine_file_bytes_max=100000000"]
        self.holds(count)


class Directory(BrokenMachine):
    def test_a_log_without_identity(self):
        self.written()
        os.rename(self.member.path("member/identity"), self.member.path("kept"))
        self.refuses("member/identity", SALVAGE)
        os.rename(self.member.path("kept"), self.member.path("member/identity"))
        self.holds(100)

    def test_a_newer_format(self):
        self.written()
        for name, kind, version in (("member/identity", b"identity", 2), (ENGINE_FILE, b"engine", 3)):
            ours, newer = (b"metastore-%s %d" % (kind, number) for number in (1, version))
            change(self.member.path(name), ours, newer)
            self.refuses(name, f"format {version}", "start a newer build")
            change(self.member.path(name), newer, ours)
        self.holds(100)

    def test_a_member_killed_while_a_child_checks_its_file_leaves_no_lock(self):
        self.written()
        # The delay makes the child outlive its parent.
        self.member.start(wait=False, wrapper=self.inject("pread64:delay_enter=60000000:when=1", ENGINE_FILE))
        tracer = self.member.process
        self.addCleanup(tracer.wait)
        self.addCleanup(end_group, tracer.pid)
        # strace also has children of its own, which end at once.
        file = os.path.realpath(self.member.path(ENGINE_FILE))
        [parent] = wait_until(lambda: [one for one in children(tracer.pid)
                                       if any(file in files_of(child) for child in children(one))], 60)
        os.kill(parent, signal.SIGKILL)
        # The parent's locks are released after its list of files is gone, and before it becomes a zombie.
        wait_until(lambda: has_ended(parent), 60)
        self.holds(100)

    def test_a_path_that_is_not_a_directory(self):
        with open(self.member.data_directory, "w", encoding="utf-8"):
            pass
        self.refuses(self.member.data_directory, "correct the path")
        os.unlink(self.member.data_directory)
        self.holds(0)


class Damage(BrokenMachine):
    def test_a_flipped_bit(self):
        self.written()
        for name in (FIRST_SEGMENT, ENGINE_FILE):
            change(self.member.path(name), b"value of k50", b"Value of k50")
            self.refuses(name, "damaged", SALVAGE)
            # The refused start changed nothing, so restoring the bit is enough.
            change(self.member.path(name), b"Value of k50", b"value of k50")
        self.holds(100)

    def missing(self, path, *words):
        os.rename(path, self.member.path("kept"))
        self.refuses(*words, SALVAGE)
        os.rename(self.member.path("kept"), path)

    def test_a_segment_that_is_missing(self):
        self.member.arguments = ["--limits=wal_segment_bytes=16384,checkpoint_bytes=1000", "--max-wals=0"]
        self.written(1000)
        segments = sorted(glob.glob(self.member.path("member/wal/*.wal")))
        self.assertGreater(len(segments), 3)
        self.missing(segments[2], "the log has a gap", os.path.basename(segments[1]), os.path.basename(segments[3]))
        # A member that is alone needs its first segment only if the checkpoint lacks those entries.
        os.rename(self.member.path(ENGINE_FILE), self.member.path("checkpoint"))
        self.missing(segments[0], "member/wal/", "its first segments are gone")
        os.rename(self.member.path("checkpoint"), self.member.path(ENGINE_FILE))
        os.remove(segments[0])
        self.holds(1000)

    def test_a_log_that_is_missing(self):
        self.written()
        self.missing(self.member.path(FIRST_SEGMENT), "its log in member/wal is gone")
        self.holds(100)

    def test_a_checkpoint_that_is_missing(self):
        self.member.arguments = ["--max-wals=1", "--limits=wal_segment_bytes=16384,mark_entries=50,log_entries_kept=50"]
        self.written(1000, absent=FIRST_SEGMENT)
        self.missing(self.member.path(ENGINE_FILE), "member/db", "member/wal", "the checkpoint is gone")
        self.holds(1000)
