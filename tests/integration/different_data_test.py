"""Members that were restored from different files. Only those with the majority's data serve it."""

import json
import subprocess
import unittest
from pathlib import Path

from tests.integration.doctor_test import checks, examine
from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import Cluster, Server, etcdctl, eventually, ids
from tests.leftovers import temporary_directory
from tests.options import METASTORE
from tests.waiting import wait_until

DIFFERS = "this member's data differs from its peers'"


class DifferentData(unittest.TestCase):
    def restore(self, *more_flags, has_users=False):
        """The first two members get the file "new", and the third gets "old".

        The name of a file is also the value of its key, and root's password."""
        self.folder = Path(self.enterContext(temporary_directory(prefix="metastore-test-")))
        for value in "old", "new":
            users = [("user", "add", "root:" + value), ("auth", "enable")] if has_users else []
            user = ["--user=root:" + value] if has_users else []
            with Server(METASTORE, ["--bcrypt-cost=4"]) as source:
                for words in ("put", "key", value), *users, (*user, "snapshot", "save", self.folder / value):
                    self.assertEqual(0, etcdctl(source.endpoint, *words)[0])
        self.cluster = Cluster(METASTORE, arguments=["--limits=state_hash_entries=10", *more_flags])
        self.addCleanup(self.cluster.__exit__)
        for member, file in zip(self.cluster.members, ["new", "new", "old"], strict=True):
            flags = [word for word in member.command() if word.startswith(("--name", "--data", "--initial"))]
            subprocess.run([METASTORE, "snapshot", "restore", self.folder / file, *flags], check=True,
                           capture_output=True)

    def start_all(self):
        *sound, outvoted = (member.start(wait=False) for member in self.cluster.members)
        for member in sound:
            member.wait_ready()
        wait_until(lambda: "a majority has other data" in outvoted.log(), describe=outvoted.log)
        return *sound, outvoted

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
        self.restore()
        *sound, outvoted = self.start_all()
        self.assert_serves_no_keys(outvoted)
        everywhere = ",".join(member.endpoint for member in self.cluster.members)
        for _ in range(25):
            self.assertEqual(0, etcdctl(everywhere, "put", "more", "v")[0])
        self.assertEqual("key\nnew\n", etcdctl(everywhere, "get", "key")[1])
        self.assertEqual((0, ""), etcdctl(sound[0].endpoint, "alarm", "list")[:2])
        self.assertIn(self.cluster.leader(), sound)
        self.assertIn("data", checks(examine(everywhere)))

        saved = self.folder / "saved"
        refused = subprocess.run([METASTORE, "snapshot", "save", saved, f"--endpoints={outvoted.endpoint}"],
                                 capture_output=True, text=True)
        self.assertEqual((1, True, False), (refused.returncode, "use etcdctl" in refused.stderr, saved.exists()))
        self.assertEqual(0, etcdctl(outvoted.endpoint, "snapshot", "save", saved)[0])
        self.assertNotIn(b"new", saved.read_bytes())

    def test_the_verdict_outlasts_a_restart_and_a_forced_cluster(self):
        self.restore("--snapshot-count=20", "--snapshot-catchup-entries=5")
        first, lagging, outvoted = self.start_all()
        lagging.terminate()
        http = HttpClient(self, first.endpoint)
        for _ in range(100):
            http.put_all(["more"])
        for member in first, outvoted:
            member.terminate()
        saved = subprocess.check_output([METASTORE, "snapshot", "save", self.folder / "saved", "--data-dir",
                                         outvoted.data_directory], text=True)
        self.assertIn("a majority of the cluster had other data", saved)
        outvoted.arguments = [*outvoted.arguments, "--force-new-cluster"]
        self.assertRaisesRegex(AssertionError, "exited with 1", outvoted.start)
        self.assertIn("first delete the file member/outvoted", outvoted.log())
        outvoted.arguments.pop()

        for member in outvoted, lagging, first:
            member.start(wait=False)
        for member in first, lagging:
            member.wait_ready()
            self.assertEqual("key\nnew\n", etcdctl(member.endpoint, "get", "key")[1])
        self.assert_serves_no_keys(outvoted)

    def test_a_former_password_works_only_for_the_status_and_backups_of_the_outvoted_member(self):
        self.restore(has_users=True)
        first, _, outvoted = self.start_all()
        self.assertEqual(0, eventually(lambda: etcdctl(outvoted.endpoint, "--user=root:old", "snapshot", "save",
                                                       self.folder / "saved"))[0])
        http = HttpClient(self, outvoted.endpoint)
        self.assertEqual(503, http.attempt("auth/authenticate", {"name": "root", "password": "new"})[0])
        token = {"Authorization": http.call("auth/authenticate", name="root", password="old")["token"]}
        self.assertEqual(401, HttpClient(self, first.endpoint).request("GET", "/keys/key", None, token)[0])
        status = json.loads(http.request("POST", "/v3/maintenance/status", "{}", token)[1])
        removal = json.dumps({"ID": status["leader"]})
        self.assertEqual(503, http.request("POST", "/v3/cluster/member/remove", removal, token)[0])

    def test_two_members_that_differ_wait_for_the_third(self):
        self.restore()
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
