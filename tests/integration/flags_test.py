"""What flags do to a real process: the configuration file, unix sockets, log files, socket options and discovery."""

import glob
import gzip
import json
import os
import pathlib
import signal
import socket
import subprocess
import unittest
from unittest import mock

from tests.integration.servers import HOST, Cluster, Server, etcdctl, free_ports, ids
from tests.options import METASTORE
from tests.waiting import READY_SECONDS, wait_until


class Members(unittest.TestCase):
    def member(self, *arguments, **options):
        member = Server(METASTORE, arguments, **options)
        self.addCleanup(member.__exit__)
        return member

    def refused(self, member, sentence):
        member.start(wait=False)
        self.assertEqual(1, member.process.wait(timeout=READY_SECONDS))
        self.assertIn(sentence, member.log())


class Files(Members):
    def test_a_configuration_file_replaces_the_flags(self):
        member = self.member(environment={"ETCD_CONFIG_FILE": "etcd.yml"})
        self.refused(member, "cannot read --config-file etcd.yml: No such file")
        pathlib.Path(member.directory, "etcd.yml").write_text(
            f"name: 'filed'\nwal-dir:\ndata-dir: filed\nlisten-client-urls: http://{member.endpoint}\n"
            f"listen-peer-urls: {member.peer_url}\ndiscovery-fallback: 'proxy'\nlog-outputs: [stderr]\n",
            encoding="utf-16", newline="\r\n")
        self.assertEqual(["filed"], list(ids(member.start())))
        self.assertIn("--name is ignored beside --config-file", member.log())

    def test_a_dropped_data_directory_refuses_the_start_and_preflight_and_moves_nothing(self):
        member = self.member().start()
        etcdctl(member.endpoint, "put", "k", "v")
        member.terminate()
        os.rename(member.data_directory, f"{member.directory}/m1.metastore")
        command = [word for word in member.command() if not word.startswith("--data-dir")]
        member.environment = {"METASTORE_DATA_DIR": "other"}
        with mock.patch.object(member, "command", lambda: command):
            self.assertRaisesRegex(AssertionError, "exited with 1", member.start)
        preflight = subprocess.run([METASTORE, "preflight", *command[1:]], env=member.environment, text=True,
                                   cwd=member.directory, capture_output=True, timeout=READY_SECONDS, check=False)
        for output in member.log(), preflight.stderr:
            self.assertRegex(output, "METASTORE_DATA_DIR is unknown.* move .* from m1.metastore.* ETCD_DATA_DIR")
        os.rename(f"{member.directory}/m1.metastore", member.data_directory)
        self.assertEqual("k\nv\n", etcdctl(member.start().endpoint, "get", "k")[1])

    def test_a_dropped_name_does_not_pass_over_its_directory(self):
        member = self.member().start()
        member.terminate()
        os.rename(member.data_directory, f"{member.directory}/m1.metastore")
        done = subprocess.run([METASTORE, "preflight"], env={"METASTORE_NAME": "m1"}, cwd=member.directory, text=True,
                              capture_output=True, timeout=READY_SECONDS, check=False)
        self.assertIn("METASTORE_NAME is unknown, so the member would pass over its data in m1.metastore", done.stderr)

    def test_the_memory_engine_does_not_hide_the_data_of_a_member(self):
        member = self.member().start()
        member.terminate()
        member.arguments.append("--engine=memory")
        self.assertRaisesRegex(AssertionError, "exited with 1", member.start)
        self.assertIn(f"{member.data_directory} holds a member; remove --engine", member.log())
        member.arguments.append("--data-dir=other")
        member.start()

    def test_each_output_gets_every_line(self):
        member = self.member("--log-outputs=stdout,own.log", "--log-format=console").start()
        member.terminate()
        self.assertRegex(member.log(), r"Z\tinfo\t\S+\tready to serve client requests\n")
        self.assertEqual(member.log(), pathlib.Path(member.directory, "own.log").read_text())
        self.refused(self.member("--log-outputs=missing/own.log"), "cannot open the log file missing/own.log")

    def test_a_full_log_is_compressed_and_only_surplus_backups_are_removed(self):
        for limit in "maxbackups", "maxage":
            member = self.member("--log-outputs=a.log", "--enable-log-rotation",
                                 "--log-rotation-config-json=" + json.dumps({"maxsize": 1, limit: 1, "compress": True}))
            folder = pathlib.Path(member.directory)
            full = b"x" * (1 << 20)
            for name in "a.log", "a-2001-01-01T00-00-00.000.log", "a-2002-01-01T00-00-00.000.log.gz", "a-notes.log":
                (folder / name).write_bytes(full)
            member.start()
            backups = f"{folder}/a-2*"
            wait_until(lambda backups=backups: [name[-3:] for name in glob.glob(backups)] == [".gz"])
            self.assertEqual(full, gzip.decompress(pathlib.Path(*glob.glob(backups)).read_bytes()))
            member.await_log()
            self.assertIn("ready to serve client requests", (folder / "a.log").read_text())
            self.assertTrue((folder / "a-notes.log").exists())


