"""A member in a control group is never killed: it waits, refuses or raises NOSPACE.

Options: [--mebibytes N] [TEST...]
The limit is 128 MiB by default. Where no control group can be made, the member gets --memory-limit, and its anonymous
memory is sampled."""
import concurrent.futures
import contextlib
import copy
import http.client
import json
import os
import re
import resource
import shutil
import subprocess
import tempfile
import threading
import unittest

from tests.cgroup import memory_cgroup
from tests.integration import hostile_test
from tests.integration.frames import Connection, exchange, field, prefixed
from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import Cluster, Server, etcdctl
from tests.options import LOAD_CLIENT, METASTORE, option
from tests.waiting import wait_until

MEBIBYTES = option("--mebibytes", type=int)
LIMIT = (MEBIBYTES or 128) << 20
ATTACKS = [name.removeprefix("test_") for name in dir(hostile_test.Hostile) if name.startswith("test_")]
# Files on a disk in memory would count toward the limit.
tempfile.tempdir = os.path.dirname(METASTORE)
ALL_KEYS = field(1, b"\0") + field(2, b"\0")


def load(server, *words):
    done = subprocess.run([LOAD_CLIENT, server.endpoint, *words], capture_output=True, text=True, check=False)
    return json.loads(done.stdout)["errors"] if done.stdout else done.stderr


