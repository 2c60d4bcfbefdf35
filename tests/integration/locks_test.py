"""The Lock and Election services of real members, through the JSON gateway."""

import base64
import json
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import Cluster, Server
from tests.options import METASTORE
from tests.waiting import wait_until

NAME = b64("n")


class OneMember(unittest.TestCase):
    def setUp(self):
        self.server = self.enterContext(Server(METASTORE, ["--engine=memory", "--bcrypt-cost=4"]))
        self.http = HttpClient(self, self.server.endpoint)
        for lease in [1, 2, 3, -255]:
            self.http.call("lease/grant", TTL=600, ID=lease)

    def queue_up(self, route, lease, **fields):
        """Returns the connection of a call once that has written its key."""
        def revision():
            return self.http.call("kv/range", key=b64("n/"))["header"]["revision"]

        before = revision()
        connection = self.http.send("POST", "/v3/" + route, {"name": NAME, "lease": lease, **fields})
        wait_until(lambda: revision() != before)
        return connection

    def error(self, route, **fields):
        answer = self.http.attempt(route, fields)[1]
        return answer["code"], answer["message"]

    def test_a_lock_passes_on_in_the_order_of_the_calls(self):
        key = self.http.call("lock/lock", name=NAME, lease=-255)["key"]
        self.assertEqual(key, b64("n/-ff"))
        self.assertEqual(self.http.call("lock/lock", name=NAME, lease=-255)["key"], key)
        for lease, connection in [(lease, self.queue_up("lock/lock", lease)) for lease in [3, 1, 2]]:
            header = self.http.call("lock/unlock", key=key)["header"]
            key = b64(f"n/{lease}")
            self.assertEqual(json.load(connection.getresponse()), {"header": header, "key": key})

    def test_a_caller_whose_key_is_gone_neither_holds_nor_leads(self):
        self.http.call("lock/lock", name=NAME, lease=1)
        for lease, route in [(2, "lock/lock"), (3, "election/campaign")]:
            connection = self.queue_up(route, lease)
            self.http.call("lease/revoke", ID=lease)
            self.assertEqual(json.load(connection.getresponse())["message"], "mutex: session is expired")
            self.assertEqual(self.error(route, name=NAME, lease=lease), (2, "etcdserver: requested lease not found"))
        self.assertEqual(self.error("election/proclaim", leader={"key": b64("n/2"), "lease": 1}),
                         (2, "election: not leader"))

    def test_a_caller_that_gives_up_leaves_nothing(self):
        self.http.call("lock/lock", name=NAME, lease=1)
        for connection in [self.queue_up("lock/lock", lease) for lease in [2, 2, 0]]:
            connection.close()
        self.assertEqual(self.http.attempt("lock/lock", {"name": NAME, "lease": 3}, {"Grpc-Timeout": "1n"})[0], 504)
        wait_until(lambda: self.http.keys("n/") == ["n/1"])
        self.assertEqual(len(self.http.call("lease/leases")["leases"]), 4)

    def test_an_observer_sees_every_value_of_every_leader(self):
        self.assertEqual(self.error("election/leader", name=NAME), (2, "election: no leader"))
        self.assertEqual(self.error("election/resign"), (2, '"leader" field must be provided'))
        first = self.http.call("election/campaign", name=NAME, lease=1, value=b64("a"))["leader"]
        self.assertEqual(first, {"name": NAME, "key": b64("n/1"), "rev": "2", "lease": "1"})
        observer = self.http.open("POST", "/v3/election/observe", {"name": NAME})
        waiting = self.queue_up("election/campaign", 2, value=b64("c"))
        # The observer does not read, so the rest happens long before it is reported.
        large = ["b" * (1_200_000 + i) for i in range(6)]
        for value in large:
            self.http.call("election/proclaim", leader=first, value=b64(value))
        self.assertEqual(self.http.call("election/leader", name=NAME)["kv"]["value"], b64(large[-1]))
        self.http.call("election/resign", leader=first)
        self.assertEqual(self.error("election/proclaim", leader=first), (2, "election: not leader"))
        self.http.call("election/resign", leader=json.load(waiting.getresponse())["leader"])
        self.http.call("election/campaign", name=NAME, value=b64("d"))
        for value in ["a", *large, "c", "d"]:
            self.assertTrue(json.loads(observer.readline())["result"]["kv"]["value"] == b64(value), value[:1])

    def test_every_step_has_the_rights_of_its_caller(self):
        self.http.headers = self.http.enable_auth("n/")
        leader = {"key": b64("other/1"), "rev": 2, "lease": 1}
        for route in ["lock/lock", "lock/unlock", "election/campaign", "election/leader", "election/observe",
                      "election/proclaim", "election/resign"]:
            self.assertEqual(self.http.attempt(route, {"name": b64("other"), "leader": leader, **leader})[0], 403)
        self.assertEqual(self.http.attempt("lock/lock", {"name": NAME}, {"Authorization": "wrong"})[0], 401)
        key = self.http.call("lock/lock", name=NAME, lease=1)["key"]
        self.queue_up("lock/lock", 2).close()
        wait_until(lambda: self.http.keys("n/") == ["n/1"])
        waiting = self.queue_up("lock/lock", 3)
        self.http.call("lock/unlock", key=key)
        self.assertEqual(waiting.getresponse().status, 200)


class ThreeMembers(unittest.TestCase):
    def test_no_increment_under_the_lock_is_lost(self):
        def count(member):
            http = HttpClient(self, member.endpoint)
            for _ in range(10):
                key = http.call("lock/lock", name=NAME)["key"]
                before = http.call("kv/range", key=NAME).get("kvs", [{"value": ""}])[0]["value"]
                after = base64.b64decode(before) + b"x"
                http.call("kv/put", key=NAME, value=b64(after))
                http.call("lock/unlock", key=key)
            return len(after)

        with Cluster(METASTORE, arguments=["--engine=memory"]) as cluster, ThreadPoolExecutor(6) as pool:
            self.assertEqual(max(pool.map(count, cluster.members * 2)), 60)
