"""Conditions in the field: a member that cannot be dialed, a stop during slow calls, and a client that waits for the
progress of a watch."""

import contextlib
import functools
import itertools
import json
import os
import signal
import socket
import time
import unittest

from tests.integration.frames import Connection, exchange, field, prefixed
from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import HOST, Cluster, Server, etcdctl, eventually, free_ports
from tests.options import METASTORE
from tests.waiting import wait_until

# The request timeout is 105 s then, and so is the longest stop.
PATIENT = ["--election-timeout=50000"]
# Without calls, a member waits for its clients for a second.
LONGER_THAN_AN_IDLE_STOP = 1.5


class Undialable(unittest.TestCase):
    def hide(self, cluster, *flags):
        """Restarts a follower, which listens elsewhere than at its URL and has missed a write."""
        leader = cluster.leader()
        hidden = next(member for member in cluster.members if member is not leader)
        hidden.terminate()
        self.assertEqual(0, eventually(lambda: etcdctl(leader.endpoint, "put", "missed", "1"))[0])
        [hidden.peer_listen_port] = free_ports(1)
        hidden.arguments += flags
        return leader, hidden.start(wait=False)

    def test_a_member_that_can_only_dial_serves_and_warns(self):
        self.check_service(Cluster(METASTORE))

    def test_the_same_with_tls(self):
        self.check_service(Cluster(METASTORE, arguments=["--peer-auto-tls"], peer_scheme="https"))

    def check_service(self, cluster):
        with cluster:
            leader, hidden = self.hide(cluster)
            hidden.wait_ready()
            self.assertEqual(0, eventually(lambda: etcdctl(hidden.endpoint, "put", "large", stdin="v" * 500_000))[0])
            self.assertEqual("missed\n1\n", etcdctl(hidden.endpoint, "get", "missed")[1])
            self.assertIn("a peer cannot dial this member", hidden.log())
            self.assertIn("cannot dial a peer", leader.log())

    def test_a_caller_with_another_name_is_told_why_it_gets_no_messages(self):
        with Cluster(METASTORE) as cluster:
            leader, hidden = self.hide(cluster, "--name=copy")
            wait_until(lambda: "another --name" in hidden.log() and "another --name" in leader.log())
            self.assertNotIn("cannot dial a peer", leader.log())


class Stop(unittest.TestCase):
    def begin_stop(self, server):
        server.signal(signal.SIGTERM)
        wait_until(lambda: "shutting down" in server.log())
        time.sleep(LONGER_THAN_AN_IDLE_STOP)

    def test_a_request_that_is_still_arriving_is_served(self):
        body = json.dumps({"key": b64("late"), "value": b64("v")}).encode()
        with Server(METASTORE, PATIENT) as server, socket.create_connection((HOST, server.client_port)) as client:
            client.sendall(b"POST /v3/kv/put HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n" % len(body) + body[:5])
            self.assertEqual(0, etcdctl(server.endpoint, "get", "late")[0])
            self.begin_stop(server)
            client.sendall(body[5:])
            with client.makefile("rb") as response:
                self.assertRegex(response.read(), rb"(?s)^HTTP/1.1 200 .*Connection: close")
            self.assertEqual(0, server.process.wait(timeout=60))

    def test_a_backup_and_a_list_that_are_read_slowly_are_finished(self):
        with Server(METASTORE, PATIENT) as server:
            for number in range(30):
                HttpClient(self, server.endpoint).request("PUT", f"/keys/{number}", b"v" * 1_000_000)
            for path, request in ((b"Maintenance/Snapshot", b""), (b"KV/Range", field(1, b"\0") + field(2, b"\0"))):
                with self.subTest(path), contextlib.closing((client := Connection(server.client_port)).socket):
                    call = client.call(path, prefixed(request))
                    exchange([client], lambda _, call=call: call.bytes > 0)
                    client.expects_stop = True
                    self.begin_stop(server)
                    exchange([client], lambda _, call=call: call.has_ended, seconds=60)
                    self.assertGreater(call.bytes, 30_000_000)
                self.assertEqual(0, server.process.wait(timeout=60))
                os.remove(server.log_path)
                server.start()

    def test_a_watch_that_is_not_read_does_not_delay_a_stop(self):
        with Server(METASTORE, PATIENT) as server:
            client = Connection(server.client_port)
            self.addCleanup(client.socket.close)
            watch = client.call(b"Watch/Watch", prefixed(field(1, field(1, b"key"))), ends=False)
            exchange([client], lambda _: watch.messages > 0)
            for _ in range(20):
                HttpClient(self, server.endpoint).request("PUT", "/keys/key", b"v" * 1_000_000)
            self.assertEqual(0, server.terminate(seconds=60))


class Progress(unittest.TestCase):
    def is_notified(self, watched, reader, conflicts=False):
        """A stream follows the reads only for a second, so a slow machine needs several attempts."""
        client = Connection(watched.client_port)
        with client.socket:
            requests = prefixed(field(1, field(1, b"quiet"))) + prefixed(field(3, b"")) * 2
            watch = client.call(b"Watch/Watch", requests, ends=False)
            exchange([client], lambda _: watch.messages >= 3)
            HttpClient(self, reader.endpoint).request("PUT", "/keys/busy", b"v")
            # The txn creates the key unless it exists.
            txn = field(1, field(3, b"busy")) + field(2, field(2, field(1, b"busy")))
            path, request = (b"KV/Txn", txn) if conflicts else (b"KV/Range", field(1, b"busy"))
            with (other := Connection(reader.client_port)).socket:
                caller = client if reader is watched else other
                read = caller.call(path, prefixed(request))
                exchange([caller], lambda _: read.has_ended)
            for _ in range(2):
                call = client.call(b"Maintenance/Status", prefixed(b""))
                exchange([client], lambda _, call=call: call.has_ended)
            return watch.messages > 3

    def test_a_watch_that_keeps_asking_is_notified_after_a_read_or_a_failed_txn_at_any_member(self):
        with Cluster(METASTORE) as cluster:
            for case in itertools.product(cluster.members, cluster.members, (False, True)):
                wait_until(functools.partial(self.is_notified, *case))

    def test_a_flag_turns_that_off(self):
        with Server(METASTORE, ["--eager-watch-progress=false"]) as server:
            self.assertFalse(self.is_notified(server, server))
            self.assertFalse(self.is_notified(server, server, conflicts=True))
