"""`metastore snapshot save --endpoints`, which the chart's scheduled backups run."""

import contextlib
import fcntl
import json
import os
import shutil
import signal
import socket
import subprocess
import types
import unittest
from pathlib import Path

from tests.integration.doctor_test import checks, examine
from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import HOST, Cluster, Server, etcd_programs, etcdctl, free_ports, ids, small_disk
from tests.integration.switchboard import Switchboard
from tests.leftovers import temporary_directory
from tests.options import ETCD, METASTORE, MUTANT
from tests.waiting import wait_until

PATIENT = ["--command-timeout=60s", "--dial-timeout=60s"]
# It chooses a member for each call.
BALANCER = """defaults
  mode http
  timeout connect 5s
  timeout client 60s
  timeout server 60s
listen current
  bind {} proto h2
  use_backend snapshots if {{ path_end /Snapshot }}
  server current {} proto h2
backend snapshots
  retries 0
  {}
"""


class Save(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(temporary_directory()))

    def snapshot(self, *words, status=0, warns=False, **variables):
        done = subprocess.run([METASTORE, "snapshot", *words, "-wjson"], cwd=self.folder, text=True,
                              env={"METASTORE_MUTANT": MUTANT, **variables}, capture_output=True, check=False)
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stderr if status or warns else json.loads(done.stdout)

    def save(self, member, *words, after=(), **more):
        return self.snapshot("save", "b.db", *PATIENT,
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
                status = self.snapshot("status", "b.db")
                self.assertEqual((status["revision"], status["authEnabled"]), (9, True))
                self.assertEqual([(one["name"], one["peerURLs"]) for one in status["members"]],
                                 [("m1", [member.peer_url])])
                (self.folder / "b.db").unlink()

    def test_the_operator_is_told_the_members_and_that_authentication_is_off(self):
        def shown(*words):
            return subprocess.run([METASTORE, "snapshot", *words], cwd=self.folder, capture_output=True, text=True,
                                  check=True).stderr

        with Server(METASTORE, ["--bcrypt-cost=4"], name="m\x1b[1") as member:
            self.save(member)
            self.assertRegex(shown("status", "b.db", "-wtable"),
                             rf"Members: m\\x1b\[1 \(\w+ at {member.peer_url}\). Authentication is off")
            self.assertIs(self.snapshot("status", "b.db")["authEnabled"], False)
            self.assertIn("Authentication is off", shown("restore", "b.db", "--data-dir=open"))
            HttpClient(self, member.endpoint).enable_auth("a/")
            self.save(member, ETCDCTL_USER="root:pass:word")
            self.assertNotIn("Authentication", shown("restore", "b.db", "--data-dir=closed"))

    def write(self, member, *keys):
        return [HttpClient(self, member.endpoint).put_all([key]) for key in keys][-1]

    def test_one_cluster_replaces_its_own_file_also_after_a_compaction_or_a_conversion(self):
        with Server(METASTORE) as member:
            (self.folder / "b.db").write_text("no snapshot")
            for keys in "ab", "aa", "bc":
                self.save(member)
                etcdctl(member.endpoint, "del", "b")
                etcdctl(member.endpoint, "compact", str(self.write(member, *keys)))
            member.terminate()
            self.snapshot("save", "b.db", f"--data-dir={member.data_directory}")
            self.write(member.start(), "d")
            self.save(member)
        self.assertEqual(self.names(), {"b.db"})
        (self.folder / "b.db").unlink()
        with Server(etcd_programs(ETCD)[0]) as member:
            for _ in range(2):
                etcdctl(member.endpoint, "compact", str(self.write(member, "a", "b")))
                self.save(member)
            member.terminate()
            member.binary = METASTORE
            self.write(member.start(), "c")
            self.save(member)
        self.assertEqual(self.names(), {"b.db"})

    def test_the_only_backup_outlives_each_loss_of_its_keys(self):
        def empty(member):
            member.terminate()
            shutil.rmtree(member.data_directory)
            return member.start()

        def empty_and_pass_the_revision(member):
            etcdctl(member.endpoint, "compact", str(self.write(empty(member), *"x" * 20)))

        def delete_all(member):
            etcdctl(member.endpoint, "del", "--prefix", "")
            self.write(member, "x")
            etcdctl(member.endpoint, "del", "x")
            etcdctl(member.endpoint, "compact", "7")

        def restore_an_older_backup(member):
            member.terminate()
            shutil.rmtree(member.data_directory)
            self.snapshot("restore", "older.db", f"--data-dir={member.data_directory}", "--name=m1",
                          f"--initial-advertise-peer-urls={member.peer_url}", "--initial-cluster-token=test")
            member.start()

        for lose in empty, empty_and_pass_the_revision, delete_all, restore_an_older_backup:
            for is_stopped in False, True:
                self.setUp()
                with self.subTest(lose.__name__, is_stopped=is_stopped), Server(METASTORE) as member:
                    self.write(member, "a")
                    etcdctl(member.endpoint, "snapshot", "save", str(self.folder / "older.db"))
                    self.write(member, "b", "c")
                    self.save(member)
                    good = (self.folder / "b.db").read_bytes()
                    lose(member)
                    if is_stopped:
                        member.terminate()
                    source = f"--data-dir={member.data_directory}" if is_stopped else f"--endpoints={member.endpoint}"
                    self.assertIn("kept as b.db.former-1", self.snapshot("save", "b.db", source, *PATIENT, warns=True))
                    self.snapshot("save", "b.db", source, *PATIENT)
                    self.assertEqual(self.names(), {"older.db", "b.db", "b.db.former-1"})
                    self.assertEqual((self.folder / "b.db.former-1").read_bytes(), good)

    def test_former_files_are_bounded_and_the_fullest_stays(self):
        with Server(METASTORE) as small, Server(METASTORE) as other, Server(METASTORE) as full:
            self.write(small, "a")
            self.write(full, "a", "b")
            for member in small, full, *[small, other] * 3:
                self.save(member)
            self.assertIn("removed b.db.former-5", self.save(small, warns=True))
        self.assertEqual(self.names(), {"b.db", *(f"b.db.former-{number}" for number in (2, 6, 7, 8))})
        self.assertEqual(self.snapshot("status", "b.db.former-2")["totalKey"], 2)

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

    def test_the_last_file_outlasts_an_empty_cluster_that_passes_its_revision_between_two_runs(self):
        def save_after(puts, value):
            for _ in range(puts):
                HttpClient(self, member.endpoint).put_all(["k"], value)
            return self.save(member, "--keep=1")["file"]

        protected = set()
        with Server(METASTORE) as member:
            save_after(2, "first")
            etcdctl(member.endpoint, "compact", "3")
            last = save_after(1, "first")
            self.assertEqual(self.names(), {last})
            # The first new cluster has the same id. The second has another id, but the same changes.
            for puts, flags in (20, []), (40, ["--initial-cluster-token=other"]):
                protected |= {last, last + ".keep"}
                member.terminate()
                shutil.rmtree(member.data_directory)
                member.arguments += flags
                member.start()
                save_after(puts, "new")
                last = save_after(1, "new")
                self.assertEqual(self.names(), protected | {last})

    def test_a_doubtful_file_does_not_replace_a_good_one(self):
        with Server(METASTORE) as member:
            self.save(member)
            good = (self.folder / "b.db").read_bytes()
            http = HttpClient(self, member.endpoint)
            http.put_all(["k"])
            http.call("maintenance/alarm", action="ACTIVATE", memberID=1, alarm="CORRUPT")
            for number in range(1, 8):
                self.assertIn(f"kept as b.db.former-{number}", self.save(member, warns=True))
        self.assertEqual((self.folder / "b.db.former-1").read_bytes(), good)
        self.assertEqual(len(self.names()), 5)
        self.assertEqual(self.snapshot("status", "b.db")["revision"], 2)

    def test_a_member_without_a_quorum_is_passed_over(self):
        with Cluster(METASTORE, 2) as cluster, Server(METASTORE) as serving:
            stale, lost = cluster.members
            lost.kill()
            wait_until(lambda: HttpClient(self, stale.endpoint).request("GET", "/health")[0] != 200)
            revision = HttpClient(self, serving.endpoint).put_all(["k"])
            self.save(serving, after=(lost, stale))
            self.assertEqual(self.snapshot("status", "b.db")["revision"], revision)
            self.assertIn("if the quorum is lost", self.save(stale, status=1))
        self.assertIn(lost.endpoint, self.save(serving, after=[lost], status=1))

    def test_killed_runs_leave_nothing_for_good(self):
        with Server(METASTORE) as member, Switchboard([], 0, 500_000) as link:
            for key in range(20):
                HttpClient(self, member.endpoint).put_all([str(key)], "v" * 1_000_000)
            command = [METASTORE, "snapshot", "save", "b.db", f"--endpoints={HOST}:{link.before(member.client_port)}"]
            with subprocess.Popen([*command, *PATIENT], cwd=self.folder) as killed:
                wait_until(self.names)
                killed.kill()
            self.save(member)
        self.assertEqual(self.names(), {"b.db"})

    def test_after_a_member_has_vanished_only_a_spare_one_is_asked(self):
        for count, end, status in (3, signal.SIGKILL, 3), (5, signal.SIGSTOP, 0):
            with self.subTest(count), Cluster(METASTORE, count) as cluster, Switchboard([], 0, 500_000) as link:
                leader = cluster.leader()
                slow, *others = sorted(cluster.members, key=lambda member, last=leader: member is last)
                for key in range(20):
                    HttpClient(self, slow.endpoint).put_all([str(key)], "v" * 1_000_000)
                endpoints = ",".join([f"{HOST}:{link.before(slow.client_port)}", *(one.endpoint for one in others)])
                command = [METASTORE, "snapshot", "save", "b.db", f"--endpoints={endpoints}"]
                with subprocess.Popen(command, cwd=self.folder) as saving:
                    wait_until(lambda: any(path.stat().st_size for path in self.folder.iterdir()))
                    slow.signal(end)
                    self.assertEqual(saving.wait(200), status)
                asked = sum("sending database snapshot" in one.log() for one in others)
                self.assertEqual((asked, self.names()), (0, set()) if status else (1, {"b.db"}))

    def test_a_vanished_member_is_remembered_although_no_endpoint_responds_afterwards(self):
        with Cluster(METASTORE) as cluster, contextlib.ExitStack() as network:
            slow, link = cluster.leader(), network.enter_context(Switchboard([], 0, 500_000))
            for key in range(20):
                HttpClient(self, slow.endpoint).put_all([str(key)], "v" * 1_000_000)
            command = [METASTORE, "snapshot", "save", "b.db", f"--endpoints={HOST}:{link.before(slow.client_port)}"]
            with subprocess.Popen([*command, "--keep=1", *PATIENT], cwd=self.folder) as saving:
                wait_until(lambda: any(path.stat().st_size for path in self.folder.iterdir()))
                network.close()
                self.assertEqual(saving.wait(200), 3)
        self.assertEqual(self.names(), {"b.db.vanished"})

    def test_a_broken_connection_is_no_vanished_member(self):
        with Cluster(METASTORE) as cluster, Switchboard() as link:
            down, first, second = cluster.members
            down.kill()
            cluster.leader([first, second])
            for key in range(4):
                HttpClient(self, first.endpoint).put_all([str(key)], "v" * 1_000_000)
            link.breaking[""] = 1_000_000
            broken = types.SimpleNamespace(endpoint=f"{HOST}:{link.before(first.client_port)}")
            self.assertIn("closed the connection", self.save(broken, "--keep=1", status=1))
            saved = self.save(second, "--keep=1", after=[broken])["file"]
        self.assertEqual(self.names(), {saved})

    def test_a_series_spares_the_quorum_until_the_vanished_member_is_back(self):
        with Cluster(METASTORE) as cluster:
            lost, *others = cluster.members
            lost.kill()
            cluster.leader(others)
            (self.folder / "b.db.vanished").touch()
            self.assertIn("in an earlier run", self.save(others[0], "--keep=1", after=[lost, others[1]], status=3))
            lost.start()
            wait_until(lambda: etcdctl(lost.endpoint, "get", "k")[0] == 0)
            # One endpoint is enough, because the others advertise their URLs.
            saved = self.save(others[0], "--keep=1")["file"]
            self.assertEqual(self.names(), {saved})

    def damage(self, member, value):
        file = Path(member.data_directory, "member/db/data.mdb")
        # A backup begins with a checkpoint.
        self.save(member)
        with file.open("r+b") as stream:
            stream.seek(file.read_bytes().rindex(value.encode()[:40]) + 20)
            stream.write(b"!")

    def test_a_damaged_member_fails_its_backup_and_its_defragmentation_and_serves_on(self):
        for value in "small" * 10, "large" * 8 + "-" * 100_000:
            with self.subTest(value[:5]), Cluster(METASTORE) as cluster:
                *damaged, sound = cluster.members
                HttpClient(self, sound.endpoint).put_all(["k"], value)
                for member in damaged:
                    self.damage(member, value)
                self.assertRegex(self.save(damaged[0], status=1), "cannot read its database: .* is damaged")
                self.assertEqual(self.save(sound, after=damaged, warns=True).count("is damaged"), 2)
                self.assertIn(value.encode(), (self.folder / "b.db").read_bytes())
                for member in damaged:
                    self.assertIn("is damaged", etcdctl(member.endpoint, "defrag", "--command-timeout=60s")[2])
                    http = HttpClient(self, member.endpoint)
                    self.assertEqual(http.call("kv/range", key=b64("k"))["kvs"][0]["value"], b64(value))
                    self.assertIn(b"\nmetastore_scrub_failed 1\n", http.request("GET", "/metrics")[1])
                self.assertIn("scrub", checks(examine(sound.endpoint)))

    def test_a_page_that_hides_a_row_fails_a_backup_and_a_defragmentation(self):
        with Server(METASTORE, ["--limits=upkeep_slice_bytes=1000"]) as member:
            HttpClient(self, member.endpoint).put_all([f"key {number:03}" for number in range(100)], "v" * 40)
            self.save(member)
            file = Path(member.data_directory, "member/db/data.mdb")
            data, page_bytes = file.read_bytes(), os.sysconf("SC_PAGESIZE")
            # The header of a page has the end of its list of rows.
            place = data.rindex(b"key 050") // page_bytes * page_bytes + 12
            with file.open("r+b") as stream:
                stream.seek(place)
                stream.write((int.from_bytes(data[place:place + 2], "little") - 2).to_bytes(2, "little"))
            self.assertIn("it lacks a record", self.save(member, status=1))
            self.assertIn("it has 99 records of 100", etcdctl(member.endpoint, "defrag")[2])
            self.assertEqual(etcdctl(member.endpoint, "get", "--prefix", "key")[1].count("key"), 100)

    def test_the_name_has_the_revision_of_the_file(self):
        for program in METASTORE, etcd_programs(ETCD)[0]:
            with self.subTest(program), Server(program) as member:
                http = HttpClient(self, member.endpoint)
                self.assertEqual(self.save(member)["revision"], 1)
                http.put_all(["k"])
                http.call("kv/deleterange", key=b64("k"))
                http.call("kv/compaction", revision=3, physical=True)
                self.assertRegex(self.save(member, "--keep=1")["file"], r"-r3\.db$")

    def balancer(self, stack, member, rule_for_snapshots):
        proxy = types.SimpleNamespace(endpoint=f"{HOST}:{(port := free_ports(1)[0])}")
        (settings := Path(member.directory, "haproxy.cfg")).write_text(
            BALANCER.format(proxy.endpoint, member.endpoint, rule_for_snapshots))
        stack.callback(stack.enter_context(subprocess.Popen(["haproxy", "-db", "-f", settings])).kill)
        wait_until(lambda: stack.enter_context(socket.socket()).connect_ex((HOST, port)) == 0)
        return proxy

    def test_a_file_that_is_older_than_the_read_is_not_saved(self):
        if not shutil.which("haproxy"):
            self.skipTest("it needs haproxy")
        with Server(METASTORE) as current, Server(METASTORE) as stale, contextlib.ExitStack() as stack:
            HttpClient(self, current.endpoint).put_all(["k"])
            proxy = self.balancer(stack, current, f"server stale {stale.endpoint} proto h2")
            self.assertIn("ends at revision 1, but the cluster had reached 2", self.save(proxy, "--keep=1", status=1))
            self.assertEqual(self.names(), set())
            stale.kill()
            self.assertIn("HTTP status 503", self.save(proxy, status=1))

    def test_a_rate_limit_of_a_proxy_is_no_vanished_member(self):
        if not shutil.which("haproxy"):
            self.skipTest("it needs haproxy")
        with Cluster(METASTORE) as cluster, contextlib.ExitStack() as stack:
            limited, other, _ = cluster.members
            proxy = self.balancer(stack, limited, "http-request deny deny_status 429")
            saved = self.save(other, "--keep=1", after=[proxy])["file"]
            self.assertEqual(self.names(), {saved})

    def test_under_the_alarm_corrupt_nothing_is_pruned(self):
        with Cluster(METASTORE) as cluster:
            blamed, sound, _ = cluster.members
            http = HttpClient(self, sound.endpoint)
            good = [http.put_all(["k"]) and self.save(sound, "--keep=2")["file"] for _ in range(2)]
            alarm = {"memberID": str(int(ids(sound)[blamed.name], 16)), "alarm": "CORRUPT"}
            http.call("maintenance/alarm", action="ACTIVATE", **alarm)
            for _ in range(2):
                self.assertIn("alarm CORRUPT", self.save(sound, "--keep=1", after=[blamed], status=3))
            self.assertNotIn("sending database snapshot", blamed.log())
            doubtful = {name for name in self.names() if name.endswith("-r3-doubtful.db")}
            self.assertTrue(doubtful)
            self.assertEqual(self.names() - doubtful, {*good, good[1] + ".keep"})
            self.assertEqual(self.save(blamed)["revision"], 3)
            http.call("maintenance/alarm", action="DEACTIVATE", **alarm)
            http.put_all(["k"])
            http.call("maintenance/alarm", action="ACTIVATE", **alarm | {"alarm": "NOSPACE"})
            newest = self.save(sound, "--keep=1")["file"]
            self.assertEqual(self.names() - doubtful, {"b.db", good[1], good[1] + ".keep", newest})

    def test_a_lower_keep_makes_room_on_a_full_volume(self):
        with Server(METASTORE) as member, small_disk(self, 4) as place:
            self.folder = Path(place)
            http = HttpClient(self, member.endpoint)
            http.put_all(["large"], "v" * 1_200_000)
            saved = [http.put_all(["k"]) and self.save(member, "--keep=3")["file"] for _ in range(3)]
            http.put_all(["k"])
            self.assertIn("No space left", self.save(member, "--keep=3", status=1))
            self.assertEqual(self.names(), set(saved))
            newest = self.save(member, "--keep=2")["file"]
            self.assertEqual(self.names(), {saved[2], newest})

    def test_a_data_directory_wins_over_variables(self):
        with Server(METASTORE) as member:
            member.terminate()
            words = "save", "b.db", f"--data-dir={member.data_directory}"
            self.assertIn("term", self.snapshot(*words, ETCDCTL_ENDPOINTS=member.endpoint, ETCDCTL_DIAL_TIMEOUT="?"))
            self.assertIn("do not work with", self.snapshot(*words, f"--endpoints={member.endpoint}", status=2))
