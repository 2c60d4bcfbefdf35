"""Real members whose values do not fit --value-cache-bytes."""

import base64
import json
import os
import subprocess
import unittest
from pathlib import Path

from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import Cluster, Server, etcdctl
from tests.options import METASTORE, SIMULATOR
from tests.waiting import wait_until

BUDGET = 100_000
TIGHT = f"--value-cache-bytes={BUDGET}"
KEYS = [f"pods/{number:03}" for number in range(100)]


def value_of(key, version):
    return f"<{key} {version}>" * 1_000


class Values(unittest.TestCase):
    def metric(self, member, name):
        page = HttpClient(self, member.endpoint).request("GET", "/metrics")[1].decode()
        return next(float(line.split()[1]) for line in page.splitlines() if line.startswith(f"metastore_{name} "))

    def fill(self, member):
        client = HttpClient(self, member.endpoint)
        for version in (1, 2):
            for key in KEYS:
                client.call("kv/put", key=b64(key), value=b64(value_of(key, version)))
        wait_until(lambda: self.metric(member, "value_cache_bytes") <= BUDGET)

    def control(self, member, *words):
        code, out, err = etcdctl(member.endpoint, *words)
        self.assertEqual(0, code, err)
        return out

    def holds(self, member, version, *words):
        found = json.loads(self.control(member, "get", "--prefix", "pods/", "-w", "json", *words))["kvs"]
        self.assertTrue([value_of(key, version) for key in KEYS] ==
                        [base64.b64decode(one["value"]).decode() for one in found])

    def test_an_old_value_that_is_read_again_stays_in_memory_beside_lists(self):
        member = self.enterContext(Server(METASTORE, [TIGHT]))
        self.fill(member)
        for _ in range(2):
            self.control(member, "get", KEYS[0])
        for _ in range(2):
            self.holds(member, 2)
        fetched = self.metric(member, "values_fetched_bytes_total")
        self.assertIn(value_of(KEYS[0], 2), self.control(member, "get", KEYS[0]))
        self.assertEqual(fetched, self.metric(member, "values_fetched_bytes_total"))

    def test_history_survives_a_kill_a_defragmentation_and_a_restore(self):
        member = self.enterContext(Server(METASTORE, [TIGHT]))
        self.fill(member)
        self.assertGreater(self.metric(member, "values_on_disk_bytes"), 2_000_000)
        self.holds(member, 2)
        member.kill()
        member.start()
        wait_until(lambda: "checked all values on disk" in member.log())
        self.control(member, "defrag")
        self.holds(member, 1, "--rev=101")
        self.assertGreater(self.metric(member, "values_fetched_bytes_total"), 1_000_000)

        restored = Server(METASTORE, [TIGHT])
        backup = os.path.join(member.directory, "backup.db")
        self.control(member, "snapshot", "save", backup)
        subprocess.run([METASTORE, "snapshot", "restore", backup, f"--data-dir={restored.data_directory}", "--name=m1",
                        f"--initial-advertise-peer-urls={restored.peer_url}", "--bump-revision=0"],
                       check=True, capture_output=True)
        self.holds(self.enterContext(restored), 1, "--rev=101")

    def test_a_list_in_many_parts_is_converted_to_json(self):
        member = self.enterContext(Server(METASTORE, [TIGHT]))
        self.fill(member)
        found = HttpClient(self, member.endpoint).call("kv/range", key=b64("pods/"), range_end=b64("pods0"))["kvs"]
        self.assertTrue([b64(value_of(key, 2)) for key in KEYS] == [one["value"] for one in found])

    def test_a_trace_with_fetches_replays(self):
        member = self.enterContext(Server(METASTORE, [TIGHT]))
        self.fill(member)
        for _ in range(2):
            self.holds(member, 1, "--rev=101")
            self.assertEqual(0, member.terminate())
            replay = subprocess.run([SIMULATOR, "replay", member.data_directory, "--print"], capture_output=True,
                                    text=True, check=False).stdout
            self.assertIn("values read", replay)
            self.assertRegex(replay.splitlines()[-1], "^BIT-EXACT")
            member.start()

    def test_members_with_different_budgets_have_equal_hashes(self):
        cluster = Cluster(METASTORE, 3)
        cluster.members[0].arguments.append(TIGHT)
        self.enterContext(cluster)
        self.fill(cluster.members[0])
        hashes = set()
        for member in cluster.members:
            self.holds(member, 2)
            hashes.add(json.loads(self.control(member, "endpoint", "hashkv", "-w", "json"))[0]["HashKV"]["hash"])
        self.assertEqual(1, len(hashes))
        self.assertEqual(0, self.metric(cluster.members[1], "values_on_disk_bytes"))

    def test_a_damaged_value_stops_the_member_although_no_client_reads_it(self):
        member = self.enterContext(Server(METASTORE, [TIGHT]))
        self.fill(member)
        member.terminate()
        file = Path(member.data_directory, "member/db/data.mdb")
        file.write_bytes(file.read_bytes().replace(b"<pods/007 1>", b"<pods/007 9>"))
        self.assertEqual(1, member.start(wait=False).process.wait(timeout=60))
        self.assertRegex(member.log(), "data.mdb is damaged: row 0000000000000009.*the hash of its value")
