"""Hostile clients against the real process. During each attack its memory stays bounded, and a healthy client sees no
error."""

import json
import resource
import socket
import struct
import subprocess
import time
import unittest

from tests.integration import attacks
from tests.integration.attacks import PUTS, attacked
from tests.integration.frames import PREFACE, field, frame, greeting, head, literal
from tests.integration.servers import HOST, Server, etcdctl
from tests.options import LOAD_CLIENT, METASTORE
from tests.waiting import wait_until

# Under a larger limit, the speed of the attacker would decide how much the server holds.
MEMORY_LIMIT = 320 << 20
GROWTH_MAX = 256 << 20


def data(stream, message, ends=True):
    body = b"\0" + struct.pack(">I", len(message)) + message
    pieces = [body[i:i + 16384] for i in range(0, len(body), 16384)]
    return b"".join(frame(0, int(ends and i == len(pieces) - 1), stream, piece) for i, piece in enumerate(pieces))


def call(stream, path, message):
    return frame(1, 4, stream, head(path)) + data(stream, message)


RANGE_ALL = b"\x0a\x05list/\x12\x05list0"


def hundred_puts(batch):
    """A TxnRequest."""
    return b"".join(field(2, field(2, field(1, b"list/%05d/%02d" % (batch, i)) + field(2, b"v" * 40)))
                    for i in range(100))


LIST_ALL = field(2, field(1, RANGE_ALL))
# Whether the version of each key is greater than 0.
COMPARE_ALL = field(1, b"\x08\x01" + field(3, b"list/") + field(64, b"list0"))


