"""A member keeps the disk space, file descriptors and memory that it needs, whatever optional work and callers do."""

import concurrent.futures
import contextlib
import os
import re
import shutil
import socket
import ssl
import unittest
from pathlib import Path

from tests.integration.authority import Authority
from tests.integration.http_client import HttpClient
from tests.integration.servers import HOST, Cluster, Server, etcdctl, free_ports, small_disk
from tests.options import METASTORE
from tests.waiting import wait_until

MIB = 1 << 20


class Defragment(unittest.TestCase):
    def start(self, *flags, disk_mebibytes=None):
        self.member = Server(METASTORE, flags)
        if disk_mebibytes:
            self.disk = Path(self.enterContext(small_disk(self, disk_mebibytes)))
            self.member.data_directory = str(self.disk / "data")
        self.http = HttpClient(self, self.enterContext(self.member).endpoint)
        self.file = Path(self.member.data_directory, "member/db/data.mdb")
        self.copy = self.file.with_name("next.tmp")

    def write(self, keys):
        """Writes 1 MiB to each key, and compacts once the file has all values."""
        for key in keys:
            revision = self.http.put_all([str(key)], "v" * MIB)
        wait_until(lambda: self.file.stat().st_size > len(keys) * MIB)
        self.http.call("kv/compaction", revision=revision, physical=True)

    def leave_free(self, mebibytes):
        with open(self.disk / "ballast", "wb") as ballast:
            os.posix_fallocate(ballast.fileno(), 0, shutil.disk_usage(self.disk).free - mebibytes * MIB)

    def is_copied(self):
        before = self.file.stat().st_ino
        self.http.call("maintenance/defragment")
        return self.file.stat().st_ino != before

    def test_without_room_it_fails_and_the_room_that_it_names_is_enough(self):
        self.start(disk_mebibytes=100)
        self.write(range(16))
        self.leave_free(12)
        changed = self.file.parent.stat().st_mtime_ns
        self.assertIn("MiB of free disk space", etcdctl(self.member.endpoint, "--command-timeout=15s", "defrag")[2])
        needed, = re.findall(r"needs (\d+) MiB", self.http.attempt("maintenance/defragment", {})[1]["message"])
        self.assertEqual(changed, self.file.parent.stat().st_mtime_ns, "a copy was begun")
        self.leave_free(int(needed))
        self.assertTrue(self.is_copied())

    def test_a_failure_does_not_ask_for_a_restart(self):
        self.start()
        self.copy.mkdir()
        message = self.http.attempt("maintenance/defragment", {})[1]["message"]
        self.assertRegex(message, "next.tmp: Is a directory; fix that and defragment again$")
        self.copy.rmdir()
        self.assertTrue(self.is_copied())

    def test_a_small_store_in_a_large_file_needs_little_room(self):
        self.start(disk_mebibytes=100)
        self.write(["k"] * 16)
        self.leave_free(5)
        self.assertTrue(self.is_copied())
        self.assertLess(self.file.stat().st_size, 2 * MIB)

    def test_the_copy_gives_way_to_writes(self):
        # While checkpoints are written, the copy does not advance.
        self.start("--limits=upkeep_rest_us=600000000", disk_mebibytes=100)
        self.write(range(16))
        self.leave_free(30)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            call = pool.submit(self.http.attempt, "maintenance/defragment", {})
            wait_until(self.copy.exists)
            for _ in range(12):
                self.http.put_all(["more"], "v" * MIB)
            self.assertIn("MiB of free disk space", call.result()[1]["message"])
        self.assertFalse(self.copy.exists())
        self.http.put_all(["after"])

    def test_it_leaves_no_history_of_the_recorder_in_the_file(self):
        self.start()
        self.write(["k"] * 8)
        self.member.terminate()
        self.member.start()
        self.write(["k"])
        self.assertTrue(self.is_copied())
        self.assertLess(self.file.stat().st_size, 2 * MIB)


class Log(unittest.TestCase):
    def test_a_member_starts_and_restarts_without_room_to_preallocate(self):
        for flags in [], ["--limits=wal_zeroed_entries_min=0"]:
            member = Server(METASTORE, flags)
            member.data_directory = self.enterContext(small_disk(self, 3))
            http = HttpClient(self, self.enterContext(member).endpoint)
            # Batches and preallocation take turns.
            revisions = [http.put_all(["k"]) for _ in range(10)]
            member.kill()
            self.assertGreater(int(HttpClient(self, member.start().endpoint).put_all(["k"])), int(revisions[-1]))
            self.assertEqual(0, member.terminate(), member.log())


def client_hello():
    sent = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).wrap_bio(ssl.MemoryBIO(), sent, server_hostname=HOST).do_handshake()
    return sent.read()


class Descriptors(unittest.TestCase):
    def test_a_member_starts_only_with_enough_for_a_defragmentation(self):
        member = Server(METASTORE, wrapper=["prlimit", "--nofile=48"])
        self.addCleanup(member.kill)
        self.assertRaisesRegex(AssertionError, "(?s)exited with 1.*raise ulimit -n", member.start)
        # That leaves room for a second client while the first one closes.
        member.wrapper = ["prlimit", "--nofile=64"]
        with member:
            for command in ["put", "k", "v"], ["defrag"]:
                self.assertEqual(0, etcdctl(member.endpoint, *command)[0], member.log())

    def test_unfinished_handshakes_leave_room_for_files_peers_and_clients(self):
        cluster = Cluster(METASTORE, 2, ["--peer-auto-tls"], peer_scheme="https")
        member, peer = cluster.members
        ca = Authority(member.directory)
        ca.issue("server")
        port = min(set(free_ports(5)) - {port for one in cluster.members for port in (one.client_port, one.peer_port)})
        member.arguments += [f"--listen-client-urls=http://{member.endpoint},https://{HOST}:{port}",
                             *ca.flags("server")]
        member.wrapper = ["prlimit", "--nofile=200"]
        self.enterContext(cluster)
        for target, first_bytes in (port, b""), (member.peer_port, b""), (port, client_hello()):
            for _ in range(200):
                self.enterContext(socket.create_connection((HOST, target))).sendall(first_bytes)
            # A defragmentation opens the most files.
            for command in ["put", "k", "v"], ["defrag"]:
                code, _, err = etcdctl(f"https://{HOST}:{port}", *ca.client_flags(), "--dial-timeout=8s", *command)
                self.assertEqual(0, code, err + member.log()[-1000:])
        self.assertIn("lowers connections_max; raise ulimit -n", member.log())
        wait_until(lambda: member.log().count("ulimit -n") > 1)
        peer.kill()
        for _ in range(200):
            self.enterContext(socket.create_connection((HOST, member.client_port)))
        HttpClient(self, peer.start().endpoint).put_all(["with a quorum"])


class HugePages(unittest.TestCase):
    def test_only_a_large_member_gets_huge_pages(self):
        if "THP_enabled:\t1" not in Path("/proc/self/status").read_text():
            self.skipTest("this process has no transparent huge pages")
        for limit, is_enabled in ("512MiB", 0), ("1GiB", 1):
            with Server(METASTORE, [f"--memory-limit={limit}"]) as member:
                self.assertIn(f"THP_enabled:\t{is_enabled}", Path(f"/proc/{member.process.pid}/status").read_text())
