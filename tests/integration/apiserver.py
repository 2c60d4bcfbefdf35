"""The base of tests that run a real kube-apiserver on one member."""

import http.client
import json
import ssl
import subprocess
import unittest
from pathlib import Path

from tests.integration.authority import Authority
from tests.integration.servers import HOST, free_ports
from tests.waiting import wait_until

SECONDS = 240
TOKEN = "for-this-test"


class ApiServerTest(unittest.TestCase):
    def start_apiserver(self, server, flags=None):
        self.server = self.enterContext(server)
        self.directory = Path(self.server.directory)
        ca = Authority(self.directory)
        ca.issue("apiserver")
        self.context = ssl.create_default_context(cafile=ca.path("ca.pem"))
        [self.port] = free_ports(1)
        (self.directory / "tokens").write_text(f"{TOKEN},admin,admin,system:masters\n")
        (self.directory / "kubeconfig").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "c",
            "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}],
            "users": [{"name": "u", "user": {"token": TOKEN}}],
            "clusters": [{"name": "c", "cluster": {"server": f"https://{HOST}:{self.port}",
                                                   "certificate-authority": ca.path("ca.pem")}}]}))
        certificate, key = ca.path("apiserver.pem"), ca.path("apiserver.key")
        apiserver = self.launch("kube-apiserver", {
            "etcd-servers": f"http://{self.server.endpoint}", "bind-address": HOST, "advertise-address": HOST,
            "secure-port": self.port, "endpoint-reconciler-type": "none", "tls-cert-file": certificate,
            "tls-private-key-file": key, "token-auth-file": "tokens",
            "service-account-key-file": certificate, "service-account-signing-key-file": key,
            "service-account-issuer": "test", **(flags or {})})
        self.connection = self.connect()

        def is_ready():
            self.assertIsNone(apiserver.poll(), (self.directory / "kube-apiserver.log").read_text()[-3000:])
            try:
                return self.attempt("GET", "/readyz")[0] == 200
            except OSError:
                self.connection.close()
                return False

        wait_until(is_ready, SECONDS)

    def launch(self, program, flags):
        with (self.directory / f"{program}.log").open("ab") as log:
            process = subprocess.Popen([program, *(f"--{name}={value}" for name, value in flags.items())],
                                       stdout=log, stderr=log, cwd=self.directory)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def connect(self):
        connection = http.client.HTTPSConnection(HOST, self.port, context=self.context, timeout=SECONDS)
        self.addCleanup(connection.close)
        return connection

    def open(self, connection, method, path, body=None):
        connection.request(method, path, body and json.dumps(body),
                           {"Content-Type": "application/json", "Authorization": f"Bearer {TOKEN}"})
        return connection.getresponse()

    def attempt(self, *request):
        with self.open(self.connection, *request) as response:
            return response.status, response.read()

    def ask(self, *request):
        status, body = self.attempt(*request)
        self.assertIn(status, (200, 201), body)
        return json.loads(body)

    def exists(self, path):
        return self.attempt("GET", path)[0] == 200

    def create(self, path, name, metadata=None, **fields):
        return self.ask("POST", path, {"metadata": {"name": name, **(metadata or {})}, **fields})

    def define(self, plural, kind, scope):
        self.create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", f"{plural}.example.test", spec={
            "group": "example.test", "scope": scope, "names": {"plural": plural, "kind": kind},
            "versions": [{"name": "v1", "served": True, "storage": True,
                          "schema": {"openAPIV3Schema": {"type": "object"}}}]})
        wait_until(lambda: self.exists(f"/apis/example.test/v1/{plural}"), SECONDS)
        return {"apiVersion": "example.test/v1", "kind": kind}