class Sockets(Members):
    def test_members_and_clients_talk_through_unix_sockets_also_after_a_kill(self):
        cluster = Cluster(METASTORE, 2, ["--peer-auto-tls"])
        first, second = cluster.members
        urls = [f"unix://{first.directory}/peer", f"unixs://{second.directory}/peer"]
        for member, url in zip(cluster.members, urls, strict=True):
            member.initial_cluster = f"m1={urls[0]},m2={urls[1]}"
            member.arguments += [f"--listen-peer-urls={url}", f"--initial-advertise-peer-urls={url}",
                                 f"--listen-client-urls=http://{member.endpoint},unix://localhost:1"]
        with cluster:
            second.kill()
            second.start()
            path = f"{second.directory}/localhost:1"
            self.assertEqual((0, "OK\n", ""), etcdctl(f"unix://{path}", "--command-timeout=15s", "put", "k", "v"))
            self.assertEqual("k\nv\n", etcdctl(first.endpoint, "get", "k")[1])
            # Neither a socket in use nor another file is replaced.
            for taken in path, second.log_path:
                self.refused(self.member(f"--listen-client-urls=unix://{taken}"), f"cannot listen on {taken}")
            self.assertIn(b"etcdserver", subprocess.check_output(
                ["curl", "-sS", "--noproxy", "*", "--unix-socket", path, "http://localhost/version"]))
            self.assertEqual(0, second.terminate())
            self.assertFalse(os.path.exists(path))

    def test_a_port_is_shared_only_with_the_flag(self):
        member = self.member()
        with socket.create_server((HOST, member.peer_port), reuse_port=True):
            self.refused(member, "Address already in use")
            member.arguments.append("--socket-reuse-port")
            member.start()


class Machine(Members):
    def test_memory_is_locked_or_the_log_says_why_not(self):
        member = self.member("--memory-mlock").start()
        self.assertNotEqual(member.resident("VmLck") > 0, "ulimit -l unlimited" in member.log())

    def test_without_syncs_data_still_survives_a_kill(self):
        for flags in [], ["--unsafe-no-fsync"]:
            member = self.member(*flags, wrapper=["strace", "-fy", "-o", "calls", "-e", "trace=fsync,fdatasync"])
            etcdctl(member.start().endpoint, "put", "k", "v")
            with open(f"/proc/{member.process.pid}/task/{member.process.pid}/children", encoding="ascii") as child:
                os.kill(int(child.read()), signal.SIGKILL)
            member.process.wait()
            calls = pathlib.Path(member.directory, "calls").read_text()
            self.assertEqual([not flags] * 2, ["/member/wal" in calls, "/member/db" in calls], calls)
            self.assertEqual("k\nv\n", etcdctl(member.start().endpoint, "get", "k")[1])

    def test_the_start_defragments_only_if_that_frees_enough(self):
        member = self.member("--bootstrap-defrag-threshold-megabytes=2").start()
        file = pathlib.Path(member.data_directory, "member/db/data.mdb")
        for _ in range(4):
            etcdctl(member.endpoint, "put", "k", stdin="v" * 1_000_000)
        wait_until(lambda: file.stat().st_size > 4_000_000)
        member.terminate()
        self.assertEqual(2, member.start().log().count("Skipping defragmentation"))
        etcdctl(member.endpoint, "compact", "--physical", "5")

        def shrinks():
            """Only a checkpoint after the compaction frees space in the file."""
            etcdctl(member.endpoint, "put", "other", "v")
            member.terminate()
            member.arguments.append("--backend-batch-limit=1")
            member.start()
            return file.stat().st_size < 2_000_000
        wait_until(shrinks)
        self.assertEqual(1_000_003, len(etcdctl(member.endpoint, "get", "k")[1]))

    def test_status_shows_after_a_restart_what_defragment_gives_back_and_the_quota_ignores_it(self):
        member = self.member().start()
        file = pathlib.Path(member.data_directory, "member/db/data.mdb")

        def unused():
            status = json.loads(etcdctl(member.endpoint, "endpoint", "status", "-w", "json")[1])[0]["Status"]
            return status["dbSize"] - status["dbSizeInUse"]
        for _ in range(5):
            etcdctl(member.endpoint, "put", "k", stdin="v" * 1_000_000)
        wait_until(lambda: file.stat().st_size > 5_000_000)
        etcdctl(member.endpoint, "compact", "--physical", "6")
        # A snapshot begins with a checkpoint.
        etcdctl(member.endpoint, "snapshot", "save", f"{member.directory}/db")
        member.terminate()
        member.arguments.append("--quota-backend-bytes=2000000")
        self.assertEqual(0, etcdctl(member.start().endpoint, "put", "other", "v")[0])
        promised, before = unused(), file.stat().st_size
        etcdctl(member.endpoint, "defrag")
        self.assertGreater(promised, 3_500_000)
        self.assertAlmostEqual(before - file.stat().st_size, promised, delta=400_000)
        self.assertEqual(0, unused())


