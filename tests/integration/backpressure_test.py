"""Ordinary work that is large, against the real process: it is slowed down, and never cut off.

Options: [--times N] [TEST...]

Without N the work is small, and so are the limits. With N the limits are the defaults, and the work is N times a large
real one. Each test then prints its time and the member's peak memory."""

import concurrent.futures
import contextlib
import itertools
import json
import re
import resource
import shutil
import socket
import subprocess
import time
import unittest
import urllib.request
from pathlib import Path

from tests.integration.frames import Connection, exchange, field, prefixed
from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import HOST, Server, free_ports
from tests.leftovers import temporary_directory
from tests.options import LOAD_CLIENT, METASTORE, option
from tests.waiting import wait_until

TIMES = option("--times", 0, type=int)
BUDGET = 96 << 20 if TIMES else 8 << 20
WATCH_KEY = prefixed(field(1, field(1, b"key")))


def scaled(small, real):
    return real * TIMES if TIMES else small


def put(value_bytes, key=b"key"):
    return prefixed(field(1, key) + field(2, bytes(value_bytes)))


def is_established(connection):
    return connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1) == b"\1"


class Backpressure(unittest.TestCase):
    def start(self, *arguments, limits="", **options):
        small = [] if TIMES else [f"--limits=clients_bytes_max={BUDGET},client_stall_ms=3600000{limits}"]
        self.server = self.enterContext(Server(METASTORE, [*small, "--quota-backend-bytes=-1", *arguments], **options))
        self.http = HttpClient(self, self.server.endpoint)
        self.resident, self.began = self.server.resident(), time.monotonic()

    def connect(self, count=1):
        connections = [Connection(self.server.client_port) for _ in range(count)]
        for one in connections:
            self.addCleanup(one.socket.close)
        return connections

    def calls(self, connections, count, path, body):
        """Makes `count` calls at once, and returns them when all have succeeded."""
        calls = [connections[i % len(connections)].call(path, body) for i in range(count)]
        exchange(connections, lambda one: one.ended == len(one.calls))
        return calls

    def metrics(self):
        return self.http.request("GET", "/metrics")[1]

    def growth(self):
        return self.server.resident("VmHWM") - self.resident

    def tearDown(self):
        if TIMES:
            cpu = float(re.findall(rb"^process_cpu_seconds_total (.*)", self.metrics(), re.M)[0])
            print(f"{self.id()}: {time.monotonic() - self.began:.1f} s, {cpu:.1f} s of the member's CPU,",
                  f"{self.growth() >> 20} MiB more", flush=True)

    def assert_no_limit_was_reached(self):
        self.assertNotIn("a limit was reached", self.server.log())

    def test_one_value_reaches_many_watchers(self):
        self.start()
        watchers = self.connect(scaled(50, 150))
        calls = [one.call(b"Watch/Watch", WATCH_KEY, ends=False) for one in watchers]
        exchange(watchers, lambda one: one.messages == 1)
        self.calls(self.connect(), 1, b"KV/Put", put(1_000_000))
        exchange(watchers, lambda one: one.messages == 2)
        self.assertGreater(min(call.bytes for call in calls), 1_000_000)
        self.assertLess(self.growth(), 3 * BUDGET)
        self.assert_no_limit_was_reached()

    def test_memory_goes_back_after_a_compaction(self):
        """Small and large values lie in different kinds of memory."""
        self.start(f"--value-cache-bytes={4 << 30}", limits=",log_entries_kept=10")
        for value in 2_000, 12_000:
            stored = scaled(100, 800) << 20
            subprocess.run([LOAD_CLIENT, self.server.endpoint, "fill", f"keys={stored // value}", f"value={value}",
                            "in_flight=2"], capture_output=True, check=True)
            full = self.server.resident("RssAnon")
            self.assertGreater(full, stored)
            deleted = self.http.call("kv/deleterange", key=b64("/"), range_end=b64("0"))
            self.http.call("kv/compaction", revision=deleted["header"]["revision"], physical=True)
            wait_until(lambda kept=full - 0.8 * stored: self.server.resident("RssAnon") < kept)

    def test_many_large_puts_at_once(self):
        self.start()
        count = scaled(30, 200)
        for connections in 1, count:
            self.calls(self.connect(connections), count, b"KV/Put", put(1_400_000))
            revision = self.http.call("kv/range", key=b64("none"))["header"]["revision"]
            self.http.call("kv/compaction", revision=revision, physical=True)
        self.assertEqual(int(revision), 2 * count + 1)
        self.assert_no_limit_was_reached()

    def test_many_large_puts_at_once_by_http(self):
        self.start()
        body = json.dumps({"key": b64("key"), "value": b64(bytes(1_400_000))}).encode()
        head = b"POST /v3/kv/put HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n" % len(body)
        clients = [self.enterContext(socket.create_connection((HOST, self.server.client_port), timeout=120))
                   for _ in range(scaled(10, 200))]
        # All begin before one is complete, so most of them find no room.
        for one in clients:
            one.sendall(head)
        with concurrent.futures.ThreadPoolExecutor(len(clients)) as threads:
            answers = threads.map(lambda one: one.sendall(body) or one.recv(15), clients)
            self.assertEqual(set(answers), {b"HTTP/1.1 200 OK"})
        self.assert_no_limit_was_reached()

    def test_many_large_gets_at_once(self):
        self.start()
        self.calls(self.connect(), 1, b"KV/Put", put(1_400_000))
        count = scaled(100, 200)
        for connections in 1, count:
            calls = self.calls(self.connect(connections), count, b"KV/Range", prefixed(field(1, b"key")))
            self.assertGreater(min(call.bytes for call in calls), 1_400_000)
        self.assertLess(self.growth(), 2 * BUDGET + (32 << 20))
        self.assert_no_limit_was_reached()

    def test_idle_streams_leave_room_for_other_calls(self):
        self.start()
        count = scaled(6_000, 60_000)
        connections = self.connect(2)
        for i in range(count):
            connections[i % 2].call(b"Watch/Watch", WATCH_KEY, ends=False)
        exchange(connections, lambda one: one.messages == count // 2)
        self.calls(self.connect(), 1, b"KV/Put", put(1_000))
        exchange(connections, lambda one: one.messages == count)
        self.assert_no_limit_was_reached()

    def test_many_watchers_and_the_refusal_of_one_more(self):
        self.start(limits=",watchers_bytes_max=3000000")
        count = scaled(10_000, 300_000)
        connections = self.connect(10)
        for number, one in enumerate(connections):
            keys = (b"/service/%d/%08d" % (number, i) for i in range(count // 10))
            one.call(b"Watch/Watch", b"".join(prefixed(field(1, field(1, key))) for key in keys), ends=False)
        exchange(connections, lambda one: one.messages == count // 10)
        self.assertIn(b"\netcd_debugging_mvcc_watcher_total %d\n" % count, self.metrics())
        self.assert_no_limit_was_reached()
        refusal = self.http.open("POST", "/v3/watch", {"create_request": {"key": b64(bytes(1_000_000))}}).readline()
        if not TIMES:
            self.assertIn(b"--limits=watchers_bytes_max", refusal)
            self.assertIn(b'_limit_reached_total{limit="watchers_bytes_max"} 1\n', self.metrics())

    def test_readers_that_pause_get_everything(self):
        self.start(limits=",client_deadline_ms=1000")
        for i in range(20):
            self.http.put_all([f"key{i}"], bytes(1_000_000))
        readers = self.connect(2)
        calls = [readers[0].call(b"KV/Range", prefixed(field(1, b"key") + field(2, b"kez"))),
                 readers[1].call(b"Maintenance/Snapshot", prefixed(b""))]
        exchange(readers, lambda one: one.calls[1].bytes > 0 or one.write())
        time.sleep(scaled(2.2, 75))
        exchange(readers, lambda one: one.ended == 1)
        self.assertGreater(min(call.bytes for call in calls), 20_000_000)
        self.assert_no_limit_was_reached()

    def test_stalled_readers_are_closed_when_their_memory_is_needed(self):
        self.start(limits=",client_stall_ms=200")
        # Gets of one key would share its value, and never fill the pool.
        keys = [b"key%d" % number for number in range(scaled(10, 100))]
        for key in keys:
            self.calls(self.connect(), 1, b"KV/Put", put(1_400_000, key))
        # From here on, the peak of the memory is the readers' alone. Source: proc_pid_clear_refs(5).
        Path(f"/proc/{self.server.process.pid}/clear_refs").write_text("5", encoding="ascii")
        self.resident = self.server.resident()
        for one, key in zip(readers := self.connect(scaled(30, 200)), itertools.cycle(keys)):
            one.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            one.call(b"KV/Range", prefixed(field(1, key)))
            one.write()
        # The kernel takes a reader's first bytes. So the member may find that it is slow before it has stalled.
        line = json.loads(wait_until(lambda: re.findall(".* bytes that others need.*", self.server.log()))[0])
        wait_until(lambda: not all(is_established(one.socket) for one in readers))
        self.assertEqual(line["raise-with"], "--limits=clients_bytes_max=N")
        self.assertRegex(line["client"], r"^127\.[\d.]+:\d+$")
        self.assertLess(self.growth(), 2 * BUDGET + (32 << 20))

    def test_many_connections_and_probes_beyond_their_limit(self):
        probes = f"http://{HOST}:{free_ports(1)[0]}"
        count = scaled(300, 11_000)
        self.start(f"--listen-metrics-urls={probes}", limits=",connections_max=400")
        self.calls(self.connect(count), count, b"KV/Range", prefixed(field(1, b"key")))
        self.assertEqual(self.http.request("GET", "/health")[0], 200)
        self.assert_no_limit_was_reached()
        if not TIMES:
            self.connect(250)
            wait_until(lambda: "--limits=connections_max=N" in self.server.log())
        for page in "/health", "/livez", "/readyz", "/metrics":
            with urllib.request.urlopen(probes + page, timeout=60) as answer:
                self.assertEqual(answer.status, 200)

    def test_a_small_store_fits_a_small_disk(self):
        part = 1 if TIMES else 16
        disk = self.enterContext(temporary_directory())
        size = max(TIMES, 1) * (1000 << 20) // part
        mounted = subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size}", "metastore-test", disk],
                                 capture_output=True, text=True, check=False)
        if mounted.returncode != 0:
            self.skipTest(f"no file system can be mounted here: {mounted.stderr.strip()}")
        self.addCleanup(subprocess.run, ["umount", disk], check=True)
        segment = (64 << 20) // part
        self.start(limits=f",wal_segment_bytes={segment},mark_bytes={segment},log_bytes_max={segment}", directory=disk)
        keys, least_free = 120 * max(TIMES, 1), size
        writer = self.connect()
        for _ in range(25):
            for key in range(keys):
                self.calls(writer, 1, b"KV/Put", prefixed(field(1, b"%d" % key) + field(2, bytes(500_000 // part))))
            revision = self.http.call("kv/range", key=b64("none"))["header"]["revision"]
            self.http.call("kv/compaction", revision=revision, physical=True)
            least_free = min(least_free, shutil.disk_usage(disk).free)
        print(f"{least_free >> 20} of {size >> 20} MiB stayed free", flush=True)
        self.assertEqual(self.server.terminate(60), 0)
        self.server.start()
        listed = self.http.call("kv/range", key=b64("0"), range_end=b64(":"), count_only=True)
        self.assertEqual(int(listed["count"]), keys)

    def test_large_puts_go_on_beside_a_client_that_polls(self):
        """Only N measures: the rate of the puts and the latency of the polls, alone and together."""
        self.start()

        def report(measured, beside=None):
            with contextlib.ExitStack() as stack:
                if beside:
                    other = stack.enter_context(subprocess.Popen([*client, *beside, "requests=1000000000"]))
                    stack.callback(other.kill)
                done = json.loads(subprocess.run([*client, *measured], capture_output=True, check=True).stdout)
                self.assertIsNone(other.poll() if beside else None)
            self.assertEqual(done["errors"], 0)
            revision = self.http.call("kv/range", key=b64("none"))["header"]["revision"]
            self.http.attempt("kv/compaction", {"revision": revision, "physical": True})
            if TIMES:
                print(*measured, "beside", *(beside or ["nothing"]), done, flush=True)

        client = [LOAD_CLIENT, self.server.endpoint]
        puts = ["put", "in_flight=4", "keys=1", "value=1000000"]
        polls = [["range", "in_flight=1", "value=0", f"interval_ms={pause}"] for pause in (1, 0)]
        for beside in [*polls, None] if TIMES else polls[:1]:
            report([*puts, f"requests={scaled(20, 300)}"], beside)
        for beside in [puts, None] if TIMES else []:
            report([*polls[0], "requests=1000"], beside)
        self.assert_no_limit_was_reached()


if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
