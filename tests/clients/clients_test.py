"""etcd's client libraries work unchanged, with a certificate and a user. Each program here watches a key, puts it with
a lease under a lock, reads it, and is denied another key. A library that cannot be installed is skipped."""

import subprocess
import unittest

from tests.clients.libraries import GO, HERE, install
from tests.integration.authority import Authority
from tests.integration.servers import HOST, Server, etcdctl, free_ports
from tests.leftovers import temporary_directory
from tests.options import BUILD, METASTORE


class Clients(unittest.TestCase):
    def setUp(self):
        self.ca = Authority(self.enterContext(temporary_directory(prefix="metastore-clients-")))
        self.ca.issue("server", (f"IP:{HOST}", "DNS:server"))
        self.ca.issue("client")
        *ports, port = free_ports(3)
        self.url = f"https://{HOST}:{port}"
        server = self.enterContext(Server(METASTORE, [
            f"--listen-client-urls=http://{HOST}:{ports[0]},{self.url}", "--client-cert-auth", "--bcrypt-cost=4",
            f"--trusted-ca-file={self.ca.path('ca.pem')}", *self.ca.flags("server")], ports=ports))
        for command in ("user add root:r", "user add alice:secret", "role add app", "user grant-role alice app",
                        "role grant-permission app --prefix readwrite /", "auth enable"):
            self.assertEqual(0, etcdctl(server.endpoint, *command.split())[0], command)

    def output_of(self, *command):
        done = subprocess.run(command, cwd=self.folder, capture_output=True, text=True, timeout=1500)
        self.assertEqual(0, done.returncode, done.stdout + done.stderr)
        return done.stdout

    def check(self, *command):
        output = self.output_of(*command, self.url, *map(self.ca.path, ("ca.pem", "client.pem", "client.key")))
        self.assertRegex(output, r"(?s)^watched hello\nread hello\ndenied .*etcdserver: permission denied")

    def test_go_and_the_current_etcdctl(self):
        self.folder = install("go", BUILD)
        self.check(*GO, "run", HERE / "go" / "main.go")
        self.assertEqual("/key\nhello\n", self.output_of(
            *GO, "tool", "etcdctl", f"--endpoints={self.url}", *self.ca.client_flags("client"),
            "--dial-timeout=30s", "--user=alice:secret", "get", "/key"))

    def test_python(self):
        self.folder = install("python", BUILD)
        self.check("venv/bin/python", "main.py")

    def test_node(self):
        self.folder = install("node", BUILD)
        self.check("node", "main.js")
        with Server(METASTORE) as plain:
            self.assertEqual("300 events\n", self.output_of("node", "resume.js", HOST, str(plain.client_port)))

    def test_java(self):
        self.folder = install("java", BUILD)
        self.check("java", "-cp", "target/dependency/*", "Main.java")

    def test_rust(self):
        self.folder = install("rust", BUILD)
        self.check("cargo", "run", "--quiet", "--bin=client-test", "--")
