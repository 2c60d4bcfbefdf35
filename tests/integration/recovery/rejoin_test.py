"""Members with --auto-rejoin replace themselves (docs/reference/rejoin.md). The test plays the supervisor: it only
starts a process again."""

import base64
import concurrent.futures
import contextlib
import http.client
import json
import os
import shutil
import subprocess
import threading
import unittest
import urllib.request
from pathlib import Path

from tests.integration.authority import Authority
from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import HOST, Cluster, Server, etcdctl, eventually, free_ports, ids, roll_back
from tests.options import METASTORE
from tests.waiting import READY_SECONDS, wait_until

FLAG = "--auto-rejoin"
SCRUB = "--limits=scrub_interval_ms=300"


def wipe(member):
    member.kill()
    shutil.rmtree(member.data_directory)


def waits_for(member, words):
    wait_until(lambda: any("cannot start yet" in line and words in line for line in member.log().splitlines()))


def page(endpoint, path):
    with urllib.request.urlopen(f"http://{endpoint}{path}", timeout=10) as answer:
        return answer.read().decode()


def damage(path, text):
    """In place, as a disk would."""
    with open(path, "r+b") as file:
        contents = file.read()
        file.seek(contents.index(text))
        file.write(b"?")


class Rejoining(unittest.TestCase):
    def begin(self, *arguments, count=3):
        self.cluster = self.enterContext(Cluster(METASTORE, count, [FLAG, *arguments]))
        self.leader = self.cluster.leader()
        self.assertEqual(0, etcdctl(self.leader.endpoint, "put", "kept", "precious" * 200)[0])
        self.ids = ids(self.leader)
        return [one for one in self.cluster.members if one is not self.leader]

    def assert_replaced(self, member):
        member.wait_ready()
        self.assertEqual("precious" * 200, etcdctl(member.endpoint, "get", "kept", "--print-value-only")[1].strip())
        members = json.loads(etcdctl(member.endpoint, "member", "list", "-w", "json")[1])["members"]
        self.assertEqual([], [one for one in members if one.get("isLearner")])
        now = ids(member)
        self.assertEqual([member.name], [name for name in self.ids if now[name] != self.ids[name]])
        self.ids = now

    def put_aside(self, member):
        return sorted(path.name for path in Path(member.data_directory, "member").glob("*-[0-9]"))


class UnderLoad(Rejoining):
    def write(self, acknowledged):
        number = 0
        while not self.is_over.is_set():
            number += 1
            member = self.cluster.members[number % 3]
            with contextlib.closing(http.client.HTTPConnection(member.endpoint, timeout=0.5)) as connection:
                with contextlib.suppress(OSError, http.client.HTTPException):
                    connection.request("POST", "/v3/kv/put", json.dumps({"key": b64(f"load/{number}")}))
                    if connection.getresponse().status == 200:
                        acknowledged.append(f"load/{number}")
            self.is_over.wait(0.002)

    def test_three_members_lose_their_directories_in_turn(self):
        # Later members need a snapshot.
        self.begin("--snapshot-count=200", "--snapshot-catchup-entries=200")
        endpoints = ",".join(member.endpoint for member in self.cluster.members)
        events = Path(self.leader.directory, "events")
        watch = self.enterContext(subprocess.Popen(
            ["etcdctl", f"--endpoints={endpoints}", "watch", "--prefix", "load/", "--rev=1"],
            stdout=self.enterContext(events.open("w"))))
        self.addCleanup(watch.kill)
        self.is_over, acknowledged = threading.Event(), []
        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor())
        self.addCleanup(self.is_over.set)
        writer = pool.submit(self.write, acknowledged)
        for turn in range(10):
            before = len(acknowledged)
            wait_until(lambda before=before: len(acknowledged) > before + 50)
            member = self.cluster.members[turn % 3]
            wipe(member)
            self.assert_replaced(member.start(wait=False))
        self.is_over.set()
        writer.result()
        self.assertEqual(0, etcdctl(endpoints, "put", "load/last", "")[0])
        wait_until(lambda: "load/last" in events.read_text())
        for member in self.cluster.members:
            stored = HttpClient(self, member.endpoint).call("kv/range", key=b64("load/"), range_end=b64("load0"),
                                                            sort_target="MOD", sort_order="ASCEND")["kvs"]
            keys = [base64.b64decode(pair["key"]).decode() for pair in stored]
            self.assertEqual(set(), set(acknowledged) - set(keys))
            self.assertEqual(keys, [word for word in events.read_text().split() if word != "PUT"])

        # No id follows from the token any more, and a larger --initial-cluster makes another cluster id.
        member.initial_cluster += f",m4=http://{HOST}:{free_ports(1)[0]}"
        wipe(member)
        self.assert_replaced(member.start(wait=False))


