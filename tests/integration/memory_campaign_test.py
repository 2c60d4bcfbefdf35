"""A seeded campaign against the memory limit. No member is killed, and each full one restarts and recovers.

Options: [--seeds FIRST LAST] [--minutes N] [--mebibytes N] [--rest FACTOR]
Each seed is a round with one member in a cgroup of its own: drawn steps, then writes until NOSPACE, a restart, and the
runbook. Version 1 of cgroups does not charge the queues of sockets, so the test adds them to the anonymous memory."""
import contextlib
import json
import os
import pathlib
import random
import re
import resource
import socket
import sys
import tempfile
import threading
import time
import unittest

from tests.cgroup import memory_cgroup
from tests.integration.frames import (DATA, HEADERS, WINDOW_MAX, Connection, exchange, field, frame, greeting, head,
                                      prefixed)
from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import HOST, Server
from tests.options import METASTORE, option
from tests.waiting import wait_until

SEEDS = option("--seeds", [1, 1], nargs=2, type=int)
MINUTES = option("--minutes", 1e9, type=float)  # No round begins later.
MEBIBYTES = option("--mebibytes", type=int)  # By default 128 or 256, and 1024 for the seeds 10, 20 and 30.
REST = option("--rest", 0, type=float)  # After each batch, rest for this multiple of its time.
# Files on a disk in memory would count toward the limit.
tempfile.tempdir = os.path.dirname(METASTORE)


def queued_bytes(port):
    """In the sockets of the server at this port."""
    local = f"{int.from_bytes(socket.inet_aton(HOST), sys.byteorder):08X}:{port:04X}"
    rows = (line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines() if local in line)
    return sum(int(queue, 16) for row in rows if row[1] == local for queue in row[4].split(":"))


