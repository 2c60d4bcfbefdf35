"""Clusters are swapped from etcd to MetaStore and back, one member at a time, under writes, reads and watches.

Options: [--etcds ETCD...] [--all]

The first ETCD makes users and leases. The cluster is then upgraded through the others, and swapped with the last one.
Each is a server, or a Go module with etcd's tools. With --all, three and five members are swapped with the leader at
every place of the order. Without it there is one cluster of three, and etcd is only killed, since it stops slowly."""

import base64
import contextlib
import http.client
import itertools
import json
import os
import random
import ssl
import subprocess
import threading
import time
import unittest

from tests.integration.authority import Authority
from tests.integration.http_client import b64
from tests.integration.servers import HOST, Cluster, etcd_programs
from tests.leftovers import temporary_directory
from tests.options import ETCD, METASTORE, option
from tests.waiting import wait_until

IS_ALL = option("--all", action="store_true")
ETCD_PATHS = option("--etcds", [ETCD], nargs="+", type=os.path.abspath)
QUICK = ["--heartbeat-interval=50", "--election-timeout=500", "--bcrypt-cost=4", "--snapshot-count=100"]
# Members compare their states often, so that any difference raises an alarm.
ONLY_OURS = ["--limits=state_hash_entries=50", "--feature-gates=InitialCorruptCheck=true"]
KEYS = ["app/a", "app/b", "app/c"]
PREFIX = {"key": b64("app/"), "range_end": b64("app0")}
SECONDS = 60


class Refused(Exception):
    pass


FAILURES = (OSError, http.client.HTTPException, ValueError, Refused)


class Client:
    """One user's calls by JSON over TLS. It logs in again after a failure, because a swap drops simple tokens."""

    def __init__(self, context, user=None, seconds=SECONDS / 3):
        self.context = context
        self.user = user
        self.seconds = seconds
        self.tokens = {}

    @contextlib.contextmanager
    def open(self, member, route, body):
        headers = {}
        if self.user and route != "auth/authenticate":
            if member not in self.tokens:
                self.tokens[member] = self.call(member, "auth/authenticate", name=self.user, password="pw")["token"]
            headers["Authorization"] = self.tokens[member]
        connection = http.client.HTTPSConnection(member.endpoint, timeout=self.seconds, context=self.context)
        try:
            connection.request("POST", "/v3/" + route, json.dumps(body), headers)
            with connection.getresponse() as response:
                if response.status != 200:
                    raise Refused(response.read())
                yield response
        except FAILURES:
            self.tokens.pop(member, None)
            raise
        finally:
            connection.close()

    def call(self, member, route, /, **fields):
        with self.open(member, route, fields) as response:
            return json.load(response)

    def insist(self, member, route, /, **fields):
        deadline = time.monotonic() + SECONDS
        while True:
            try:
                return self.call(member, route, **fields)
            except FAILURES as failure:
                assert time.monotonic() < deadline, f"{route} at {member.name}: {failure}\n{member.log()[-3000:]}"
                time.sleep(0.05)


def event_of(pair):
    return int(pair["mod_revision"]), base64.b64decode(pair["key"]).decode(), base64.b64decode(pair["value"]).decode()


class Load:
    """Clients that put unique values, read and watch. Each moves on to the next member after a failure."""

    def __init__(self, context, members, seed):
        self.context = context
        self.members = members
        self.operations = []  # (began, ended, revision, is_write, key, value) of those that succeeded
        self.watches = [[] for _ in members]
        self.is_writing = self.is_watching = True
        self.writers = [threading.Thread(target=self.work, args=(number, random.Random(f"{seed} {number}")))
                        for number in range(len(members))]
        self.watchers = [threading.Thread(target=self.watch, args=(number,)) for number in range(len(members))]
        for thread in self.writers + self.watchers:
            thread.start()

    def work(self, number, prng):
        client, place = Client(self.context, "ann", seconds=2), number
        for count in itertools.takewhile(lambda _: self.is_writing, itertools.count()):
            member, key, value = self.members[place % len(self.members)], prng.choice(KEYS), f"{number}-{count}"
            put = {"key": b64(key), "value": b64(value)}
            kind, began = prng.choice(["put", "txn", "range"]), time.monotonic()
            try:
                body = {"put": put, "txn": {"success": [{"request_put": put}]}, "range": {"key": b64(key)}}[kind]
                answer = client.call(member, "kv/" + kind, **body)
            except FAILURES:
                place += 1
            else:
                if kind == "range":
                    value = event_of(answer["kvs"][0])[2] if "kvs" in answer else None
                revision = int(answer["header"]["revision"])
                self.operations.append((began, time.monotonic(), revision, kind != "range", key, value))
            time.sleep(0.01)

    def watch(self, number):
        client, events = Client(self.context, "ann", seconds=1), self.watches[number]
        for place in itertools.takewhile(lambda _: self.is_watching, itertools.count(number)):
            request = {"create_request": PREFIX | {"start_revision": events[-1][0] + 1 if events else 1}}
            member = self.members[place % len(self.members)]
            with contextlib.suppress(*FAILURES), client.open(member, "watch", request) as stream:
                for line in stream:
                    result = json.loads(line).get("result")
                    if result is None or result.get("canceled"):
                        raise Refused(line)
                    events.extend(event_of(event["kv"]) for event in result.get("events", []))
            time.sleep(0.02)

    def wait_for_writes(self):
        began = time.monotonic()
        wait_until(lambda: sum(one[0] > began and one[3] for one in self.operations) >= 10, SECONDS)

    def stop_writing(self):
        self.is_writing = False
        for thread in self.writers:
            thread.join()

    def stop(self):
        self.stop_writing()
        self.is_watching = False
        for thread in self.watchers:
            thread.join()