class Limited(unittest.TestCase):
    def limit(self, server, limit=LIMIT):
        """Must be called before the server starts."""
        group = self.enterContext(memory_cgroup(limit))
        if group:
            server.wrapper = group.wrapper
            server.environment["METASTORE_MEMORY_LIMIT"] = ""
        else:
            server.arguments = [*server.arguments, f"--memory-limit={limit}"]
        peak, is_over = [0], threading.Event()

        def sample():
            peak[0] = max(peak[0], server.resident("RssAnon"))

        def keep_sampling():
            while not is_over.wait(0.02):
                # The member may be down.
                with contextlib.suppress(Exception):
                    sample()

        def judge():
            is_over.set()
            print(f"{self.id()}: {peak[0] >> 20} of {limit >> 20} MiB", flush=True)
            self.assertTrue(0 < peak[0] < limit)
            if group:
                self.assertEqual(0, group.kills())

        self.sample = sample
        threading.Thread(target=keep_sampling).start()
        self.addCleanup(judge)
        return server

    def start(self, *arguments):
        self.server = self.enterContext(self.limit(Server(METASTORE, ["--quota-backend-bytes=-1", *arguments])))
        # A short test may end before the thread's first sample.
        self.sample()

    def call(self, route, **fields):
        return HttpClient(self, self.server.endpoint).call(route, **fields)

    def compact(self):
        self.call("kv/compaction", revision=self.call("kv/range", key=b64("none"))["header"]["revision"], physical=True)

    def fill(self, value_bytes, is_enough):
        """Adds keys, 5,000 at a time."""
        one = Connection(self.server.client_port)
        with one.socket:
            while not is_enough():
                for _ in range(50):
                    start = b"/registry/things/" + os.urandom(6).hex().encode()
                    puts = (field(1, start + b"%02d" % i) + field(2, bytes(value_bytes)) for i in range(100))
                    one.call(b"KV/Txn", prefixed(b"".join(field(2, field(2, put)) for put in puts)))
                try:
                    exchange([one], lambda _: one.ended == len(one.calls))
                except AssertionError:
                    self.assertIn("NOSPACE", self.alarms())
                    return

    def alarms(self):
        return [alarm["alarm"] for alarm in self.call("maintenance/alarm").get("alarms", [])]

    def make_room(self):
        self.call("kv/deleterange", key=b64("/"), range_end=b64("0"))
        # Tombstones stay until a later revision is compacted.
        self.call("kv/deleterange", key=b64("last"))
        self.compact()

    def used_bytes(self, server, use):
        page = HttpClient(self, server.endpoint).request("GET", "/accounting/cluster")[1]
        return json.loads(page)["memory_bytes"][use]

    def calls(self, connections, count, path, message):
        """Returns whether all have succeeded."""
        made = [Connection(self.server.client_port) for _ in range(connections)]
        try:
            for i in range(count):
                made[i % connections].call(path, prefixed(message))
            exchange(made, lambda one: one.ended == len(one.calls))
            return True
        except (AssertionError, OSError):
            return False
        finally:
            for one in made:
                one.socket.close()

    def attack(self, name):
        attack = hostile_test.Attack(self.server.client_port)
        # The member may close the connections.
        with contextlib.suppress(AssertionError, OSError):
            for _ in range(3):
                getattr(attack, name)()
        return attack

    def large_work(self):
        put = field(1, b"key") + field(2, bytes(1_400_000))
        count = 200 if MEBIBYTES else 60
        return [(connections, count, *call) for connections in (1, count)
                for call in [(b"KV/Put", put), (b"KV/Range", field(1, b"key"))]] + [
            (20, 20, b"KV/Range", hostile_test.RANGE_ALL), (2, 2, b"Maintenance/Snapshot", b""),
            # The put is in the branch that is not taken, so only the log grows.
            (1, count, b"KV/Txn", field(3, field(2, put)))]

    def start_with_keys(self):
        self.start()
        for batch in range(1000):
            self.assertTrue(self.calls(1, 1, b"KV/Txn", hostile_test.hundred_puts(batch)))

    def test_each_load_alone(self):
        self.start_with_keys()
        for work in self.large_work():
            self.assertTrue(self.calls(*work) or (MEBIBYTES and LIMIT < 2 << 30), work[:3])
        for name in ATTACKS if MEBIBYTES else []:
            attack = self.attack(name)
            self.assertEqual(load(self.server, "put", "requests=100", "in_flight=4"), 0, name)
            attack.close()

    def all_at_once(self):
        with concurrent.futures.ThreadPoolExecutor(30) as threads:
            work = threads.map(lambda work: self.calls(*work), self.large_work())
            for attack in list(threads.map(self.attack, ATTACKS)):
                attack.close()
            list(work)

    def test_all_loads_at_once(self):
        self.start_with_keys()
        self.all_at_once()
        wait_until(lambda: etcdctl(self.server.endpoint, "put", "a", "1")[0] == 0)
        # Clients that have gone must give their memory back. The figure may lag by 2 MiB.
        wait_until(lambda: self.used_bytes(self.server, "requests") < 3 << 20)
        self.fill(90, lambda: False)
        self.all_at_once()
        wait_until(lambda: etcdctl(self.server.endpoint, "get", "a")[0] == 0)

    def test_a_full_member_refuses_writes_and_can_be_mended(self):
        self.start("--auto-disarm-nospace")
        for value_bytes in 8, 300:
            self.call("kv/put", key=b64("last"))
            self.fill(value_bytes, lambda: False)
            self.assertIn("memory is full", self.server.log())
            self.assertTrue(self.calls(4, 4, b"KV/Range", ALL_KEYS))
            self.server.kill()
            self.server.start(wait=False)
            self.server.wait_ready("/health?exclude=NOSPACE")
            self.assertIn('"needs-at-most-bytes"', self.server.log())
            self.assertIn("space exceeded", etcdctl(self.server.endpoint, "put", "a", "1")[2])
            self.make_room()
            wait_until(lambda: not self.alarms())

    def test_compacted_history_does_not_prevent_a_restart(self):
        self.start()
        for _ in range(8):
            self.assertEqual(load(self.server, "put", "requests=150000", "in_flight=256", "keys=100", "value=90"), 0)
            self.compact()
        self.server.kill()
        self.server.start()

    def test_deleted_keys_that_the_recorder_keeps_do_not_prevent_a_restart(self):
        # They were written under a higher limit. With their tombstones, they need more than this one.
        self.server = self.enterContext(Server(METASTORE, ["--trace-size=8589934592", "--unsafe-no-fsync"]))
        for key in "last", "stays":
            self.call("kv/put", key=b64(key))
        for batch in range(LIMIT * 6 // 10 // 1_000_000):
            puts = (field(1, b"/%05d/%03d" % (batch, i) + bytes(10_000)) + field(2, b"small") for i in range(100))
            self.assertTrue(self.calls(1, 1, b"KV/Txn", b"".join(field(2, field(2, put)) for put in puts)))
        self.make_room()
        self.call("kv/put", key=b64("later"))
        self.server.terminate()
        self.limit(self.server).start()
        self.assertIn("erased compacted records", self.server.log())
        self.assertEqual(HttpClient(self, self.server.endpoint).keys(""), ["later", "stays"])
        self.server.terminate()

    def test_a_limit_that_is_too_low_ends_in_a_message(self):
        self.server = self.enterContext(Server(METASTORE, ["--unsafe-no-fsync"]))
        self.fill(90, lambda: self.used_bytes(self.server, "store") > 36 << 20)
        self.server.terminate()
        self.server.arguments.append("--memory-limit=32MiB")
        self.assertEqual(self.server.start(wait=False).process.wait(60), 1)
        self.assertIn("the store does not fit into 32 MiB", self.server.log())
        self.server.arguments[-1] = "--memory-limit=72MiB"
        self.server.start(wait=False).wait_ready("/health?exclude=NOSPACE")
        self.assertIn("too many requests", etcdctl(self.server.endpoint, "del", "--prefix", "/")[2])
        self.assertEqual(etcdctl(self.server.endpoint, "del", "--prefix", "/registry/things/0")[0], 0)

    def put_long_keys(self, numbers, key_bytes):
        """Returns whether all were taken."""
        puts = [field(2, field(2, field(1, b"/%09d" % number + bytes(key_bytes)))) for number in numbers]
        return all(self.calls(1, 1, b"KV/Txn", b"".join(puts[at:at + 50])) for at in range(0, len(puts), 50))

    def start_full(self, server, mebibytes):
        self.addCleanup(self.limit(server, mebibytes << 20).kill)
        server.start(wait=False).wait_ready("/health?exclude=NOSPACE")

    def test_a_delete_that_does_not_fit_is_refused_or_ends_in_a_message(self):
        small, self.server, _ = self.enterContext(Cluster(METASTORE, arguments=["--unsafe-no-fsync"])).members
        self.assertTrue(self.put_long_keys(range(7000), 4000))
        self.assertEqual(etcdctl(small.endpoint, "get", "none")[0], 0)
        small.terminate()
        raised = copy.copy(small)
        self.start_full(small, 64)
        self.assertIn("too many requests", etcdctl(small.endpoint, "txn", stdin="\ndel / 0\n\n\n")[2])
        if not small.wrapper:
            self.skipTest("no cgroup can be made")
        self.call("kv/deleterange", key=b64("/"), range_end=b64("0"))
        self.assertEqual(small.process.wait(60), 1)
        needed = re.search(r"the store outgrows 64 MiB.* at least (\d+) MiB", small.log())[1]
        self.assertEqual(small.start(wait=False).process.wait(60), 1)
        self.start_full(raised, int(needed))
        self.assertEqual(HttpClient(self, raised.endpoint).keys(""), [])

    def test_long_keys_count_with_the_rounding_of_the_allocator(self):
        self.start()
        self.assertTrue(self.put_long_keys(range(100), 8200))
        self.assertGreater(self.used_bytes(self.server, "store"), 100 * 10_240)

    def test_paused_http_watchers_wait_for_their_copies_of_an_event(self):
        self.start("--limits=client_stall_ms=200")
        client = HttpClient(self, self.server.endpoint)
        create = {"create_request": {"key": b64("w/"), "range_end": b64("w0")}}
        watchers = [client.open("POST", "/v3/watch", create) for _ in range(100)]
        for one in watchers:
            self.assertTrue(json.loads(one.readline())["result"]["created"])
        watchers += [client.open("GET", "/keys/w/?prefix&watch&revision=1") for _ in range(100)]
        client.put_all(["w/1", "w/2"], "x" * 700_000)
        begun = 0
        for one in watchers:
            with contextlib.suppress(OSError, http.client.HTTPException):
                begun += len(one.read(1_000)) == 1_000
        self.assertGreater(begun, 0)
        self.assertEqual(["w/1", "w/2"], client.keys("w/"))

    def rewrite(self, keys, connections):
        puts = (field(1, b"/big/%03d" % key) + b"\x28\x01" for key in range(keys))
        return self.calls(connections, connections, b"KV/Txn", b"".join(field(2, field(2, put)) for put in puts))

    def put_large_values(self, keys):
        for key in range(keys):
            self.assertTrue(self.calls(1, 1, b"KV/Put", field(1, b"/big/%03d" % key) + field(2, bytes(1_400_000))))

    def test_rewrites_by_ignore_value_wait_or_are_refused(self):
        self.start()
        self.put_large_values(60)
        self.assertEqual(self.rewrite(60, 6), LIMIT >= 512 << 20)
        self.assertTrue(self.rewrite(15, 6))
        client = HttpClient(self, self.server.endpoint)
        puts = [{"request_put": {"key": b64(f"/big/{key:03}"), "ignore_value": True}} for key in range(60)]
        self.assertEqual(403, client.attempt("kv/txn", {"success": puts}, client.enable_auth("other/"))[0])

    def test_a_small_follower_with_a_slow_disk_applies_the_rewrites_of_a_large_leader(self):
        if not shutil.which("strace"):
            self.skipTest("it needs strace")
        small = self.start_three()
        self.put_large_values(10)
        small.terminate()
        small.wrapper = [*small.wrapper, "strace", "-D", "-f", "--seccomp-bpf", "-qq", "-o", "/dev/null", "-e",
                         "trace=fdatasync", "-e", "inject=fdatasync:delay_enter=1000000"]
        small.start()
        for _ in range(20):
            self.assertTrue(self.rewrite(10, 1))
        wait_until(lambda: etcdctl(small.endpoint, "get", "none")[0] == 0, 120)

    def test_leases_count_at_a_start(self):
        self.server = self.enterContext(Server(METASTORE, ["--unsafe-no-fsync"]))
        for _ in range(65):
            self.assertTrue(self.calls(1, 1000, b"Lease/LeaseGrant", b"\x08\xff\x7f"))
        self.assertTrue(self.put_long_keys(range(3000), 4000))
        # A start weighs the checkpoint, and a stop writes none.
        self.assertEqual(etcdctl(self.server.endpoint, "defrag", "--command-timeout=60s", seconds=70)[0], 0)
        self.server.terminate()
        self.server.arguments.append("--memory-limit=32MiB")
        self.assertEqual(self.server.start(wait=False).process.wait(60), 1)
        self.assertIn("the store does not fit into 32 MiB", self.server.log())

    def start_three(self, *arguments):
        """Returns the member with the limit."""
        cluster = Cluster(METASTORE, arguments=["--quota-backend-bytes=-1", *arguments])
        small, self.server = self.limit(cluster.members[0]), cluster.members[1]
        self.enterContext(cluster)
        if cluster.leader() is small:
            small.terminate()
            small.start()
        self.call("kv/put", key=b64("last"))
        return small

    def test_the_alarm_of_a_follower_stays_until_it_has_room(self):
        small = self.start_three("--auto-disarm-nospace")
        self.fill(90, lambda: False)
        small.kill()
        small.start(wait=False)
        small.wait_ready("/health?exclude=NOSPACE")
        self.assertNotIn("alarm disarmed", self.server.log())
        self.assertIn(f'"member-name":"{small.name}","cause":"its memory is full', self.server.log())
        self.make_room()
        wait_until(lambda: not self.alarms())

    def test_a_snapshot_replaces_a_store_that_it_does_not_fit_beside(self):
        small = self.start_three("--snapshot-catchup-entries=100")
        self.fill(90, lambda: self.used_bytes(small, "store") > LIMIT * 0.33)
        small.kill()
        self.assertEqual(load(self.server, "put", "requests=3000", "in_flight=16", "keys=1", "value=5000"), 0)
        small.start()
        self.assertIn("the snapshot does not fit beside the store", small.log())
        self.assertNotIn("memory is full", small.log())
        hashes = [HttpClient(self, one.endpoint).call("maintenance/hashkv")["hash"] for one in (small, self.server)]
        self.assertEqual(*hashes)

    def test_a_full_learner_stops_no_writes(self):
        self.server = self.enterContext(Server(METASTORE, ["--quota-backend-bytes=-1"]))
        learner = self.limit(Server(METASTORE, ["--initial-cluster-state=existing"], name="m2"))
        self.addCleanup(learner.__exit__)
        learner.initial_cluster = f"m1={self.server.peer_url},m2={learner.peer_url}"
        self.call("cluster/member/add", peerURLs=[learner.peer_url], isLearner=True)
        learner.start(wait=False)
        learner.wait_ready("/health?serializable=true")
        self.fill(90, lambda: self.used_bytes(self.server, "store") > LIMIT)
        wait_until(lambda: "memory is full" in learner.log())
        self.assertEqual(self.alarms(), [])


if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