class Damage(Rejoining):
    def test_damaged_files_are_put_aside_until_the_disk_counts_as_failing(self):
        member, _ = self.begin()
        data = Path(member.data_directory, "member")
        harms = [lambda: damage(next(data.glob("wal/*.wal")), b"precious"),
                 lambda: (data / "db/data.mdb").write_bytes(b"7" * 8192),
                 lambda: damage(data / "identity", b"data_id")]
        for harm in harms:
            self.assertEqual(0, etcdctl(member.endpoint, "get", "kept")[0])
            member.kill()
            harm()
            self.assert_replaced(member.start(wait=False))
        self.assertEqual(b"7" * 8192, (data / "db.damaged-2/data.mdb").read_bytes())
        member.kill()
        harms[1]()
        self.assertEqual(1, member.start(wait=False).process.wait(READY_SECONDS))
        self.assertIn("this disk keeps failing", member.log())
        self.assertEqual(self.ids, ids(self.leader))

    def test_a_bootstrap_logs_no_error(self):
        self.begin()
        for member in self.cluster.members:
            self.assertNotIn('"level":"error"', member.log())

    def test_other_errors_than_damage_stop_the_member(self):
        member, _ = self.begin()
        member.kill()
        data = Path(member.data_directory, "member")
        identity = (data / "identity").read_text()
        (data / "identity").write_text(identity.replace("identity 1", "identity 2"))
        self.assertEqual(1, member.start(wait=False).process.wait(READY_SECONDS))
        self.assertIn("start a newer build", member.log())
        (data / "identity").write_text(identity)
        # Without this capability, root obeys permissions too.
        member.wrapper = ["setpriv", "--bounding-set=-dac_override,-dac_read_search"] if os.geteuid() == 0 else []
        for path, mode in ((data, 0o600), (data, 0), (data / "wal", 0), (data / "db/data.mdb", 0)):
            path.chmod(mode)
            self.assertEqual(1, member.start(wait=False).process.wait(READY_SECONDS), (path, member.log()))
            path.chmod(0o700)
        self.assertEqual(self.ids, ids(member.start()))

    def test_an_older_copy_is_replaced(self):
        member, _ = self.begin("--election-timeout=5000")
        roll_back(member)
        self.assertEqual(1, member.start(wait=False).process.wait(READY_SECONDS))
        self.assert_replaced(member.start(wait=False))
        self.assertIn("db.outdated-1", self.put_aside(member))

    def test_a_log_on_a_disk_of_its_own_is_put_aside_when_the_other_disk_is_lost(self):
        member, _ = self.begin("--wal-dir=wal")
        wipe(member)
        self.assert_replaced(member.start(wait=False))
        self.assertEqual(1, len(list(Path(member.directory, "wal").glob("*.wal.damaged-1"))))

    def test_the_scrub_finds_damage_and_stops_the_member_only_while_the_others_can_do_without_it(self):
        member, other = self.begin(SCRUB)
        data = Path(member.data_directory, "member")
        for pattern in ("db/data.mdb", "wal/*.wal"):
            self.assertEqual(0, etcdctl(member.endpoint, "put", pattern, "rotting" * 20)[0])
            wait_until(lambda pattern=pattern: b"rotting" in next(data.glob(pattern)).read_bytes())
            other.kill()
            self.cluster.leader([self.leader, member])
            damage(next(data.glob(pattern)), b"rotting")
            wait_until(lambda: "metastore_scrub_failed 1" in page(member.endpoint, "/metrics"))
            self.assertEqual(0, etcdctl(member.endpoint, "get", "kept")[0])
            other.start()
            self.assertEqual(1, member.process.wait(READY_SECONDS))
            self.assert_replaced(member.start(wait=False))

    def test_without_the_flag_the_scrub_only_reports(self):
        with Server(METASTORE, [SCRUB]) as member:
            self.assertEqual(0, etcdctl(member.endpoint, "put", "key", "rotting")[0])
            wait_until(lambda: "the scrub found no damage" in member.log())
            damage(next(Path(member.data_directory).glob("member/wal/*.wal")), b"rotting")
            wait_until(lambda: member.log().count("a record's checksum does not match") >= 2)
            self.assertEqual(0, etcdctl(member.endpoint, "snapshot", "save", f"{member.directory}/saved.db")[0])

    def test_an_outvoted_member_is_replaced_and_its_alarm_ends(self):
        self.cluster = Cluster(METASTORE, arguments=[FLAG, "--limits=state_hash_entries=10",
                                                     "--feature-gates=InitialCorruptCheck=false"])
        self.addCleanup(self.cluster.__exit__)
        *sound, corrupt = self.cluster.members
        for members, value in ((sound, "precious"), ([corrupt], "worthless")):
            with Server(METASTORE) as source:
                etcdctl(source.endpoint, "put", "kept", value * 200)
                etcdctl(source.endpoint, "snapshot", "save", f"{source.directory}/saved.db")
                for member in members:
                    flags = [word for word in member.command() if word.startswith(("--name", "--data", "--initial"))]
                    subprocess.run([METASTORE, "snapshot", "restore", f"{source.directory}/saved.db", *flags],
                                   check=True, capture_output=True)
                    member.start(wait=False)
            # Once the corrupt member runs, it may exit at any time, and its alarm makes the others unhealthy.
            for member in sound if members is sound else ():
                member.wait_ready()
        wait_until(lambda: corrupt.name in ids(sound[0]))
        self.ids = ids(sound[0])
        wait_until(lambda: etcdctl(sound[0].endpoint, "put", "more", "v") and corrupt.process.poll() is not None)
        self.assertIn("found data inconsistency with peers", corrupt.log())
        self.assert_replaced(corrupt.start(wait=False))
        self.assertEqual((0, ""), etcdctl(corrupt.endpoint, "alarm", "list")[:2])
        self.assertEqual(0, etcdctl(corrupt.endpoint, "put", "more", "v")[0])


