"""Members that were restored from different files. Only those with the majority's data serve it."""

import json
import subprocess
import unittest
from pathlib import Path

from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import Cluster, Server, etcdctl, eventually, ids
from tests.leftovers import temporary_directory
from tests.options import METASTORE
from tests.waiting import wait_until

DIFFERS = "this member's data differs from its peers'"


class DifferentData(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(temporary_directory(prefix="metastore-test-")))
        with Server(METASTORE) as source:
            for value in "old", "new":
                etcdctl(source.endpoint, "put", "key", value)
                self.assertEqual(0, etcdctl(source.endpoint, "snapshot", "save", self.folder / value)[0])
        self.cluster = Cluster(METASTORE, arguments=["--limits=state_hash_entries=10"])
        self.addCleanup(self.cluster.__exit__)
        for member, file in zip(self.cluster.members, ["new", "new", "old"], strict=True):
            flags = [word for word in member.command() if word.startswith(("--name", "--data", "--initial"))]
            subprocess.run([METASTORE, "snapshot", "restore", self.folder / file, *flags], check=True,
                           capture_output=True)

    def assert_serves_no_keys(self, member):
        wait_until(lambda: DIFFERS in json.dumps(self.cluster.status(member)), describe=member.log)
        http = HttpClient(self, member.endpoint)
        status, answer = http.attempt("kv/range", {"key": b64("key"), "serializable": True})
        self.assertEqual((503, True), (status, DIFFERS in answer["message"]))
        self.assertEqual(503, http.attempt("kv/txn", {})[0])
        self.assertEqual([503, 503, 503, 200],
                         [http.request("GET", path)[0] for path in ("/keys/key", "/health", "/readyz", "/livez")])
        self.assertIn(b"metastore_data_differs 1", http.request("GET", "/metrics")[1])
        self.assertNotIn("ready to serve", member.log())

    def test_an_outvoted_member_keeps_status_and_explicit_backups_while_the_others_serve(self):
        *sound, outvoted = (member.start(wait=False) for member in self.cluster.members)
        for member in sound:
            member.wait_ready()
        self.assert_serves_no_keys(outvoted)
        everywhere = ",".join(member.endpoint for member in self.cluster.members)
        for _ in range(25):
            self.assertEqual(0, etcdctl(everywhere, "put", "more", "v")[0])
        self.assertEqual("key\nnew\n", etcdctl(everywhere, "get", "key")[1])
        self.assertEqual((0, ""), etcdctl(sound[0].endpoint, "alarm", "list")[:2])
        self.assertIn(self.cluster.leader(), sound)

        saved = self.folder / "saved"
        refused = subprocess.run([METASTORE, "snapshot", "save", saved, f"--endpoints={outvoted.endpoint}"],
                                 capture_output=True, text=True)
        self.assertEqual((1, True, False), (refused.returncode, "use etcdctl" in refused.stderr, saved.exists()))
        self.assertEqual(0, etcdctl(outvoted.endpoint, "snapshot", "save", saved)[0])
        self.assertNotIn(b"new", saved.read_bytes())

    def test_two_members_that_differ_wait_for_the_third(self):
        first, late, other = self.cluster.members
        for member in first, other:
            member.start(wait=False)
        for member in first, other:
            self.assert_serves_no_keys(member)
        late.start()
        first.wait_ready()
        self.assertEqual("key\nnew\n", etcdctl(first.endpoint, "get", "key")[1])
        self.assert_serves_no_keys(other)
        removed = ids(first)[other.name]
        self.assertEqual(0, eventually(lambda: etcdctl(first.endpoint, "member", "remove", removed), "unhealthy")[0])


if __name__ == "__main__":
    unittest.main()