def check_linearizable(test, history, operations):
    """`history` orders all writes by revision. Each operation must fit it at its revision, and in real time."""
    test.assertEqual(len(history), len({value for _, _, value in history}), "a write took effect twice")
    for _, _, revision, is_write, key, value in operations:
        last = next((event for event in reversed(history) if event[0] <= revision and event[1] == key), None)
        test.assertEqual(value, last and last[2], f"{key} at revision {revision}")
        test.assertTrue(not is_write or last[0] == revision)
    ended, newest = sorted(operations, key=lambda one: -one[1]), 0
    for began, _, revision, is_write, _, _ in sorted(operations, key=lambda one: one[0]):
        while ended and ended[-1][1] < began:
            newest = max(newest, ended.pop()[2])
        test.assertGreaterEqual(revision, newest + is_write, "an operation precedes one that had ended before it began")


class Swap(unittest.TestCase):
    def start_cluster(self, count):
        authority = Authority(self.scope.enter_context(temporary_directory()))
        authority.issue("member", hosts=(f"IP:{HOST}", "IP:127.0.0.1"))
        self.authority_file = authority.path("ca.pem")
        self.context = ssl.create_default_context(cafile=self.authority_file)
        self.flags = [*QUICK, *authority.flags("member"), *authority.flags("member", "--peer-"),
                      "--peer-client-cert-auth", f"--peer-trusted-ca-file={authority.path('ca.pem')}"]
        cluster = Cluster(ETCDS[0], count, peer_scheme="https")
        self.scope.push(cluster)
        self.members = cluster.members
        for member in self.members:
            member.client_scheme = "https"
            self.start(member, ETCDS[0])

    def start(self, member, program):
        member.binary = program
        member.arguments = self.flags + (ONLY_OURS if program == METASTORE else [])
        # Every second member has its log in a directory of its own.
        member.log_flags = [f"--wal-dir={member.directory}/wal"] if self.members.index(member) % 2 else []
        member.arguments += member.log_flags
        member.start(wait=False)

    def make_users_and_lease(self):
        client, member = Client(self.context), self.members[0]
        client.insist(member, "kv/range", key=b64("ready"))
        for name in ("root", "ann"):
            client.call(member, "auth/user/add", name=name, password="pw")
            client.call(member, "auth/role/add", name=name)
            client.call(member, "auth/user/grant", user=name, role=name)
        client.call(member, "auth/role/grant", name="ann", perm=PREFIX | {"permType": "READWRITE"})
        self.lease = client.call(member, "lease/grant", TTL=3600)["ID"]
        client.call(member, "kv/put", key=b64("leased"), value=b64("v"), lease=self.lease)
        client.call(member, "auth/enable")
        self.root = Client(self.context, "root")

    def upgrade(self, program):
        wanted = release_of(program)
        for member in self.members:
            member.terminate(SECONDS)
        for member in self.members:
            self.start(member, program)

        def version(member):
            with contextlib.closing(http.client.HTTPSConnection(member.endpoint, context=self.context)) as connection:
                connection.request("GET", "/version")
                return json.load(connection.getresponse())["etcdcluster"]

        for member in self.members:
            self.root.insist(member, "kv/range", key=b64("ready"))
            wait_until(lambda member=member: version(member).startswith(wanted), SECONDS)

    def serving(self):
        """The members whose program has the majority."""
        ours = [member for member in self.members if member.binary == METASTORE]
        return ours if 2 * len(ours) > len(self.members) else [one for one in self.members if one not in ours]

    def leads(self, member):
        if member not in self.serving():
            return False
        self.root.insist(member, "kv/range", key=b64("ready"))
        status = self.root.insist(member, "maintenance/status")
        return status.get("leader") == status["header"]["member_id"]

    def swap_all(self, program, leader_at):
        for step in range(len(self.members)):
            left = [member for member in self.members if member.binary != program]
            self.prng.shuffle(left)
            member = next((one for one in left if self.leads(one) == (step == leader_at)), left[0])
            if self.prng.random() < 0.5 and (IS_ALL or member.binary == METASTORE):
                member.terminate(SECONDS)
            member.kill()
            if program != METASTORE:
                done = subprocess.run([METASTORE, "revert", f"--data-dir={member.data_directory}", *member.log_flags],
                                      capture_output=True, text=True, check=False)
                self.assertEqual((0, ""), (done.returncode, done.stderr))
            self.start(member, program)
            if step == 0 and program == METASTORE:
                waits = f"1 of {len(self.members)} members runs MetaStore; {len(self.members) // 2 + 1} are needed"
                wait_until(lambda member=member, waits=waits: waits in member.log(), SECONDS)
            self.wait_for_service()
            if self.prng.random() < (0.7 if IS_ALL else 0.3):
                victim = self.prng.choice(self.members)
                victim.kill()
                self.start(victim, victim.binary)
                self.wait_for_service()

    def wait_for_service(self):
        for member in self.serving():
            self.root.insist(member, "kv/range", key=b64("ready"))
        self.load.wait_for_writes()
        for member in self.members:
            self.assertIsNone(member.process.poll(), member.log()[-3000:])

    def identity(self):
        answer = self.root.insist(self.members[0], "cluster/member/list")
        return answer["header"]["cluster_id"], sorted(answer["members"], key=lambda member: member["ID"])

    def hash_of(self, member, revision):
        # The JSON routes of older releases lack HashKV.
        answer = subprocess.check_output(
            ["etcdctl", f"--endpoints=https://{member.endpoint}", f"--cacert={self.authority_file}", "--user=root:pw",
             "--dial-timeout=30s", "--command-timeout=30s", "endpoint", "hashkv", f"--rev={revision}", "-w", "json"])
        return json.loads(answer)[0]["HashKV"]["hash"]

    def check_members_agree(self):
        revision = self.root.insist(self.members[0], "kv/range", key=b64("ready"))["header"]["revision"]
        hashes = set()
        for member in self.members:
            self.root.insist(member, "kv/range", key=b64("ready"))
            hashes.add(self.hash_of(member, revision))
            self.assertNotIn("alarms", self.root.insist(member, "maintenance/alarm"), member.log()[-3000:])
            lease = self.root.insist(member, "lease/timetolive", ID=self.lease, keys=True)
            self.assertEqual([b64("leased")], lease["keys"])
            with self.assertRaisesRegex(Refused, "user name is empty"):
                Client(self.context).call(member, "kv/range", **PREFIX)
        self.assertEqual(1, len(hashes))
        # Both programs must give one hash for a revision.
        self.hashes[revision] = hashes.pop()
        self.assertEqual(self.hashes, {at: self.hash_of(self.members[0], at) for at in self.hashes})

    def swap_cluster(self, count, leader_at):
        self.start_cluster(count)
        self.make_users_and_lease()
        for program in ETCDS[1:]:
            self.upgrade(program)
        self.load = Load(self.context, self.members, self.prng.random())
        self.scope.callback(self.load.stop)
        self.wait_for_service()
        identity, self.hashes = self.identity(), {}
        self.check_members_agree()
        for program in [METASTORE] + ([] if release_of(ETCDS[-1]) == "3.4" else [ETCDS[-1], METASTORE]):
            self.swap_all(program, leader_at)
            self.assertEqual(identity, self.identity())
            self.check_members_agree()

        self.load.stop_writing()
        answer = self.root.insist(self.members[0], "kv/put", key=b64(KEYS[0]), value=b64("end"))
        last = int(answer["header"]["revision"])
        wait_until(lambda: all(events and events[-1][0] >= last for events in self.load.watches), SECONDS)
        history = self.load.watches[0]
        # Revision 2 is the put of the leased key.
        self.assertEqual(list(range(3, last + 1)), [event[0] for event in history])
        for events in self.load.watches:
            self.assertTrue(events == history)
        check_linearizable(self, history, self.load.operations)
        for member in self.members:
            self.assertIn("initial corruption checking passed", member.log())

    def test_no_write_is_lost_and_no_event_repeated(self):
        orders = [(size, at) for size in (3, 5) for at in range(size)] if IS_ALL else [(3, 1)]
        for count, leader_at in orders:
            with self.subTest(members=count, leader_at=leader_at), contextlib.ExitStack() as self.scope:
                self.prng = random.Random(f"{count} {leader_at}")
                self.swap_cluster(count, leader_at)
                print(f"{count} members, leader at {leader_at}: {len(self.load.operations)} operations", flush=True)


def release_of(etcd):
    return ".".join(subprocess.check_output([etcd, "--version"], text=True).split()[2].split(".")[:2])


if __name__ == "__main__":
    ETCDS = [etcd_programs(path)[0] for path in ETCD_PATHS]
