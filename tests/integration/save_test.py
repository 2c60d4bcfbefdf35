"""`metastore snapshot save --endpoints`, which the chart's scheduled backups run."""

import fcntl
import json
import signal
import subprocess
import unittest
from pathlib import Path

from tests.integration.http_client import HttpClient
from tests.integration.servers import HOST, Cluster, Server, etcd_programs
from tests.integration.switchboard import Switchboard
from tests.leftovers import temporary_directory
from tests.options import ETCD, METASTORE
from tests.waiting import wait_until


class Save(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(temporary_directory()))

    def snapshot(self, *words, status=0, **variables):
        done = subprocess.run([METASTORE, "snapshot", *words, "-wjson"], cwd=self.folder, env=variables, text=True,
                              capture_output=True, check=False)
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stderr if status else json.loads(done.stdout)

    def save(self, member, *words, after=(), **more):
        return self.snapshot("save", "b.db", "--command-timeout=60s", "--dial-timeout=60s",
                             f"--endpoints={','.join(one.endpoint for one in (*after, member))}", *words, **more)

    def names(self):
        return {path.name for path in self.folder.iterdir()}

    def test_root_saves_from_either_product(self):
        for program in METASTORE, etcd_programs(ETCD)[0]:
            with self.subTest(program), Server(program, ["--bcrypt-cost=4"]) as member:
                http = HttpClient(self, member.endpoint)
                for key in "abcdefgh":
                    http.put_all([key], "v" * 1_000_000)
                http.enable_auth("a/")
                self.save(member, ETCDCTL_USER="root:pass:word")
                self.save(member, ETCDCTL_USER="root", ETCDCTL_PASSWORD="\ufeffpass:word\r\n")
                (secret := Path(member.directory, "secret")).write_text("pass:word\r\n", "utf-16")
                self.save(member, "--user=root", f"--password-file={secret}")
                self.assertIn("permission denied", self.save(member, "--user=ann:pass:word", status=1))
                self.assertEqual(self.names(), {"b.db"})
                self.assertEqual(self.snapshot("status", "b.db")["revision"], 9)

    def test_a_series_loses_only_its_oldest_files_and_none_to_an_empty_cluster(self):
        others = {"b.db", "b-x-20200101T000000Z-r1.db", "b-20200101T000000Z-r1.db.gz", "b-20200101T000000Z-r1-own.db"}
        for name in *others, "b.db.unfinished-1.part", "b-29990101T000000Z-r1.db":
            (self.folder / name).touch()
        with Server(METASTORE) as member:
            http = HttpClient(self, member.endpoint)
            saved = [http.put_all(["k"]) and self.save(member, "--keep=2")["file"] for _ in range(3)]
        with Server(METASTORE) as empty:
            self.assertIn("has fallen to 1", self.save(empty, "--keep=1", status=1))
            protected = {saved[2], saved[2] + ".keep"}
            self.assertEqual(self.names(), others | protected | {saved[1]})
            for _ in range(5):
                HttpClient(self, empty.endpoint).put_all(["k"])
            newest = self.save(empty, "--keep=1")["file"]
            self.assertEqual(self.names(), others | protected | {newest})
            with open(self.folder / "lock", "wb") as lock:
                fcntl.flock(lock, fcntl.LOCK_EX)
                self.assertIn("another process", self.save(empty, "--keep=1", status=1))

    def test_a_member_without_a_quorum_is_passed_over(self):
        with Cluster(METASTORE, 2) as cluster, Server(METASTORE) as serving:
            stale, lost = cluster.members
            lost.kill()
            wait_until(lambda: HttpClient(self, stale.endpoint).request("GET", "/health")[0] != 200)
            revision = HttpClient(self, serving.endpoint).put_all(["k"])
            self.save(serving, after=(lost, stale))
            self.assertEqual(self.snapshot("status", "b.db")["revision"], revision)
        self.assertIn(lost.endpoint, self.save(serving, after=[lost], status=1))

    def test_a_member_that_freezes_is_passed_over_and_killed_runs_leave_nothing_for_good(self):
        with Server(METASTORE) as slow, Server(METASTORE) as serving, Switchboard([], 0, 500_000) as link:
            for key in range(40):
                HttpClient(self, slow.endpoint).put_all([str(key)], "v" * 1_000_000)
            revision = HttpClient(self, serving.endpoint).put_all(["k"])
            command = [METASTORE, "snapshot", "save", "b.db", "--command-timeout=60s", "--dial-timeout=60s",
                       f"--endpoints={HOST}:{link.before(slow.client_port)},{serving.endpoint}"]
            with subprocess.Popen(command, cwd=self.folder) as killed:
                leftovers = wait_until(self.names)
                killed.kill()
            with subprocess.Popen(command, cwd=self.folder) as saving:
                name, = wait_until(lambda: self.names() - leftovers)
                wait_until(lambda: (self.folder / name).stat().st_size)
                slow.process.send_signal(signal.SIGSTOP)
                try:
                    self.assertEqual(saving.wait(200), 0)
                finally:
                    saving.kill()
                    slow.kill()
        self.assertEqual(self.names(), {"b.db"})
        self.assertEqual(self.snapshot("status", "b.db")["revision"], revision)

    def test_a_data_directory_wins_over_variables(self):
        with Server(METASTORE) as member:
            member.terminate()
            words = "save", "b.db", f"--data-dir={member.data_directory}"
            self.assertIn("term", self.snapshot(*words, ETCDCTL_ENDPOINTS=member.endpoint, ETCDCTL_DIAL_TIMEOUT="?"))
            self.assertIn("do not work with", self.snapshot(*words, f"--endpoints={member.endpoint}", status=2))