class Waiting(Rejoining):
    def test_two_wiped_members_begin_no_empty_store_and_answer_probes(self):
        wiped = self.begin()
        self.leader.kill()
        for member, port in zip(wiped, free_ports(2), strict=True):
            wipe(member)
            member.arguments.append(f"--listen-metrics-urls=http://{HOST}:{port}")
            member.start(wait=False)
        for member in wiped:
            waits_for(member, f"with the same flags: {self.leader.name}\"")
        self.assertEqual("ok\n", page(f"{HOST}:{port}", "/livez"))
        self.assertIn('metastore_replacement{stage="waiting"} 1', page(f"{HOST}:{port}", "/metrics"))
        self.leader.start(wait=False)
        for member in wiped:
            waits_for(member, "the other voters must be a majority")
            self.assertFalse(Path(member.data_directory, "member").exists())
            self.assertIn("--auto-rejoin without peer certificates", member.log())

    def test_a_removed_member_waits_until_it_is_added_again(self):
        member, _ = self.begin()
        self.assertEqual(0, eventually(lambda: etcdctl(self.leader.endpoint, "member", "remove",
                                                       self.ids[member.name]))[0])
        self.assertEqual(0, member.process.wait(READY_SECONDS))
        waits_for(member.start(wait=False), "'member add'")
        self.assertEqual((2, []), (len(ids(self.leader)), self.put_aside(member)))
        self.assertEqual(0, eventually(lambda: etcdctl(self.leader.endpoint, "member", "add", member.name,
                                                       f"--peer-urls={member.peer_url}"))[0])
        self.assert_replaced(member)
        self.assertIn("db.removed-1", self.put_aside(member))

    def test_a_lone_member_gets_a_second_voter(self):
        self.begin(count=1)
        second = Server(METASTORE, [FLAG, "--initial-cluster-state=existing"], name="m2")
        self.addCleanup(second.__exit__)
        second.initial_cluster += "," + self.leader.initial_cluster
        self.assertEqual(0, etcdctl(self.leader.endpoint, "member", "add", "m2", f"--peer-urls={second.peer_url}")[0])
        self.assertEqual(0, etcdctl(second.start().endpoint, "put", "key", "v")[0])

    def test_a_process_at_the_address_of_another_member_does_not_take_its_place(self):
        member, other = self.begin(count=5)[:2]
        other.kill()
        wipe(member)
        member.arguments.append(f"--listen-peer-urls={member.peer_url},{other.peer_url}")
        self.assert_replaced(member.start(wait=False))

    def test_only_a_process_with_a_peer_certificate_gets_the_place(self):
        self.cluster = Cluster(METASTORE, arguments=[FLAG], peer_scheme="https")
        folder = self.cluster.members[0].directory
        authority = Authority(folder)
        authority.issue("member", (f"IP:{HOST}", "IP:127.0.0.1"))
        certified = authority.flags("member", "--peer-")
        for member in self.cluster.members:
            member.arguments += [*certified, f"--peer-trusted-ca-file={authority.path('ca.pem')}"]
        self.enterContext(self.cluster)
        self.assertEqual(0, etcdctl(member.endpoint, "put", "kept", "precious" * 200)[0])
        self.ids, arguments = ids(member), member.arguments
        self.assertNotIn("without peer certificates", member.log())
        wipe(member)
        member.arguments = [FLAG, "--peer-auto-tls"]
        waits_for(member.start(wait=False), "to answer")
        wait_until(lambda: "remote error: tls: unknown certificate authority" in member.log())
        self.assertEqual(self.ids, ids(self.cluster.members[0]))
        wipe(member)
        member.arguments = arguments
        self.assert_replaced(member.start(wait=False))

    def test_a_member_that_stores_nothing_rejoins_after_each_restart(self):
        member, _ = self.begin("--engine=memory")
        member.kill()
        self.assert_replaced(member.start(wait=False))
