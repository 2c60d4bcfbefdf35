"""A controller creates custom resources without end under a real kube-apiserver. That stops etcd, but not MetaStore."""

import itertools
import json
import shutil
import subprocess
import unittest

from tests.integration.apiserver import SECONDS, ApiServerTest
from tests.integration.http_client import HttpClient
from tests.integration.servers import Server
from tests.options import ETCD, METASTORE
from tests.waiting import wait_until

NAMESPACE = "/api/v1/namespaces/default"
WIDGETS = "/apis/example.test/v1/namespaces/default/widgets"
LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
POD = {"containers": [{"name": "app", "image": "app"}]}
LARGE = {"annotations": {"report": "x" * 100_000}}
STORE_FLAGS = [f"--quota-backend-bytes={32 << 20}", "--unsafe-no-fsync"]


class Runaway(ApiServerTest):
    def start(self, server):
        self.start_apiserver(server)
        wait_until(lambda: self.exists(NAMESPACE) and self.exists("/api/v1/namespaces/kube-node-lease"), SECONDS)
        self.create(f"{NAMESPACE}/serviceaccounts", "default")
        self.widget = self.define("widgets", "Widget", "Namespaced")
        self.lease = self.create(LEASES, "node")
        self.names = (f"n{number}" for number in itertools.count())

    def new_widget(self, metadata):
        return self.widget | {"metadata": {"name": next(self.names), **metadata}}

    def work(self):
        self.create(f"{NAMESPACE}/pods", next(self.names), spec=POD)
        self.lease = self.ask("PUT", f"{LEASES}/node", self.lease | {"spec": {"holderIdentity": next(self.names)}})

    def run_away(self, metadata, meanwhile):
        """Creates widgets until one is refused. Returns what kubectl says about the next one."""
        for number in range(2000):
            if self.attempt("POST", WIDGETS, self.new_widget(metadata))[0] != 201:
                break
            if number % 20 == 0:
                meanwhile()
        command = ["kubectl", "--kubeconfig=kubeconfig", "--cache-dir=cache", "create", "--validate=false", "-f", "-"]
        return subprocess.run(command, input=json.dumps(self.new_widget(metadata)), cwd=self.directory,
                              capture_output=True, text=True, timeout=SECONDS, check=False).stderr

    def test_a_quota_stops_only_the_runaway(self):
        self.start(Server(METASTORE, [*STORE_FLAGS, "--memory-limit=64MiB",
                                      "--prefix-quotas=/registry/*/=25%,/registry/*/=500keys"]))
        for metadata, quota in ((LARGE, f"{8 << 20} bytes"), ({}, "500 keys")):
            self.assertIn(f"prefix quota exceeded: /registry/example.test/ is limited to {quota}",
                          self.run_away(metadata, self.work))
            self.work()
            self.ask("DELETE", WIDGETS)
            self.ask("POST", WIDGETS, self.new_widget(metadata))
        self.assertNotIn("alarms", HttpClient(self, self.server.endpoint).call("maintenance/alarm"))
        self.assertLess(self.server.resident("VmHWM"), 64 << 20)

    def test_the_same_loop_stops_etcd(self):
        self.start(Server(ETCD, STORE_FLAGS))
        self.assertIn("database space exceeded", self.run_away(LARGE, lambda: None))
        self.assertRaisesRegex(AssertionError, "database space exceeded", self.work)


if __name__ == "__main__":
    if not (shutil.which("kube-apiserver") and shutil.which("kubectl")):
        raise unittest.SkipTest("it needs kube-apiserver and kubectl on the path")
