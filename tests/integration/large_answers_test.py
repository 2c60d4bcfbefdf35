"""Large deletes, transactions, lists, backups and revisions are served whole, with little memory for clients.

Options: [--scale N] [TEST...]
Scale 1 has the sizes at which users met the former limits. The default has a tenth of their bytes."""

import http.client
import json
import sys
import time
import unittest

from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import Cluster, Server
from tests.integration.transports import SECONDS, Json, grpc, methods_of
from tests.options import DESCRIPTORS, METASTORE, option
from tests.waiting import wait_until

SCALE = option("--scale", 0.1, type=float)
METHODS = methods_of(DESCRIPTORS)
BATCH = 5_000
MANY = int(120_000 * max(SCALE, 1))  # More keys than the bounds of a transaction without the mark.
LARGE = int(100 * SCALE)
VALUE = b"v" * 1_100_000
FLAGS = [f"--max-txn-ops={BATCH}", f"--quota-backend-bytes={8 << 30}"]
BUDGET = "--limits=clients_bytes_max=4194304" + ("" if SCALE < 1 else "0")


def prefix(name):
    return {"key": name + b"/", "range_end": name + b"0"}


class Client:
    def __init__(self, test, server):
        options = [("grpc.enable_http_proxy", 0), ("grpc.max_receive_message_length", -1), ("grpc.http2.bdp_probe", 0)]
        self.channel = test.enterContext(grpc.insecure_channel(server.endpoint, options=options))

    def stub(self, kind, method):
        path, request, response = METHODS[method]
        return getattr(self.channel, kind)(path, lambda fields: request(**fields).SerializeToString(),
                                           response.FromString)

    def call(self, method, **fields):
        return self.stub("unary_unary", method)(fields, timeout=SECONDS, wait_for_ready=True)

    def watch(self, **fields):
        responses = self.stub("stream_stream", "Watch")(iter([{"create_request": fields}]), timeout=SECONDS)
        assert next(responses).created
        return responses

    def put_many(self, name, count=MANY, lease=0):
        for first in range(0, count, BATCH):
            self.call("Txn", success=[{"request_put": {"key": b"%s/%08d" % (name, i), "lease": lease}}
                                      for i in range(first, min(first + BATCH, count))])

    def put_large(self, name, value=VALUE):
        for i in range(LARGE):
            revision = self.call("Put", key=b"%s/%08d" % (name, i), value=value).header.revision
        return revision


