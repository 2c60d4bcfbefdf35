"""`metastore undo` under a real kube-apiserver: apiserver_test.py METASTORE."""

import http.client
import json
import os
import shutil
import ssl
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from authority import Authority
from http_client import HttpClient, wait_until
from servers import HOST, Server, etcdctl, free_ports

METASTORE = os.path.abspath(sys.argv.pop(1))
SECONDS = 120
TOKEN = "for-this-test"
KINDS = ("configmaps", "secrets", "serviceaccounts")


class Kubernetes(unittest.TestCase):
    def setUp(self):
        self.server = self.enterContext(Server(METASTORE))
        self.directory = Path(self.server.directory)
        ca = Authority(self.directory)
        ca.issue("apiserver")
        self.context = ssl.create_default_context(cafile=ca.path("ca.pem"))
        (self.directory / "tokens").write_text(f"{TOKEN},admin,admin,system:masters\n")
        [self.port] = free_ports(1)
        certificate, key = ca.path("apiserver.pem"), ca.path("apiserver.key")
        flags = {"etcd-servers": f"http://{self.server.endpoint}", "bind-address": HOST, "advertise-address": HOST,
                 "secure-port": self.port, "endpoint-reconciler-type": "none", "tls-cert-file": certificate,
                 "tls-private-key-file": key, "token-auth-file": self.directory / "tokens",
                 "service-account-key-file": certificate, "service-account-signing-key-file": key,
                 "service-account-issuer": "test"}
        log = self.directory / "apiserver.log"
        with log.open("wb") as out:
            apiserver = subprocess.Popen(["kube-apiserver", *(f"--{name}={value}" for name, value in flags.items())],
                                         stdout=out, stderr=out)
        self.addCleanup(apiserver.wait)
        self.addCleanup(apiserver.kill)

        def is_ready():
            self.assertIsNone(apiserver.poll(), log.read_text()[-3000:])
            try:
                with self.open("GET", "/readyz") as response:
                    return response.status == 200
            except OSError:
                return False

        wait_until(is_ready, SECONDS)

    def open(self, method, path, body=None):
        connection = http.client.HTTPSConnection(HOST, self.port, context=self.context, timeout=SECONDS)
        self.addCleanup(connection.close)
        connection.request(method, path, body and json.dumps(body),
                           {"Content-Type": "application/json", "Authorization": f"Bearer {TOKEN}"})
        return connection.getresponse()

    def ask(self, method, path, body=None):
        with self.open(method, "/api/v1/namespaces" + path, body) as response:
            answer = json.load(response)
        self.assertIn(response.status, (200, 201), answer)
        return answer

    def objects(self, namespace):
        return {(kind, one["metadata"]["name"]): (one["metadata"]["uid"], one.get("data"))
                for kind in KINDS for one in self.ask("GET", f"/{namespace}/{kind}")["items"]}

    def test_one_undo_after_a_compaction_brings_the_objects_back_with_their_uids_and_a_watch_sees_them(self):
        # Not in the order of their keys.
        names = [f"object-{number}" for number in range(20, 0, -1)]
        for namespace in "team", "other":
            self.ask("POST", "", {"metadata": {"name": namespace}})
            for kind in KINDS:
                for name in names if namespace == "team" else names[:1]:
                    self.ask("POST", f"/{namespace}/{kind}", {"metadata": {"name": name}, "data": {"a": "dmFsdWU="}})
        before = self.objects("team")
        snapshot = str(self.directory / "backup.db")
        self.assertEqual(etcdctl(self.server.endpoint, "snapshot", "save", snapshot)[0], 0)
        watch = self.open("GET", "/api/v1/namespaces/team/configmaps?watch=1")

        def events(wanted):
            seen = [json.loads(watch.readline()) for _ in names]
            self.assertEqual({event["type"] for event in seen}, {wanted})
            return [event["object"]["metadata"]["uid"] for event in seen]

        events("ADDED")
        for namespace in "team", "other":
            for kind in KINDS:
                self.ask("DELETE", f"/{namespace}/{kind}")
        events("DELETED")
        self.assertEqual(self.objects("team"), {})
        store = HttpClient(self, self.server.endpoint)
        store.call("kv/compaction", revision=store.call("maintenance/status")["header"]["revision"], physical=True)

        done = subprocess.run([METASTORE, "undo", f"--endpoints={self.server.endpoint}", "--pattern=/registry/*/team/*",
                               f"--from-snapshot={snapshot}", "--apply"], capture_output=True, text=True, env={},
                              check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertEqual(events("ADDED"), [before["configmaps", name][0] for name in names])
        self.assertEqual((self.objects("team"), self.objects("other")), (before, {}))
        self.ask("PUT", f"/team/configmaps/{names[0]}", self.ask("GET", f"/team/configmaps/{names[0]}") | {"data": {}})
        self.assertEqual(json.loads(watch.readline())["type"], "MODIFIED")


if __name__ == "__main__":
    if not shutil.which("kube-apiserver"):
        raise unittest.SkipTest("it needs kube-apiserver on the path")
    unittest.main()
