"""Hostile clients on the peer port of a real process that leads a cluster. During an attack its memory may grow little,
its log stays short, and clients are served. Some attacks need a valid hello: they replay recorded ones. A member of
another cluster and an etcd process connect by themselves."""

import json
import socket
import struct
import subprocess
import time
import unittest

from tests.integration import attacks
from tests.integration.attacks import PUTS, attacked
from tests.integration.frames import greeting
from tests.integration.hostile_test import call
from tests.integration.servers import HOST, Cluster, Server, etcdctl, free_ports
from tests.options import ETCD, LOAD_CLIENT, METASTORE
from tests.waiting import READY_SECONDS, wait_until

GROWTH_MAX = 64 << 20
REJECTED = '"rejected connection on peer endpoint"'
REFUSED = '"no connection to a peer: refused"'
HEADER_BYTES = 16
HELLO, MESSAGE = 1, 4
FRAME_BYTES_MAX = 8 << 20


def frame_header(kind, length):
    """The header of a frame whose payload is missing or does not match."""
    return struct.pack("<IIQ", length, kind, 0)


class Listener:
    """Listens on a member's peer port before the member starts, and records the hellos of others."""

    def __init__(self, port):
        self.listener = socket.create_server((HOST, port))
        self.listener.settimeout(READY_SECONDS)
        self.hellos = []

    def hear(self, count):
        """Returns the next `count` new hellos. Each connection of a member's run has its own."""
        heard = len(self.hellos)
        while len(self.hellos) < heard + count:
            with self.listener.accept()[0] as one:
                one.settimeout(READY_SECONDS)
                said = b""
                while len(said) < HEADER_BYTES or len(said) < HEADER_BYTES + int.from_bytes(said[:4], "little"):
                    piece = one.recv(4096)
                    if not piece:
                        break
                    said += piece
            if said[4:5] == bytes([HELLO]) and said not in self.hellos:
                self.hellos.append(said)
        return self.hellos[heard:]

    def close(self):
        self.listener.close()


class Attack(attacks.Attack):
    def __init__(self, port, members, foreigners):
        """Recorded hellos of a stopped member and of a member of another cluster, for both lanes."""
        super().__init__(port)
        self.members = members
        self.foreigners = foreigners

    def begin(self, said):
        one = self.connect()
        one.settimeout(5)
        self.send(one, said)
        return one

    def garbage(self):
        self.close()
        for length in range(1, 20_000, 1_000):
            self.begin(self.random.randbytes(length))

    def clients(self):
        self.close()
        for _ in range(10):
            self.begin(greeting() + call(1, b"/etcdserverpb.KV/Range", b"\x0a\x05list/"))
            self.begin(b"GET /health HTTP/1.1\r\nhost: a\r\n\r\n")
            self.begin(b"GET /" + b"x" * 1_000_000)

    def half_hellos(self):
        if len(self.open) > 400:
            self.close()
        for _ in range(40):
            hello = self.random.choice(self.members)
            self.begin(hello[:self.random.randrange(len(hello))])

    def many_silent_connections(self):
        self.close()
        for _ in range(500):
            self.connect()

    def members_of_another_cluster(self):
        self.close()
        for _ in range(20):
            for hello in self.foreigners:
                self.begin(hello + bytes(100_000))

    def invalid_frames_before_the_hello(self):
        self.close()
        for kind in (0, HELLO, MESSAGE, 7, 99):
            for length in (0, 1_024, 1_025, FRAME_BYTES_MAX, 0xFFFF_FFFF):
                self.begin(frame_header(kind, length) + bytes(100_000))

    def invalid_frames_after_the_hello(self):
        """After a valid hello: a frame that is too long, one that never ends, and one that cannot be read."""
        self.close()
        for hello in self.members:
            for said in (frame_header(MESSAGE, 0xFFFF_FFFF), frame_header(MESSAGE, 1_000) + bytes(1_000),
                         frame_header(MESSAGE, FRAME_BYTES_MAX) + bytes(FRAME_BYTES_MAX - 1)):
                self.begin(hello + said)

    def many_hellos(self):
        self.close()
        for _ in range(100):
            for hello in self.members:
                self.begin(hello)