class CorruptionChecks(Members):
    def test_members_compare_their_states_at_the_start_and_after_a_compaction(self):
        gates = ["--feature-gates=InitialCorruptCheck=true,CompactHashCheck=true", "--compact-hash-check-time=1ms"]
        with Cluster(METASTORE, arguments=gates) as cluster:
            first = cluster.members[0]
            etcdctl(first.endpoint, "put", "k", "v")
            etcdctl(first.endpoint, "compact", "2")
            wait_until(lambda: any("finished compaction hash check" in member.log() for member in cluster.members))
            first.kill()
            self.assertEqual(2, first.start().log().count("initial corruption checking passed"))


class Discovery(Members):
    SIZE = "/_etcd/registry/t/_config/size"

    def seeker(self, name, endpoints, *arguments):
        return self.member("--initial-cluster=", "--discovery-token=t", f"--discovery-endpoints={endpoints}",
                           *arguments, name=name)

    def test_members_find_each_other_by_a_token(self):
        registry = self.member("--auto-tls")
        registry.arguments.append(f"--listen-client-urls=http://{registry.endpoint},https://{registry.endpoint}")
        registry.start()
        self.refused(self.seeker("a", registry.endpoint), "size key not found")
        etcdctl(registry.endpoint, "put", self.SIZE, "two")
        self.refused(self.seeker("a", registry.endpoint), "size key is bad")
        etcdctl(registry.endpoint, "put", self.SIZE, "2")
        first = self.seeker("a", f"unix://missing,http://{registry.endpoint}", "--discovery-keepalive-time=0")
        first.start(wait=False)
        wait_until(lambda: "waiting for peers" in first.log())
        registry.kill()
        registry.start()
        suspicious = self.seeker("b", registry.endpoint, "--discovery-insecure-transport=false").start(wait=False)
        wait_until(lambda: "x509: " in suspicious.log())
        self.assertEqual(0, suspicious.terminate())
        second = self.seeker("b", registry.endpoint, "--discovery-insecure-skip-tls-verify").start()
        self.assertEqual({"a", "b"}, set(ids(second)))
        self.assertIn(f"/members/{ids(second)['a']}\na={first.peer_url}\n",
                      etcdctl(registry.endpoint, "get", "--prefix", "/")[1])
        self.refused(self.seeker("c", registry.endpoint), "cluster is full")
        registry.kill()
        second.kill()
        self.assertIn("skipped discovery", second.start().log())

    def test_a_registry_with_users_needs_the_password(self):
        registry = self.member("--bcrypt-cost=4").start()
        for command in f"put {self.SIZE} 1", "user add root:secret", "auth enable":
            etcdctl(registry.endpoint, *command.split())
        self.refused(self.seeker("a", registry.endpoint, "--discovery-user=root:wrong"), "authentication failed")
        self.seeker("a", registry.endpoint, "--discovery-user=root", "--discovery-password=secret").start()

    def test_a_silent_endpoint_is_given_up_for_the_next(self):
        registry = self.member().start()
        etcdctl(registry.endpoint, "put", self.SIZE, "1")
        port, = free_ports(1)
        with socket.create_server((HOST, port)):
            member = self.seeker("a", f"{HOST}:{port},{registry.endpoint}", "--discovery-request-timeout=3s")
            self.assertIn("no answer in time", member.start().log())
