"""`metastore undo` under a real kube-apiserver and kube-controller-manager."""

import base64
import json
import shutil
import subprocess
import unittest
from pathlib import Path

from tests.integration.apiserver import SECONDS, ApiServerTest
from tests.integration.http_client import HttpClient
from tests.integration.servers import Server
from tests.options import METASTORE
from tests.waiting import wait_until

NAMESPACES = "/api/v1/namespaces"
CONFIGMAPS, SECRETS, SERVICES = (f"{NAMESPACES}/team/{name}" for name in ("configmaps", "secrets", "services"))
WIDGETS = "/apis/example.test/v1/namespaces/team/widgets"
RESOURCES = (CONFIGMAPS, SECRETS, SERVICES, WIDGETS)
HOLD = {"finalizers": ["example.test/hold"]}


class Kubernetes(ApiServerTest):
    def setUp(self):
        server = Server(METASTORE, ["--archive-dir=archive", "--unsafe-no-fsync"])
        secret = {"name": "first", "secret": base64.b64encode(bytes(32)).decode()}
        Path(server.directory, "encryption").write_text(json.dumps({
            "apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration",
            "resources": [{"resources": ["secrets"], "providers": [{"aescbc": {"keys": [secret]}}]}]}))
        # The watch cache drops events by their age, so a slow run could not resume its watches.
        self.start_apiserver(server, {"encryption-provider-config": "encryption", "watch-cache": "false"})

    def start_controllers(self):
        return self.launch("kube-controller-manager", {
            "kubeconfig": "kubeconfig", "secure-port": 0, "controllers": "namespace,garbagecollector",
            "kube-api-qps": 1000, "kube-api-burst": 1000})

    def objects(self):
        """All that the namespace has, by UID."""
        found = [self.ask("GET", f"{NAMESPACES}/team")]
        found += [one for path in RESOURCES for one in self.ask("GET", path)["items"]]
        return {one["metadata"]["uid"]: one | {"metadata": one["metadata"] | {"resourceVersion": ""}} for one in found}

    def informed(self, path, version, last):
        """The UIDs up to the version `last`, for a watcher that loses its connection after every 50 events."""
        uids = set()
        while version < last:
            connection = self.connect()
            with self.open(connection, "GET", f"{path}?watch=1&resourceVersion={version}") as watch:
                for _ in range(50):
                    event = json.loads(watch.readline())
                    self.assertIn(event["type"], ("ADDED", "MODIFIED"), event)
                    uids.add(event["object"]["metadata"]["uid"])
                    if (version := int(event["object"]["metadata"]["resourceVersion"])) == last:
                        break
            connection.close()
        return uids

    def undo(self, *flags):
        done = subprocess.run([METASTORE, "undo", f"--endpoints={self.server.endpoint}", "--namespace=team", *flags],
                              capture_output=True, text=True, env={}, cwd=self.directory, check=False)
        # A slow run reports its progress, which must not follow the printed flags.
        return done.returncode, done.stderr + done.stdout

    def fill(self):
        widget = self.define("widgets", "Widget", "Namespaced")
        for name in "team", "other":
            self.create(NAMESPACES, name)
        adopted = [self.create(SECRETS, f"adopted-{number}", data={"a": "dmFsdWU="}) for number in range(5)]
        for number in range(1000):
            owner = self.create(WIDGETS, f"widget-{number}", **widget)["metadata"]
            owned = {"ownerReferences": [widget | {"name": owner["name"], "uid": owner["uid"]}]}
            self.create(CONFIGMAPS, f"map-{number}", owned, data={"a": str(number)})
            self.create(SECRETS, f"secret-{number}", owned)
        for one in adopted:
            self.ask("PUT", f"{SECRETS}/{one['metadata']['name']}", one | {"metadata": one["metadata"] | owned})
        self.create(SERVICES, "web", spec={"type": "NodePort", "ports": [{"port": 80}]})
        # Protobuf, an encrypted value, and JSON.
        for path, fields in (CONFIGMAPS, {}), (SECRETS, {}), (WIDGETS, widget):
            self.create(path, "held", HOLD, **fields)
        # Its key is /registry/example.test/team/other/a.
        team = self.define("team", "Team", "Namespaced")
        self.create("/apis/example.test/v1/namespaces/other/team", "a", **team)

    def test_a_namespace_comes_back_from_the_archive_stays_back_and_an_informer_sees_every_object(self):
        self.fill()
        controllers = self.start_controllers()
        before = self.objects()
        self.assertGreater(len(before), 3000)
        self.ask("DELETE", f"{NAMESPACES}/team")
        self.ask("DELETE", "/apis/example.test/v1/namespaces/other/team/a")
        wait_until(lambda: not self.exists(f"{SERVICES}/web"), SECONDS)
        wait_until(lambda: sum("deletionTimestamp" in one["metadata"] for one in self.objects().values()) == 4
                   and len(self.objects()) == 4, SECONDS)
        store = HttpClient(self, self.server.endpoint)
        compacted = store.call("maintenance/status")["header"]["revision"]
        store.call("kv/compaction", revision=compacted, physical=True)
        self.assertIn("--from-archive", self.undo()[1])

        status, out = self.undo("--from-archive=archive", "--apply")
        self.assertEqual(status, 1, out)
        self.assertIn("give --ignore-controller-manager", out)
        controllers.terminate()
        controllers.wait()
        wait_until(lambda: "has just renewed" not in self.undo("--from-archive=archive")[1], SECONDS)
        status, preview = self.undo("--from-archive=archive")
        self.assertEqual(preview.count("Warning"), 1, preview)
        self.assertIn("given to others.\n  /registry/services/specs/team/web\n", preview)
        versions = {path: int(self.ask("GET", path)["metadata"]["resourceVersion"]) for path in RESOURCES}
        status, out = self.undo("--from-archive=archive", *preview.split("To write, add: ")[1].split())
        self.assertEqual(status, 0, out)
        self.assertIn(f"Wrote {len(before)} of {len(before)} keys.", out)
        for path, version in versions.items():
            items = [one["metadata"] for one in self.ask("GET", path)["items"]]
            last = max(int(one["resourceVersion"]) for one in items)
            self.assertEqual(self.informed(path, version, last), {one["uid"] for one in items})

        # Both controllers have done their work once they have deleted these.
        orphan = {"ownerReferences": [{"apiVersion": "v1", "kind": "ConfigMap", "name": "none", "uid": "0"}]}
        self.start_controllers()
        self.ask("DELETE", f"{NAMESPACES}/other")
        wait_until(lambda: not self.exists(f"{NAMESPACES}/other"), SECONDS)
        self.create(SECRETS, "orphan", orphan)
        wait_until(lambda: not self.exists(f"{SECRETS}/orphan"), SECONDS)
        self.assertTrue(self.objects() == before)


if __name__ == "__main__":
    if not (shutil.which("kube-apiserver") and shutil.which("kube-controller-manager")):
        raise unittest.SkipTest("it needs kube-apiserver and kube-controller-manager on the path")
