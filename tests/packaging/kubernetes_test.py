"""A real kube-apiserver stays up while the image for Kubernetes replaces etcd, and etcd replaces it again. kubeadm
makes the certificates and the flags; only addresses and ports are changed.

--etcd is a Go module with etcd's tools, or a server beside them."""

import http.client
import json
import os
import re
import shutil
import ssl
import subprocess
import unittest
import urllib.request
from pathlib import Path

from tests import ROOT
from tests.integration.servers import HOST, etcd_programs, free_ports
from tests.leftovers import temporary_directory
from tests.options import BUILD, ETCD
from tests.waiting import wait_until

# kubeadm refuses a loopback address. This one is for documentation (RFC 5737), and is replaced before any use.
NODE_ADDRESS = "192.0.2.1"
CONFIGURATION = """
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {{advertiseAddress: {node}}}
nodeRegistration: {{name: node, criSocket: "unix:///none"}}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: {version}
apiServer: {{certSANs: [{host}]}}
etcd: {{local: {{serverCertSANs: [{host}], peerCertSANs: [{host}]}}}}
"""
MAPS = "/api/v1/namespaces/default/configmaps"
SECONDS = 120


def run(*command):
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, check=False,
                          env={**os.environ, "PATH": "/usr/local/bin:" + os.environ["PATH"]})
    assert done.returncode == 0, (command, done.stdout, done.stderr)
    return done.stdout


class Kubernetes(unittest.TestCase):
    def setUp(self):
        # Programs are started here, which a temporary directory may not allow.
        self.root = Path(self.enterContext(temporary_directory(dir=BUILD)))
        release = run(os.path.join(ROOT, "packaging/release.py"), BUILD, self.root / "release").strip()
        run(os.path.join(ROOT, "packaging/root_filesystem"), release, self.root, ETCDCTL, ETCDUTL)
        self.ports = dict(zip(("2379", "2380", "2381", "6443"), free_ports(4), strict=True))
        version = run("kubeadm", "version", "-o", "short").strip()
        (self.root / "kubeadm.yaml").write_text(CONFIGURATION.format(node=NODE_ADDRESS, host=HOST, version=version))
        for phase in ("certs all", "etcd local", "control-plane apiserver"):
            run("kubeadm", f"--rootfs={self.root}", "init", "phase", *phase.split(), "--config=/kubeadm.yaml")
        pki = self.root / "etc/kubernetes/pki"
        run("openssl", "req", "-newkey", "rsa:2048", "-nodes", "-keyout", pki / "admin.key", "-out", pki / "admin.crt",
            "-subj", "/O=system:masters/CN=admin", "-x509", "-CA", pki / "ca.crt", "-CAkey", pki / "ca.key")
        self.context = ssl.create_default_context(cafile=pki / "ca.crt")
        self.context.load_cert_chain(pki / "admin.crt", pki / "admin.key")

    def command_of(self, pod):
        manifest = (self.root / f"etc/kubernetes/manifests/{pod}.yaml").read_text()
        words = re.findall(r"- (\S+)", re.search(r"- command:\n((?:    - .*\n)+)", manifest)[1])
        return [re.sub(r"//[\d.]+:(\d+)", lambda url: f"//{HOST}:{self.ports[url[1]]}", word) for word in words]

    def outside(self, words):
        return [word.replace("=/", f"={self.root}/") for word in words]

    def in_image(self, *words):
        return [shutil.which("chroot"), str(self.root), *words]

    def start(self, name, command):
        with open(self.root / f"{name}.log", "ab") as log:
            process = subprocess.Popen(command, stdout=log, stderr=log, env={"PATH": "/usr/local/bin:/usr/bin"})
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def start_store(self, command):
        store = self.start("store", command)

        def is_ready():
            self.assertIsNone(store.poll(), (self.root / "store.log").read_text()[-3000:])
            try:
                with urllib.request.urlopen(f"http://{HOST}:{self.ports['2381']}/readyz", timeout=5):
                    return True
            except OSError:
                return False

        wait_until(is_ready, SECONDS)
        return store

    def open(self, method, path, body=None):
        connection = http.client.HTTPSConnection(HOST, self.ports["6443"], context=self.context, timeout=SECONDS)
        self.addCleanup(connection.close)
        connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
        return connection.getresponse()

    def has_status(self, statuses, *request):
        try:
            with self.open(*request) as response:
                return response.status in statuses
        except OSError:
            return False

    def create(self, name):
        body = {"metadata": {"name": name}, "data": {"made": name}}
        # An attempt whose answer was lost may have created it.
        wait_until(lambda: self.has_status((201, 409), "POST", MAPS, body), SECONDS)

    def stored(self):
        """The roles and config maps in the store, with their revisions. The image's etcdctl reads them."""
        tls = [f"--{flag}=/etc/kubernetes/pki/etcd/{name}" for flag, name in
               (("cacert", "ca.crt"), ("cert", "healthcheck-client.crt"), ("key", "healthcheck-client.key"))]
        etcdctl = self.in_image("etcdctl", f"--endpoints=https://{HOST}:{self.ports['2379']}", *tls, "-w", "json")
        return [pair for prefix in ("clusterroles/", "configmaps/default/")
                for pair in json.loads(run(*etcdctl, "get", "--prefix", "/registry/" + prefix))["kvs"]]

    def test_objects_and_a_watch_outlive_the_swap_and_the_way_back(self):
        ours = self.in_image(*self.command_of("etcd"))
        theirs = [ETCD, *self.outside(self.command_of("etcd")[1:])]
        store = self.start_store(theirs)
        apiserver = self.start("apiserver", [
            shutil.which("kube-apiserver"), *self.outside(self.command_of("kube-apiserver")[1:]),
            f"--bind-address={HOST}", f"--secure-port={self.ports['6443']}"])
        wait_until(lambda: self.has_status((200,), "GET", "/readyz"), SECONDS)
        self.create("first")
        watch = self.open("GET", MAPS + "?watch=1")
        self.assertEqual("first", json.loads(watch.readline())["object"]["metadata"]["name"])

        for name, command in (("on-metastore", ours), ("back-on-etcd", theirs)):
            before = self.stored()
            self.assertGreater(len(before), 50)
            store.terminate()
            store.wait(SECONDS)
            if command is theirs:
                run(*self.in_image("etcd", "revert", "--data-dir=/var/lib/etcd"))
                self.assertIn("totalKey", run(*self.in_image("etcdutl", "snapshot", "status", "-w", "json",
                                                             "/var/lib/etcd/member/snap/db")))
            store = self.start_store(command)
            self.assertTrue(before == self.stored())
            self.create(name)
            event = json.loads(watch.readline())
            self.assertEqual(("ADDED", {"made": name}), (event["type"], event["object"].get("data")), event)
        self.assertIsNone(apiserver.poll())
        self.assertIn("converted etcd's data directory", (self.root / "store.log").read_text())


if __name__ == "__main__":
    if not (shutil.which("kubeadm") and shutil.which("kube-apiserver")):
        raise unittest.SkipTest("it needs kubeadm and kube-apiserver on the path")
    if os.geteuid() != 0:
        raise unittest.SkipTest("only root can change the root directory")
    os.environ["CGO_ENABLED"] = "0"  # The image has no C library.
    ETCD, ETCDCTL, ETCDUTL = etcd_programs(ETCD)