class Round:
    def __init__(self, test, seed, cleanup):
        self.test, self.random = test, random.Random(seed)
        drawn = 1024 if seed in (10, 20, 30) else self.random.choice([128, 128, 256])
        self.first_limit = (MEBIBYTES or drawn) << 20
        self.group = cleanup.enter_context(memory_cgroup(self.first_limit))
        if not self.group:
            raise unittest.SkipTest("no cgroup can be made")
        self.server = cleanup.enter_context(Server(METASTORE, ["--quota-backend-bytes=-1"], wrapper=self.group.wrapper,
                                                   environment={"METASTORE_MEMORY_LIMIT": ""}))
        self.http = HttpClient(test, self.server.endpoint)
        self.clients, self.keys, self.steps, self.peak = [], 0, [], 0.0
        self.padding = bytes(self.random.choice([0, 13, 13, 80, 900]))
        cleanup.callback(self.leave)
        is_over = threading.Event()
        sampler = threading.Thread(target=self.sample, args=[is_over])
        sampler.start()
        cleanup.callback(sampler.join)
        cleanup.callback(is_over.set)

    def use(self):
        return self.server.resident("RssAnon") + (queued_bytes(self.server.client_port) if self.clients else 0)

    def sample(self, is_over):
        while not is_over.wait(0.2 if self.clients else 0.02):
            # The member may be down.
            with contextlib.suppress(OSError, StopIteration):
                self.peak = max(self.peak, self.use() / self.group.limit)

    def attempt(self, route, **fields):
        """The answer, or None. The member may refuse or close a connection while other clients have its memory."""
        with contextlib.suppress(OSError, ValueError):
            status, answer = self.http.attempt(route, fields)
            return answer if status == 200 else None
        return None

    def call(self, route, **fields):
        if (answer := self.attempt(route, **fields)) is not None:
            return answer
        self.leave()
        wait_until(lambda: self.attempt("maintenance/status"))
        return self.http.call(route, **fields)

    def alarms(self):
        return self.call("maintenance/alarm").get("alarms", [])

    def key(self, number):
        return b"/things/%09d" % number + self.padding

    def write(self, count, value_bytes, number_of):
        """Returns False at NOSPACE."""
        value, in_txn = field(2, self.random.randbytes(value_bytes)), min(100, 1 + 200_000 // (value_bytes + 1000))
        template = field(2, field(2, field(1, self.key(0)) + value))
        before, _, after = template.partition(b"0" * 9)
        for first in range(0, count, 30 * in_txn):
            began = time.monotonic()
            try:
                one = Connection(self.server.client_port)
                with one.socket:
                    for start in range(first, first + 30 * in_txn, in_txn):
                        puts = (b"%s%09d%s" % (before, number_of(n), after) for n in range(start, start + in_txn))
                        one.call(b"KV/Txn", prefixed(b"".join(puts)))
                    exchange([one], lambda one: one.ended == len(one.calls))
            except (AssertionError, OSError):
                if self.alarms():
                    return False
            time.sleep(REST * (time.monotonic() - began))
        return True

    def new_key(self, _):
        self.keys += 1
        return self.keys

    def draw_writes(self, sizes):
        """The size of the values, and which keys are written. Rare keys among hot ones leave gaps at a compaction."""
        patterns = {"new": self.new_key, "hot": lambda n: n % 1000,
                    "mixed": lambda n: n % 1000 if n % 100 else self.new_key(n)}
        size, name = self.random.choice(sizes), self.random.choice(list(patterns))
        self.steps[-1] += f"({name}, {size})"
        return size, patterns[name]

    def writes(self):
        size, pattern = self.draw_writes([0, 8, 30, 60, 90, 100, 380, 1000, 5000, 100_000])
        total = self.random.uniform(0.1, 0.8) * self.group.limit
        self.write(int(total / (250 + size + len(self.padding))), size, pattern)

    def compact(self):
        revision = self.call("maintenance/status")["header"]["revision"]
        # It is refused if nothing was written since the last one.
        self.attempt("kv/compaction", revision=revision, physical=True)
        for alarm in self.alarms():
            self.call("maintenance/alarm", action="DEACTIVATE", memberID=alarm["memberID"], alarm=alarm["alarm"])

    def delete(self):
        self.attempt("kv/deleterange", key=b64("/"), range_end=b64(self.key(self.random.randint(0, 2 * self.keys))))

    def watch(self, count, window):
        request = frame(HEADERS, 4, 1, head(b"/etcdserverpb.Watch/Watch"))
        request += frame(DATA, 0, 1, prefixed(field(1, field(1, b"/") + field(2, b"0" if window else b""))))
        for _ in range(count):
            with contextlib.suppress(OSError):
                self.clients.append(socket.create_connection((HOST, self.server.client_port), timeout=10))
                self.clients[-1].sendall(greeting(window or 65535) + request)

    def watchers(self):
        self.watch(self.random.choice([300, 1500, 4000]), 0)

    def stalled(self):
        """They watch all keys, and never read."""
        self.watch(self.random.choice([50, 600]), WINDOW_MAX)
        self.write(3000, 1000, lambda n: n % 1000)

    def leave(self):
        while self.clients:
            self.clients.pop().close()

    def start(self):
        self.leave()
        self.server.start(wait=False)
        # The store's file can have several times the size of the limit.
        self.server.wait_ready("/health?exclude=NOSPACE", max(120, self.group.limit >> 21))

    def kill(self):
        self.server.kill()
        self.start()

    def restart(self):
        self.leave()
        self.test.assertEqual(self.server.terminate(60), 0)
        self.start()

    def metric(self, name):
        return float(re.search(rf"(?m)^{name} (\S+)", self.http.request("GET", "/metrics")[1].decode())[1])

    def resize(self):
        self.leave()
        limit = max(self.random.uniform(0.7, 1.5) * self.first_limit, self.use() * 1.2 + (24 << 20))
        self.group.resize(int(limit) >> 20 << 20)
        self.steps[-1] += f"({self.group.limit >> 20})"
        wait_until(lambda: self.attempt("maintenance/status") and
                   self.metric("metastore_memory_limit_bytes") == self.group.limit)

    def fill(self):
        self.test.assertFalse(self.write(self.group.limit // 40, *self.draw_writes([0, 30, 90, 100, 380])))

    def check_alert(self):
        self.leave()
        wait_until(lambda: self.attempt("maintenance/status"))
        self.test.assertIn('"cause":"its memory is full (--memory-limit)"', self.server.log())
        if self.metric("metastore_memory_full"):
            size = self.metric("etcd_mvcc_db_total_size_in_bytes")
            self.test.assertGreater(size / self.metric("etcd_server_quota_backend_bytes"), 0.95)

    def delete_all(self, first, end):
        """A delete that does not fit is made in parts. A large one may time out, and still take effect."""
        keys = {"key": b64(self.key(first)), "range_end": b64(self.key(end))}
        status, answer = self.http.attempt("kv/deleterange", keys)
        if status != 200 and "too many requests" in answer["message"]:
            self.test.assertGreater(end - first, 1)
            self.delete_all(first, (first + end) // 2)
            self.delete_all((first + end) // 2, end)
            return
        wait_until(lambda: "count" not in (self.attempt("kv/range", **keys, count_only=True) or {"count": 1}), 120)
        self.compact()

    def recover(self):
        """As docs/reference/memory.md says."""
        self.compact()
        self.delete_all(0, self.keys + 1000)
        if not self.attempt("kv/put", key=b64("last")):
            self.steps[-1] += "(with a restart)"
            self.restart()
            self.compact()
            self.call("kv/put", key=b64("last"))

    def run(self):
        steps = [self.writes] * 4 + [self.compact] * 2 + [self.delete, self.watchers, self.stalled, self.leave,
                                                          self.kill, self.restart, self.resize]
        ending = [self.fill, self.check_alert, self.random.choice([self.kill, self.restart]), self.recover, self.kill]
        try:
            for step in self.random.choices(steps, k=8) + ending:
                self.steps.append(step.__name__)
                step()
                self.test.assertLess(self.peak, 1)
        except Exception:
            print(*self.server.log().splitlines()[-8:], sep="\n")
            with contextlib.suppress(OSError, ValueError):
                print(json.loads(self.http.request("GET", "/accounting/cluster")[1]).get("memory_bytes"))
            raise
        finally:
            print(f"{self.first_limit >> 20} MiB, peak {self.peak:.0%}, {self.group.kills()} kills:", *self.steps,
                  flush=True)
        self.test.assertEqual(self.group.kills(), 0)


class Campaign(unittest.TestCase):
    def test_no_member_is_killed_and_each_full_one_recovers(self):
        ends_at = time.monotonic() + 60 * MINUTES
        for seed in range(SEEDS[0], SEEDS[1] + 1):
            if time.monotonic() > ends_at:
                break
            print(f"seed {seed}: ", end="", flush=True)
            with self.subTest(seed=seed), contextlib.ExitStack() as cleanup:
                Round(self, seed, cleanup).run()


if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
