"""Members with --archive-dir, and `metastore archive` (docs/reference/archive.md)."""

import json
import os
import re
import shlex
import shutil
import signal
import stat
import subprocess
import tarfile
import unittest
from datetime import UTC, datetime
from pathlib import Path

from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import Cluster, Server, etcdctl
from tests.leftovers import temporary_directory
from tests.options import METASTORE
from tests.waiting import wait_until


def last_index(path):
    return int(path.name.split("-")[-3])


def now():
    return datetime.now(UTC).isoformat()


class Archiving(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(temporary_directory(prefix="metastore-archive-")))
        self.archive = self.folder / "the archive"
        self.flags = [f"--archive-dir={self.archive}", "--bcrypt-cost=4"]

    def metric(self, member, name):
        page = HttpClient(self, member.endpoint).request("GET", "/metrics")[1].decode()
        return float(re.findall(rf"^metastore_archive_{name} (\S+)", page, re.M)[0])

    def await_base(self, member):
        wait_until(lambda: self.metric(member, "bases_total") > 0)
        return HttpClient(self, member.endpoint)

    def tool(self, *words, status=0, zone="UTC"):
        done = subprocess.run([METASTORE, "archive", *map(str, words)], capture_output=True, text=True, timeout=120,
                              cwd=self.folder, env=os.environ | {"TZ": zone}, check=False)
        self.assertEqual(status, done.returncode, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def keys_at(self, point, *words):
        return int(re.findall(r"keys (\d+)", self.tool("export", *(words or [self.archive]), "--to", point, "out"))[0])

    def restore(self, member, file):
        subprocess.run([METASTORE, "snapshot", "restore", self.folder / file, f"--data-dir={member.data_directory}",
                        f"--name={member.name}", f"--initial-advertise-peer-urls={member.peer_url}"], check=True,
                       capture_output=True)
        return member

    def test_a_delete_is_found_and_the_state_before_it_is_restored(self):
        with Server(METASTORE, self.flags) as member:
            client = self.await_base(member)
            client.call("lease/grant", ID=77, TTL=600)
            client.call("kv/put", key=b64("app/leased"), value=b64("x" * 5000), lease=77)
            client.put_all(["app/größe", "app/\x1b[2J", "other"], "precious")
            ann = HttpClient(self, member.endpoint, client.enable_auth("app/"))
            deleted = int(ann.call("kv/deleterange", key=b64("app/"), range_end=b64("app0"))["header"]["revision"])
            self.assertEqual(0, etcdctl(member.endpoint, "--user=root:pass:word", "compact", str(deleted))[0])
            self.assertEqual(0, member.terminate())
        self.assertEqual({0o700, 0o600}, {stat.S_IMODE(one.stat().st_mode) for one in self.folder.rglob("*")})

        lines = self.tool("log", self.archive, "--prefix=app/").splitlines()
        self.assertEqual(6, len(lines))
        self.assertRegex(lines[4], rf"^\S+Z  revision {deleted}  delete  app/größe  by ann$")
        self.assertNotIn("\x1b", "".join(lines))
        self.assertEqual(lines[3:], self.tool("log", self.archive, "--from", deleted).splitlines())
        for flag in "--from=2d", f"--to={deleted + 1}":
            self.assertIn("outside the archive are not shown", self.tool("log", self.archive, flag))
        self.assertEqual(4, self.keys_at(lines[1].split()[0]))
        self.assertEqual(1, self.keys_at("latest"))
        self.assertIn("all their hashes agree", self.tool("verify", self.archive))
        self.assertIn(f"the nearest earlier point is revision {deleted} at",
                      self.tool("export", self.archive, "--to", deleted + 1, "out", status=1))

        command = shlex.split(self.tool("export", self.archive, "--to", deleted - 1, "a file").splitlines()[-1])
        self.assertEqual(["metastore", "snapshot", "restore", "a file"], command)
        restored = Server(METASTORE, self.flags)
        subprocess.run([METASTORE, *command[1:], f"--data-dir={restored.data_directory}", "--name=m1",
                        f"--initial-advertise-peer-urls={restored.peer_url}"], cwd=self.folder, check=True,
                       capture_output=True)
        with restored:
            self.await_base(restored)
            found = json.loads(etcdctl(restored.endpoint, "--user=ann:pass:word", "get", "app/leased", "-w=json")[1])
            self.assertGreaterEqual(found["header"]["revision"], deleted - 1 + 10**9)
            self.assertEqual((b64("x" * 5000), 77), (found["kvs"][0]["value"], found["kvs"][0]["lease"]))
            self.assertEqual(0, restored.terminate())
        self.assertEqual(["History 1", "History 2"], re.findall(r"History \d", self.tool("status", self.archive)))
        self.assertEqual([member.peer_url, restored.peer_url],
                         re.findall(r"members of the cluster: m1 \(\w+ at (.*)\)", self.tool("status", self.archive)))
        members = json.loads(self.tool("status", self.archive, "--history=1", "-wjson"))["cluster_members"]
        self.assertEqual([("m1", [member.peer_url])], [(one["name"], one["peerURLs"]) for one in members])
        self.assertEqual((4, 1), (self.keys_at("latest"), self.keys_at("latest", self.archive, "--history=1")))
        self.assertEqual({"the archive", "out", "a file"}, set(os.listdir(self.folder)))

    def test_undo_takes_a_compacted_point_from_the_archive_of_a_running_member(self):
        with Server(METASTORE, self.flags) as member:
            client = self.await_base(member)
            client.put_all(["app/a", "app/b"], "x" * 5000)
            etcdctl(member.endpoint, "del", "--prefix", "app/")
            etcdctl(member.endpoint, "compact", str(client.put_all(["other"])))
            wait_until(lambda: "delete" in self.tool("log", self.archive))
            undo = [METASTORE, "undo", f"--endpoints={member.endpoint}", "--prefix=app/", "--from-archive",
                    self.archive, "--time", self.tool("log", self.archive).split()[0]]
            preview = subprocess.check_output(undo, text=True)
            self.assertIn("Back to revision 2 of the archive", preview)
            self.assertEqual([], client.keys("app/"))
            subprocess.run(undo + preview.split("To write, add: ")[1].split(), check=True, capture_output=True)
            self.assertEqual("x" * 5000, etcdctl(member.endpoint, "get", "app/b", "--print-value-only")[1].strip())

    def test_members_fill_a_gap_and_a_forced_cluster_begins_a_history(self):
        with Cluster(METASTORE, arguments=self.flags) as cluster:
            one, two, three = cluster.members
            client, _, _ = (self.await_base(member) for member in cluster.members)
            self.assertEqual(0, three.terminate())
            revisions = [client.put_all([f"key{number}"]) for number in range(5)]
            # Without the flag, it applies entries that its archive never gets.
            three.arguments = []
            three.start()
            self.assertEqual(0, etcdctl(three.endpoint, "defrag")[0])
            self.assertEqual(0, three.terminate())
            three.arguments = self.flags
            self.await_base(three.start())
            self.assertIn("the archive lacks entries", three.log())
            self.assertEqual(0, three.terminate())
            client.put_all(["only in the old cluster"])
            self.assertEqual((0, 0), (one.terminate(), two.terminate()))

            alone = self.folder / "alone"
            shutil.copytree(self.archive, alone, ignore=shutil.ignore_patterns("m1-*", "m2-*"))
            refusal = self.tool("export", alone, "--to", revisions[2], "out", status=1)
            self.assertRegex(refusal, r"earlier point is revision 1 .*\n  gap: .*\n.*later point is revision 6 ")
            self.assertEqual(3, self.keys_at(revisions[2], alone, self.archive))

            three.arguments = [*self.flags, "--force-new-cluster", "--force-new-cluster-bump-amount=0"]
            forced = self.await_base(three.start()).put_all(["new", "newer"])
            self.assertEqual(0, three.terminate())
        self.assertIn("several histories", self.tool("export", self.archive, "--to", forced, "out", status=1))
        self.assertEqual([6, 7], [self.keys_at(forced, self.archive, f"--history={number}") for number in (1, 2)])

    def test_a_copy_of_a_growing_archive_restores_and_its_damage_is_named(self):
        """Its large values are three times the memory of the export."""
        copy = self.folder / "copy"
        copy.mkdir()
        value = os.urandom(1_000_000)
        with Server(METASTORE, [*self.flags, "--trace-size=0"]) as member:
            client = self.await_base(member)
            for number in range(400):
                self.assertLess(client.request("PUT", f"/keys/key{number}", value)[0], 300)
                # As rclone does it: it lists, and then copies in any order. Files may be gone by then.
                for name in sorted(set(os.listdir(self.archive)) - set(os.listdir(copy)), reverse=True):
                    if number < 380:
                        subprocess.run(["cp", self.archive / name, copy], capture_output=True, check=False)
            self.assertEqual(0, self.metric(member, "gaps_total"))
        self.assertIn("all their hashes agree", self.tool("verify", copy))
        with subprocess.Popen([METASTORE, "archive", "export", copy, "--to=latest", self.folder / "out"],
                              stdout=subprocess.PIPE, text=True) as export:
            keys = int(re.findall(r"keys (\d+)", export.stdout.read())[0])
            self.assertLess(os.wait4(export.pid, 0)[2].ru_maxrss, 130_000)
        self.assertGreater(keys, 200)
        status = subprocess.check_output([METASTORE, "snapshot", "status", self.folder / "out", "-w=json"])
        self.assertEqual(keys, json.loads(status)["totalKey"])

        for base in sorted(copy.glob("*.base"), key=last_index)[1:]:
            base.unlink()
        victim = [one for one in sorted(copy.glob("*.entries"), key=last_index) if one.stat().st_size > 10**7][1]
        with open(victim, "r+b") as file:
            file.seek(5_000_000)
            byte = file.read(1)[0]
            file.seek(5_000_000)
            file.write(bytes([byte ^ 4]))
        self.assertIn(f"{victim} is damaged", self.tool("export", copy, "--to", keys, "out", status=1))
        self.assertIn(f"{victim} is damaged", self.tool("verify", copy, status=1))
        victim.unlink()
        self.assertRegex(self.tool("verify", copy, status=1), r"gap: entries .* the file before .* is missing")

    def test_a_missing_or_hanging_archive_stops_nothing(self):
        self.archive.write_text("no directory")
        with Server(METASTORE, self.flags) as member:
            wait_until(lambda: self.metric(member, "failing") == 1)
            HttpClient(self, member.endpoint).put_all(["meanwhile"])
            self.assertIn("the archive fails", member.log())
            self.assertGreater(self.metric(member, "lag_seconds"), 0)
            self.archive.unlink()
            self.await_base(member)
            self.assertEqual(0, member.terminate())
            self.assertEqual(1, self.keys_at("latest"))

            # A start reads the newest file, and nothing ever writes to this pipe.
            for file in self.archive.iterdir():
                file.unlink()
                os.mkfifo(file)
            HttpClient(self, member.start().endpoint).put_all(["served"])
            self.assertEqual((0, 0), (self.metric(member, "failing"), self.metric(member, "bytes")))
            self.assertEqual(0, member.terminate(seconds=30))

    def test_a_quiet_second_is_restored_from_a_bucket_with_a_folder_for_each_member(self):
        with Server(METASTORE, [*self.flags, "--archive-retention=8s"]) as member:
            client = self.await_base(member)
            client.enable_auth("app/")
            self.assertEqual(0, etcdctl(member.endpoint, "--user=root:pass:word", "put", "key", "value")[0])
            self.assertEqual(1, self.keys_at("now"))
            self.assertGreater(self.metric(member, "newest_restorable_timestamp_seconds"), 0)
            self.assertGreater(self.metric(member, "oldest_restorable_timestamp_seconds"), 0)
            quiet = now()
            self.assertEqual(0, member.terminate())
        shutil.copytree(self.archive, self.folder / "bucket" / "member1")
        self.assertEqual(1, self.keys_at(quiet, "bucket"))
        self.assertIn("the nearest earlier point", self.tool("export", "bucket", "--to=now", "out", status=1))

    def test_a_member_that_was_cut_off_does_not_know_that_time(self):
        with Cluster(METASTORE, arguments=self.flags) as cluster:
            one, two, three = cluster.members
            for member in cluster.members:
                self.await_base(member)
            self.assertEqual(0, three.terminate())
            wait_until(lambda: etcdctl(one.endpoint, "put", "key", "value")[0] == 0)
            meanwhile = now()
            three.start()
            wait_until(lambda: any(self.archive.glob("m3-*.late")))
            self.assertEqual(0, one.terminate())
            two.signal(signal.SIGSTOP)
            alone_since = now()
            self.assertEqual(0, three.terminate())
        alone = self.folder / "alone"
        shutil.copytree(self.archive, alone, ignore=shutil.ignore_patterns("m1-*", "m2-*"))
        self.assertIn("m3 was stopped or cut off", self.tool("export", alone, "--to", meanwhile, "out", status=1))
        # The files of m2 may end before its first entry, and then nothing shows that they are of the same history.
        shutil.copytree(self.archive, self.folder / "both", ignore=shutil.ignore_patterns("m2-*"))
        self.assertEqual(1, self.keys_at(meanwhile, "both"))
        self.assertIn("the nearest earlier point", self.tool("export", alone, "--to", alone_since, "out", status=1))

    def test_a_lost_directory_and_a_second_cluster_of_that_name_are_told(self):
        with Server(METASTORE, self.flags) as member:
            client = self.await_base(member)
            shutil.rmtree(self.archive)
            client.put_all(["a", "b"])
            wait_until(lambda: self.metric(member, "bases_total") == 2)
            self.assertIn("files of the archive have vanished", member.log())
            self.assertEqual(1, self.metric(member, "gaps_total"))
            with Server(METASTORE, self.flags) as second:
                self.await_base(second)
                self.assertIn("another process archives under this name", second.log())
                self.assertEqual([0, 1], [self.metric(one, "name_in_use") for one in (member, second)])
            # The second cluster may still be running, for all that its files tell.
            beside = now()
            self.assertEqual(0, member.terminate())
        for point in "latest", beside:
            self.assertIn("several histories", self.tool("export", self.archive, "--to", point, "out", status=1))
            self.assertEqual(2, self.keys_at(point, self.archive, "--history=1"))

    def test_an_archive_of_version_0_4_is_read_whole_and_continued(self):
        with tarfile.open(Path(__file__).resolve().parents[1] / "released" / "5bf2ccc.tar.xz") as packed:
            packed.extractall(self.folder)
        (self.folder / "archive").rename(self.archive)
        expected = json.loads((self.folder / "expected_archived.json").read_text())["kvs"]
        self.assertIn("all their hashes agree", self.tool("verify", self.archive))
        self.assertEqual((0, len(expected)), (self.keys_at("latest"), self.keys_at("2026-12-31 04:46:50")))
        self.assertEqual(len(expected), self.keys_at(15))
        with self.restore(Server(METASTORE, self.flags, name="r1"), "out") as member:
            client = self.await_base(member)
            self.assertEqual(expected, json.loads(etcdctl(member.endpoint, "get", "", "--prefix", "-w=json")[1])["kvs"])
            revision = client.put_all(["new"])
            self.assertEqual(0, member.terminate())
        self.tool("verify", self.archive)
        self.assertEqual((len(expected), len(expected) + 1), (self.keys_at(15), self.keys_at(revision)))

    def test_a_time_without_a_zone_is_local(self):
        if not Path("/usr/share/zoneinfo/Europe/Berlin").exists():
            self.skipTest("tzdata is not installed")
        self.assertIn("From 2026-07-01T12:05:00.000000Z, which is 2026-07-01 14:05:00 +02:00 here",
                      self.tool("log", ".", "--from=2026-07-01 14:05", status=1, zone="Europe/Berlin"))
        self.assertIn("add the zone", self.tool("log", ".", "--from=2026-10-25 02:30", status=2, zone="Europe/Berlin"))

    def test_mistakes_get_a_sentence(self):
        self.assertIn("no file of an archive is in .", self.tool("status", ".", status=1))
        self.assertIn("or a time such as", self.tool("export", ".", "--to=soon", "out", status=2))
        self.assertIn("no installed zone", self.tool("log", ".", "--from=14:05", status=2, zone="Europe/Nowhere"))
        self.assertIn("has no flag --prefix", self.tool("verify", ".", "--prefix=a", status=2))
        for flag, words in (("--archive-size=much", "is not a size"), ("--engine=memory", "needs --engine=lmdb")):
            done = subprocess.run([METASTORE, *self.flags, flag], capture_output=True, text=True, check=False)
            self.assertEqual((1, True), (done.returncode, words in done.stderr))