class Attack(attacks.Attack):
    def __init__(self, port):
        super().__init__(port)
        self.calls = {}

    def random_bytes(self):
        self.close()
        for start in (b"", PREFACE, greeting(), greeting() + frame(1, 4, 1, head(b"/etcdserverpb.KV/Range"))):
            for _ in range(10):
                self.send(self.connect(), start + self.random.randbytes(self.random.randrange(1, 20000)))

    def half_prefaces(self):
        if len(self.open) > 400:
            self.close()
        for _ in range(40):
            self.send(self.connect(), PREFACE[:self.random.randrange(1, len(PREFACE))])

    def resets(self):
        self.close()
        one, sent = self.connect(), greeting()
        for stream in range(1, 20001, 2):
            sent += frame(1, 4, stream, head(b"/etcdserverpb.KV/Range")) + frame(3, 0, stream, struct.pack(">I", 8))
        self.send(one, sent)

    def streams_without_end(self):
        """Streams with half a message each. They are never completed, and answers are never read."""
        if len(self.open) > 8:
            self.close()
        one, stream = self.connect(4096), 1
        if not self.send(one, greeting()):
            return
        for _ in range(50):
            sent = b""
            for _ in range(200):
                sent += frame(1, 4, stream, head(b"/etcdserverpb.KV/Put"))
                sent += frame(0, 0, stream, b"\0" + struct.pack(">I", 100000) + bytes(8000))
                stream += 2
            if not self.send(one, sent):
                return

    def large_messages_in_turn(self):
        """Each stream of a connection gets one large message, and stays open. Its buffer must not stay."""
        one = self.connect()
        one.settimeout(20)
        self.send(one, greeting())
        # A request for progress, with a field that the server does not know.
        message = field(3, b"") + field(15, bytes(900_000))
        for stream in range(1, 800, 2):
            opening = frame(1, 4, stream, head(b"/etcdserverpb.Watch/Watch"))
            assert self.send(one, opening + data(stream, message, ends=False))

    def requests_by_http2(self):
        """Lists as JSON lines, and pages of metrics, that are never read."""
        one = self.connect(4096)
        self.send(one, greeting(0x7FFFFFFF) + b"".join(
            frame(1, 5, 2 * i + 1, b"\x82\x86" + literal(b":path", b"/metrics" if i % 50 else b"/keys/list/?prefix"))
            for i in range(20_000)))

    def never_reading(self):
        """Calls whose answers are never read."""
        if len(self.open) > 8:
            self.close()
        one = self.connect(4096)
        self.send(one, greeting(0x7FFFFFFF))
        for batch in range(20):
            sent = b"".join(call(2 * (batch * 500 + i) + 1, b"/no.Service/Method", b"x") for i in range(500))
            if not self.send(one, sent):
                return

    def slow_loris(self):
        if len(self.open) > 400:
            self.close()
        block = head(b"/etcdserverpb.KV/Range")
        for i in range(40):
            half = b"GET /health HTTP/1.1\r\nx: " if i % 2 else greeting() + frame(1, 0, 1, block)
            self.send(self.connect(), half)
        for i, one in enumerate(self.open):
            self.send(one, b"a" if (i % 40) % 2 else frame(9, 0, 1, literal(b"x", b"y")))

    def huge_headers(self):
        self.close()
        for _ in range(4):
            sent = greeting() + frame(1, 0, 1, head(b"/etcdserverpb.KV/Range"))
            for _ in range(100):
                sent += frame(9, 0, 1, literal(b"x" * 100, b"y" * 120) * 70)
            self.send(self.connect(), sent)
            self.send(self.connect(), b"GET /" + b"x" * 2000000 + b" HTTP/1.1\r\n\r\n")

    def calls_without_end(self):
        """Thousands of calls at once on each of several connections, which read answers only now and then."""
        while len(self.open) < 8:
            one = self.connect()
            self.send(one, greeting(0x7FFFFFFF))
            self.calls[one] = 1
        for one in self.open:
            begin = self.calls[one]
            self.calls[one] += 4000
            sent = b"".join(call(stream, b"/etcdserverpb.KV/Range", b"\x0a\x05list/")
                            for stream in range(begin, begin + 4000, 2))
            if not self.send(one, sent):
                self.close()
                return
            try:
                while len(one.recv(1 << 20)) == 1 << 20:
                    pass
            except OSError:
                pass

    def watches_without_end(self):
        """Hundreds of watch streams of all keys. Each gets every put, and none is read."""
        if len(self.open) > 8:
            self.close()
        one = self.connect(4096)
        self.send(one, greeting(0x7FFFFFFF))
        create = b"\x0a\x06\x0a\x01\0\x12\x01\0"
        message = b"\0" + struct.pack(">I", len(create)) + create
        self.send(one, b"".join(frame(1, 4, stream, head(b"/etcdserverpb.Watch/Watch")) + frame(0, 0, stream, message)
                                for stream in range(1, 201, 2)))

    def lists_to_stalled_readers(self):
        """Ten lists of all keys at once, each to a reader that reads nothing."""
        if len(self.open) >= 60:
            self.close()
        for _ in range(10):
            self.send(self.connect(4096), greeting(0x7FFFFFFF) + call(1, b"/etcdserverpb.KV/Range", RANGE_ALL))

    def transactions_of_lists(self):
        """Transactions of 128 lists or 128 comparisons of all keys. Half of them go through the log."""
        if len(self.open) >= 60:
            self.close()
        # Deleting a missing key adds no revision to those that the healthy client counts.
        write = field(2, field(3, field(1, b"mine")))
        kinds = (LIST_ALL * 127, COMPARE_ALL * 128, LIST_ALL * 127 + write, COMPARE_ALL * 128 + write)
        self.send(self.connect(4096), greeting(0x7FFFFFFF) + b"".join(
            call(2 * i + 1, b"/etcdserverpb.KV/Txn", kinds[i % 4]) for i in range(16)))

    def watches_of_long_keys(self):
        """Watches of keys of 1.5 MB that never get an event."""
        if len(self.open) > 8:
            self.close()
        one = self.connect()
        self.send(one, greeting(0x7FFFFFFF) + frame(1, 4, 1, head(b"/etcdserverpb.Watch/Watch")))
        one.settimeout(20)
        for i in range(100):
            if not self.send(one, data(1, field(1, field(1, b"%03d" % i * 500000)), ends=False)):
                return


