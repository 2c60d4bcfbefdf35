"""What users of etcd 3.4 to 3.6 meet when they come to us."""

import select
import subprocess
import unittest
from pathlib import Path

from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import Cluster, InitSystem, Server, etcd_programs, etcdctl, free_ports, version_of
from tests.options import ETCD, METASTORE
from tests.waiting import wait_until


class OlderEtcd(unittest.TestCase):
    def test_preflight_names_stricter_logins_and_a_swap_widens_no_permission(self):
        etcd = etcd_programs(ETCD)[0]
        if version_of(etcd) >= (3, 5):
            self.skipTest("it needs etcd 3.4")
        member = self.enterContext(Server(etcd, ["--bcrypt-cost=4"]))
        http = HttpClient(self, member.endpoint)
        for command in ("put secret value", "user add root:word", "user add app:word", "role add wide",
                        "user grant-role app wide", "role grant-permission wide readwrite own"):
            self.assertEqual(etcdctl(member.endpoint, *command.split())[0], 0)
        http.call("auth/role/grant", name="wide", perm={"permType": "READWRITE", "key": "", "range_end": "AA=="})
        etcdctl(member.endpoint, "auth", "enable")
        done = subprocess.run([METASTORE, "preflight", *member.command()[1:]], capture_output=True, text=True,
                              check=True)
        self.assertRegex(done.stderr, r"etcd 3\.4\.\d+ may serve.*transaction.*Patroni")
        member.terminate()
        member.binary = METASTORE
        member.start()
        for command in "get secret", "put secret other", "del secret", "compact 1":
            self.assertIn("permission denied", etcdctl(member.endpoint, "--user=app:word", *command.split())[2])
        self.assertEqual(etcdctl(member.endpoint, "--user=app:word", "put", "own", "v")[0], 0)
        for _ in range(100):
            http.attempt("cluster/member/list", {})
        self.assertRegex(member.log(), 'denied a call.*KV/Compact","user":"app","remote":"127')
        self.assertIn(member.log().count("Cluster/MemberList"), range(1, 50))
        self.assertRegex(member.log(), "denied a call.*KV/Put")

    def test_the_directory_of_an_installer_is_converted_only_at_another_path(self):
        def refusal(*words):
            done = subprocess.run([METASTORE, *words, *member.command()[1:]], capture_output=True, text=True,
                                  check=False, timeout=60)
            self.assertEqual(done.returncode, 1)
            return done.stderr

        for layout, installer in ("server/db/etcd/", "RKE2"), ("k0s/etcd", "k0s"), ("var/etcd/data/new.etcd", "Garden"):
            member = Server(etcd_programs(ETCD)[0])
            member.data_directory += "/" + layout
            HttpClient(self, self.enterContext(member).endpoint).put_all(["k"])
            member.terminate()
            self.assertIn(installer, refusal("preflight"))
            member.binary = METASTORE
            self.assertRaisesRegex(AssertionError, "exited with 1", member.start)
            self.assertRegex(member.log(), installer + ".*To insist, move")
            self.assertTrue(Path(member.data_directory, "member/snap/db").exists())

        usual = Path(member.data_directory)
        member.data_directory = str(usual.rename(usual.with_name("moved")))
        member.start().terminate()
        member.data_directory = str(Path(member.data_directory).rename(usual))
        self.assertIn("check the installer", member.start().log())
        self.assertEqual(HttpClient(self, member.endpoint).keys("k"), ["k"])

    def test_a_swapped_member_is_ready_early_only_beside_a_quorum_of_etcd(self):
        def swap(member):
            init = InitSystem(member.directory + "/notify")
            self.addCleanup(init.heard.close)
            member.terminate()
            member.binary, member.environment = METASTORE, {"NOTIFY_SOCKET": init.name}
            member.start(wait=False)
            return init

        with Cluster(etcd_programs(ETCD)[0]) as cluster:
            first, second, _ = cluster.members
            swap(first).wait_for("READY=1")
            first.kill()
            init = swap(second)
            wait_until(lambda: "1 of 3 members" in second.log())
            self.assertEqual(select.select([init.heard], [], [], 3)[0], [])
            first.start()
            init.wait_for("READY=1")

    def test_a_learner_that_began_as_etcd_joins(self):
        first = self.enterContext(Server(METASTORE))
        http = HttpClient(self, first.endpoint)
        http.put_all(["kept"])
        learner = Server(etcd_programs(ETCD)[0], ["--initial-cluster-state=existing"], name="m2")
        self.addCleanup(learner.__exit__)
        learner.initial_cluster += "," + first.initial_cluster
        http.call("cluster/member/add", peerURLs=[learner.peer_url], isLearner=True)
        learner.start(wait=False)
        wait_until(lambda: learner.process.poll() is not None or "the caller runs etcd" in first.log())
        learner.kill()
        learner.binary = METASTORE
        self.assertIn("kept", etcdctl(learner.start().endpoint, "get", "kept", "--consistency=s")[1])

    def test_json_and_paths_with_one_meaning_are_taken(self):
        member = self.enterContext(Server(METASTORE, ["--feature-gates=NonBlockingDefrag=true"]))
        http = HttpClient(self, member.endpoint)
        revision = http.put_all(["a"])
        self.assertEqual(http.request("POST", "/v3/cluster/member/list", "null")[0], 200)
        self.assertEqual(http.call("kv/range", key=[97])["count"], "1")
        for number in 0, revision:
            comparison = {"key": b64("a"), "target": "MOD", "version": 0, "mod_revision": number, "value": ""}
            self.assertEqual("succeeded" in http.call("kv/txn", compare=[comparison]), number == revision)
        self.assertEqual(http.request("GET", "//health")[0], 200)
        for path, clean in ("//v3/kv//range", "/v3/kv/range"), ("//keys/a//b", "/keys/a//b"), ("//\\host", None):
            self.assertEqual(http.request("POST", path)[2].get("Location"), clean)

    def test_two_members_that_have_moved_without_an_update_lose_nothing(self):
        with Cluster(METASTORE) as cluster:
            stayed, *moved = cluster.members
            http = HttpClient(self, stayed.endpoint)
            http.put_all(["kept"])
            ids = {one["name"]: one["ID"] for one in http.call("cluster/member/list", linearizable=True)["members"]}
            old_ports = [member.peer_port for member in moved]
            for member, port in zip(moved, free_ports(2), strict=True):
                member.kill()
                member.peer_port = member.peer_listen_port = port
                member.start(wait=False)
            wait_until(lambda: all("keep its new --listen-peer-urls" in member.log() for member in moved))
            for member, port in zip(moved, old_ports, strict=True):
                member.kill()
                member.peer_port = port
                member.start(wait=False)
            stayed.wait_ready()
            for member in moved:
                member.peer_port = member.peer_listen_port
                update = {"ID": ids[member.name], "peerURLs": [member.peer_url]}
                wait_until(lambda update=update: http.attempt("cluster/member/update", update)[0] == 200)
            for member in moved:
                member.terminate()
                self.assertIn("kept", etcdctl(member.start().endpoint, "get", "kept")[1])

    def test_quotas_take_fractions_and_warn_of_likely_mistakes(self):
        member = self.enterContext(Server(METASTORE, [
            "--prefix-quotas=z=1keys", "--prefix-quotas=a/*/=1.5KiB,a/b=1MiB,c=25,d=0.125%",
            "--quota-backend-bytes=1000000"]))
        for key in "a/b/c", "d":
            etcdctl(member.endpoint, "put", key, "v" * 2_000)
        for words in ("only the last one counts", "means 25 bytes", "'a/b' has no final slash",
                      "a/b/ is limited to 1536 bytes", "d is limited to 1250 bytes"):
            self.assertIn(words, member.log())