class HostilePeers(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(METASTORE)
        cls.addClassCleanup(cls.cluster.__exit__)
        cls.victim, cls.follower, dead = cls.cluster.members
        listener = Listener(cls.victim.peer_port)
        cls.foreigner = Server(METASTORE, ["--initial-cluster-token=other"], name="m9", ports=free_ports(2))
        cls.addClassCleanup(cls.foreigner.__exit__)
        cls.foreigner.initial_cluster += f",m1={cls.victim.peer_url}"
        cls.foreigner.start(wait=False)
        cls.foreign_hellos = listener.hear(2)
        dead.start(wait=False)
        cls.dead_hellos = listener.hear(2)
        cls.follower.start(wait=False)
        listener.close()
        cls.began = time.monotonic()
        cls.victim.start(wait=False)
        for member in cls.cluster.members:
            member.wait_ready()
        cls.lead()
        dead.kill()

    @classmethod
    def lead(cls):
        endpoints = ",".join(member.endpoint for member in cls.cluster.members)
        while cls.cluster.leader() is not cls.victim:
            etcdctl(endpoints, "move-leader", f"{cls.cluster.status(cls.victim)['header']['member_id']:x}")

    @classmethod
    def healthy(cls):
        """The duration of puts through the follower, which forwards them to the victim. All must succeed."""
        puts = [f"requests={PUTS}", "in_flight=16", "keys=1000", "value=40"]
        done = subprocess.run([LOAD_CLIENT, cls.follower.endpoint, "put", *puts], capture_output=True, text=True,
                              timeout=170, check=False)
        assert done.returncode == 0, done.stderr
        report = json.loads(done.stdout)
        assert (report["errors"], report["revisions"]) == (0, PUTS), report
        # Without compaction, the history of these puts would grow like an attack's memory.
        revision = cls.cluster.status(cls.follower)["header"]["revision"]
        code, _, err = etcdctl(cls.follower.endpoint, "compact", str(revision))
        assert code == 0, err
        return report["seconds"]

    def under(self, name, rounds):
        attack = Attack(self.victim.peer_port, self.dead_hellos, self.foreign_hellos)
        growth = attacked(self.victim, attack, name, rounds, self.healthy)
        self.assertIsNone(self.victim.process.poll())
        self.assertLessEqual(growth, GROWTH_MAX)
        self.check_log()

    def check_log(self):
        minutes = int(time.monotonic() - self.began) // 60
        lines = [line for line in self.victim.log().splitlines() if REJECTED in line]
        self.assertLessEqual(1, len(lines))
        self.assertLessEqual(len(lines), 1 + minutes, "\n".join(lines))

    def test_garbage(self):
        self.under("garbage", 5)

    def test_clients(self):
        self.under("clients", 3)

    def test_half_hellos(self):
        self.under("half_hellos", 10)

    def test_many_silent_connections(self):
        self.under("many_silent_connections", 3)

    def test_members_of_another_cluster(self):
        self.under("members_of_another_cluster", 5)
        # The member of the other cluster keeps connecting. It is told the reason, and logs it once.
        wait_until(lambda: REFUSED in self.foreigner.log())
        refused = [line for line in self.foreigner.log().splitlines() if REFUSED in line]
        self.assertEqual(1, len(refused), refused)
        self.assertIn("correct its --initial-cluster or its --data-dir", refused[0])

    def test_invalid_frames_before_the_hello(self):
        self.under("invalid_frames_before_the_hello", 3)

    def test_invalid_frames_after_the_hello(self):
        self.under("invalid_frames_after_the_hello", 3)

    def test_many_hellos(self):
        self.under("many_hellos", 3)


class RealEtcd(unittest.TestCase):
    def test_an_etcd_that_connects_as_a_peer_is_refused_and_logged_once(self):
        with Server(METASTORE) as member:
            # With the same token, it would call the member's own id, and the member would exit as a second cluster.
            etcd = Server(ETCD, ["--initial-cluster-token=other"], name="etcd", ports=free_ports(2))
            self.addCleanup(etcd.__exit__)
            etcd.initial_cluster += f",m1={member.peer_url}"
            etcd.start(wait=False)
            wait_until(lambda: REJECTED in member.log() and "malformed HTTP" in etcd.log(),
                       describe=lambda: etcd.log()[-3000:])
            # etcd connects many times a second.
            time.sleep(1)
            lines = [line for line in member.log().splitlines() if REJECTED in line]
            self.assertEqual(1, len(lines), lines)
            self.assertIn("the caller runs etcd", lines[0])
            self.assertEqual((0, "OK\n", ""), etcdctl(member.endpoint, "put", "a", "1"))


class LateRequest(unittest.TestCase):
    def test_a_request_after_the_refusal_of_a_silent_caller_gets_no_answer(self):
        with Server(METASTORE, ["--limits=peer_hello_ms=500"]) as member:
            with socket.create_connection((HOST, member.peer_port), READY_SECONDS) as caller:
                self.assertIn(b"no hello came in time", caller.makefile("rb").read())
                caller.sendall(b"GET /version HTTP/1.1\r\nHost: x\r\n\r\n")
                self.assertEqual(etcdctl(member.endpoint, "put", "k", "v")[0], 0)
            self.assertEqual(member.terminate(), 0)