class Hostile(unittest.TestCase):
    server: Server

    @classmethod
    def setUpClass(cls):
        # The request timeout is 105 s then. On a busy machine, the log entries of an attack take more than 7 s.
        cls.server = Server(METASTORE, [f"--memory-limit={MEMORY_LIMIT}", "--election-timeout=50000"])
        cls.addClassCleanup(cls.server.__exit__)
        cls.server.start()
        cls.healthy()
        attack = Attack(cls.server.client_port)
        one = attack.connect()
        path = b"/etcdserverpb.KV/Txn"
        one.settimeout(60)
        one.sendall(greeting() + b"".join(call(2 * i + 1, path, hundred_puts(i)) for i in range(1000)))
        get = ["get", "list/", "--prefix", "--limit=1", "-w", "json"]
        wait_until(lambda: '"count":100000' in etcdctl(cls.server.endpoint, *get)[1], 60)
        attack.close()
        cls.healthy()

    @classmethod
    def healthy(cls):
        """All puts of a healthy client must succeed."""
        puts = [f"requests={PUTS}", "in_flight=16", "keys=1000", "value=40"]
        done = subprocess.run([LOAD_CLIENT, cls.server.endpoint, "put", *puts], capture_output=True, text=True,
                              timeout=170, check=False)
        assert done.returncode == 0, done.stderr
        report = json.loads(done.stdout)
        assert (report["errors"], report["revisions"]) == (0, PUTS), report
        # Without compaction, the history of these puts would grow like an attack's memory.
        probe = json.loads(cls.patiently("get", "none", "--consistency=s", "-w", "json"))
        cls.patiently("compact", str(probe["header"]["revision"]))

    @classmethod
    def patiently(cls, *words):
        """The five seconds of etcdctl are too few on a machine that the attacks keep busy."""
        code, out, err = etcdctl(cls.server.endpoint, "--dial-timeout=160s", "--command-timeout=160s", *words,
                                 seconds=170)
        assert code == 0, err
        return out

    def under(self, name, rounds):
        growth = attacked(self.server, Attack(self.server.client_port), name, rounds, self.healthy)
        self.assertIsNone(self.server.process.poll())
        self.assertLessEqual(growth, GROWTH_MAX)

    def test_random_bytes(self):
        self.under("random_bytes", 3)

    def test_half_prefaces(self):
        self.under("half_prefaces", 6)

    def test_resets(self):
        self.under("resets", 3)

    def test_streams_without_end(self):
        self.under("streams_without_end", 3)

    def test_large_messages_in_turn(self):
        self.under("large_messages_in_turn", 1)

    def test_requests_by_http2(self):
        self.under("requests_by_http2", 3)

    def test_never_reading(self):
        self.under("never_reading", 3)

    def test_slow_loris(self):
        self.under("slow_loris", 6)

    def test_huge_headers(self):
        self.under("huge_headers", 3)

    def test_calls_without_end(self):
        self.under("calls_without_end", 3)

    def test_watches_without_end(self):
        self.under("watches_without_end", 3)

    def test_transactions_of_lists(self):
        self.under("transactions_of_lists", 3)

    def test_watches_of_long_keys(self):
        self.under("watches_of_long_keys", 3)

    def test_lists_to_stalled_readers(self):
        self.under("lists_to_stalled_readers", 4)


class Descriptors(unittest.TestCase):
    def test_without_descriptors_old_clients_are_served_and_accepting_does_not_spin(self):
        server = Server(METASTORE, wrapper=["prlimit", "--nofile=64"])
        with server:
            old = socket.create_connection((HOST, server.client_port), timeout=20)
            new = [socket.create_connection((HOST, server.client_port), timeout=20) for _ in range(100)]
            for _ in range(3):
                old.sendall(b"GET /version HTTP/1.1\r\nhost: a\r\n\r\n")
                self.assertIn(b"200", old.recv(4096))
            before = self.turns(server)
            for one in new:
                one.close()
            self.assertLess(before, 1000)
            self.assertEqual(0, etcdctl(server.endpoint, "put", "a", "1")[0])
            old.sendall(b"GET /version HTTP/1.1\r\nhost: a\r\n\r\n")
            self.assertIn(b"200", old.recv(4096))
            old.close()

    def turns(self, server):
        """The CPU time of half a second, in ticks times 100. A spinning accept loop would use all of it."""
        def ticks():
            with open(f"/proc/{server.process.pid}/stat") as stat:
                fields = stat.read().rsplit(")", 1)[1].split()
            return int(fields[11]) + int(fields[12])
        begun = ticks()
        time.sleep(0.5)
        return (ticks() - begun) * 100


if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