class OneMember(unittest.TestCase):
    def start(self, limits=""):
        self.server = self.enterContext(Server(METASTORE, [*FLAGS, BUDGET + limits]))
        return Client(self, self.server)

    def tearDown(self):
        self.assertIsNone(self.server.process.poll(), self.server.log()[-2000:])
        print(f"{self.id()}: at most {self.server.resident('VmHWM') >> 20} MiB", file=sys.stderr)

    def test_a_free_lock_is_taken_after_many_holders(self):
        client = self.start()
        client.put_many(b"job")
        self.assertEqual(MANY, client.call("DeleteRange", **prefix(b"job")).deleted)
        self.assertIn("key", HttpClient(self, self.server.endpoint).call("lock/lock", name=b64("job")))

    def test_a_large_delete_reaches_its_caller_and_its_watchers(self):
        client = self.start()
        revision = client.put_large(b"big") + 1
        live = client.watch(**prefix(b"big"), prev_kv=True)
        deleted = client.call("DeleteRange", **prefix(b"big"), prev_kv=True).prev_kvs
        self.assertEqual([len(VALUE)] * LARGE, [len(kv.value) for kv in deleted])
        client.call("Put", key=b"big/after")
        for watch in live, client.watch(**prefix(b"big"), prev_kv=True, start_revision=revision):
            self.assertTrue(list(deleted) == [event.prev_kv for event in next(watch).events])
            self.assertEqual([b"big/after"], [event.kv.key for event in next(watch).events])
        by_json = Json(self.server.endpoint).open("Watch", {"create_request": {
            "key": b64("big/"), "range_end": b64("big0"), "prev_kv": True, "start_revision": revision}})
        self.addCleanup(by_json.close)
        self.assertEqual([0, LARGE, 1], [len(by_json.read().get("events", [])) for _ in range(3)])
        events = HttpClient(self, self.server.endpoint).open("GET", f"/keys/big/?prefix&watch&revision={revision}")
        ids = (line[4:-1].decode() for line in events if line.startswith(b"id: "))
        expected = [f"{revision - 1}", *(f"{revision}.{i}" for i in range(1, LARGE)), f"{revision}", f"{revision + 1}"]
        self.assertEqual(expected, [next(ids) for _ in expected])

    def test_the_end_of_a_large_lease_is_one_response(self):
        client = self.start()
        lease = client.call("LeaseGrant", TTL=3600).ID
        client.put_many(b"leased", lease=lease)
        watch = client.watch(**prefix(b"leased"), prev_kv=True)
        # An observer of an election watches the prefix, too.
        observer = HttpClient(self, self.server.endpoint).open("POST", "/v3/election/observe", {"name": b64("leased")})
        self.assertIn(b64("leased/00000000"), observer.readline().decode())
        client.call("LeaseRevoke", ID=lease)
        self.assertEqual([lease] * MANY, [event.prev_kv.lease for event in next(watch).events])
        client.call("Put", key=b"leased/next")
        self.assertIn(b64("leased/next"), observer.readline().decode())

    def test_a_transaction_reads_any_amount(self):
        client = self.start()
        client.put_many(b"many")
        client.put_large(b"big")
        exist = {"target": "VERSION", "result": "GREATER", **prefix(b"many")}
        reads = [{"request_range": prefix(name)} for name in (b"many", b"big", b"big", b"big", b"big")]
        for writes in [], [{"request_put": {"key": b"other"}}]:
            answer = client.call("Txn", compare=[exist], success=reads[:2 if SCALE >= 1 else 5] + writes)
            self.assertEqual([MANY, LARGE], [len(one.response_range.kvs) for one in answer.responses[:2]])
        big = {"request_range": {"key": b64("big/"), "range_end": b64("big0"), "limit": 10}}
        twice = [big, {"request_txn": {"success": [big]}}]
        direct, nested = HttpClient(self, self.server.endpoint).call("kv/txn", success=twice)["responses"]
        self.assertEqual(10, len(direct["response_range"]["kvs"]))
        self.assertTrue([direct] == nested["response_txn"]["responses"])

    def read_across_a_compaction(self, client):
        """A list as JSON, whose reader pauses while all its keys are overwritten and compacted."""
        client.put_large(b"big")
        client.put_large(b"bigger")
        answer = HttpClient(self, self.server.endpoint).open("POST", "/v3/kv/range",
                                                             {"key": b64("big"), "range_end": b64("bih")})
        begin = answer.read(1)
        client.put_large(b"big", b"new")
        client.call("Compact", revision=client.put_large(b"bigger", b"new"), physical=True)
        return json.loads(begin + answer.read())

    def test_a_list_outlives_a_compaction(self):
        values = [kv["value"] for kv in self.read_across_a_compaction(self.start())["kvs"]]
        self.assertTrue(values == [b64(VALUE.decode())] * 2 * LARGE)

    def test_a_list_that_pins_too_much_is_ended_and_the_log_says_why(self):
        # A list that cannot be finished must not look complete.
        with self.assertRaises((http.client.IncompleteRead, ConnectionError)):
            self.read_across_a_compaction(self.start(",pinned_bytes_max=1000000"))
        wait_until(lambda: "pinned_bytes_max" in self.server.log().partition("a limit was reached")[2])

    def test_a_backup_outlives_compactions(self):
        client = self.start()
        client.put_large(b"big")
        backup = client.stub("unary_stream", "Snapshot")({}, timeout=SECONDS)
        first = next(backup)
        for _ in range(1 if SCALE < 1 else 9):
            client.put_many(b"many")
            client.call("DeleteRange", **prefix(b"many"))
        client.call("Compact", revision=client.put_large(b"big", b"new"), physical=True)
        digest_bytes = 32
        self.assertEqual(first.remaining_bytes + digest_bytes, sum(len(part.blob) for part in backup))


class ThreeMembers(unittest.TestCase):
    def assert_equal_hashes(self, clients):
        revision = clients[0].call("Put", key=b"last").header.revision
        for client in clients:
            client.call("Range", key=b"last")
        self.assertEqual(1, len({client.call("HashKV", revision=revision).hash for client in clients}))
        self.assertEqual([], list(clients[0].call("Alarm").alarms))

    if SCALE >= 1:
        def test_a_delete_of_a_million_keys_leaves_the_leader_in_office(self):
            with Cluster(METASTORE, 3, FLAGS) as cluster:
                client = Client(self, cluster.leader())
                count = int(1_000_000 * SCALE)
                client.put_many(b"many", count)
                term, began = client.call("Status").raftTerm, time.monotonic()
                self.assertEqual(count, client.call("DeleteRange", **prefix(b"many")).deleted)
                print(f"the delete took {time.monotonic() - began:.1f} s", file=sys.stderr)
                self.assert_equal_hashes([Client(self, member) for member in cluster.members])
                self.assertEqual(term, client.call("Status").raftTerm)
