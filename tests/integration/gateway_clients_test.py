"""Programs that live on the JSON gateway, etcd3gw and Patroni with PostgreSQL."""

import contextlib
import glob
import json
import os
import queue
import shutil
import signal
import subprocess
import sys
import unittest
import urllib.request
from pathlib import Path

from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import HOST, Server, free_ports
from tests.leftovers import temporary_directory
from tests.options import METASTORE, ROOT
from tests.waiting import wait_until

POSTGRES = max(map(os.path.dirname, glob.glob("/usr/lib/postgresql/*/bin/initdb")), default=None)
NGINX = shutil.which(Path(ROOT, "build/nginx/usr/sbin/nginx")) or shutil.which("nginx")
# PostgreSQL refuses to run as root.
USER = "nobody" if os.getuid() == 0 else None
PATIENCE_SECONDS = 150


class GatewayClients(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = Path(cls.enterClassContext(temporary_directory(prefix="metastore-test-")))
        cls.folder.chmod(0o755)
        cls.python = cls.folder / "venv/bin/python"
        pinned = Path(__file__).with_name("gateway_clients.txt")
        # Without its links, because they may lead through a home directory that USER cannot read.
        for command in ([os.path.realpath(sys.executable), "-m", "venv", cls.folder / "venv"],
                        [cls.python, "-m", "pip", "install", "--no-compile", "-r", pinned]):
            done = subprocess.run(command, capture_output=True, text=True, umask=0o022)
            if done.returncode != 0:
                raise unittest.SkipTest("the clients cannot be installed: " + (done.stdout + done.stderr)[-500:])
        sys.path[:0] = map(str, cls.folder.glob("venv/lib/*/site-packages"))

    def setUp(self):
        self.server = self.enterContext(Server(METASTORE))

    def test_etcd3gw_uses_keys_leases_locks_and_watches(self):
        import etcd3gw.watch

        client = etcd3gw.client(host=HOST, port=self.server.client_port)
        events = queue.Queue()
        watcher = etcd3gw.watch.Watcher(client, "a", events.put)
        self.addCleanup(watcher.stop)
        self.assertEqual([client.create("a", "1"), client.create("a", "2")], [True, False])
        self.assertEqual([client.replace("a", "2", "3"), client.replace("a", "1", "4")], [False, True])
        lease, large = client.lease(600), b"\xff" * 500_000
        client.put("a", large, lease=lease)
        self.assertEqual((lease.refresh(), lease.keys(), client.get_prefix("a")[0][0]), (600, [b"a"], large))
        lease.revoke()
        self.assertEqual([events.get(timeout=60)["kv"].get("value") for _ in range(4)], [b"1", b"4", large, None])
        with client.lock("job", ttl=600):
            self.assertFalse(client.lock("job").acquire())
        self.assertTrue(client.lock("job").acquire())
        self.assertEqual([member["name"] for member in client.members()], ["m1"])

    @unittest.skipUnless(NGINX, "nginx is not installed")
    def test_etcd3gw_gets_a_burst_behind_nginx(self):
        """nginx joins the responses that it reads at once, and etcd3gw fails on a chunk with two."""
        import etcd3gw.watch

        folder, (port,) = Path(self.enterContext(temporary_directory())), free_ports(1)
        (folder / "nginx.conf").write_text(f"""daemon off; master_process off; pid pid; error_log stderr; events {{}}
            http {{ access_log off; client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .;
                scgi_temp_path .; proxy_http_version 1.1; proxy_buffering off; proxy_buffer_size 8k;
                server {{ listen {HOST}:{port}; location / {{ proxy_pass http://{self.server.endpoint}; }} }} }}""")
        nginx = self.enterContext(subprocess.Popen([NGINX, "-p", folder, "-e", "stderr", "-c", "nginx.conf"]))
        self.addCleanup(nginx.kill)
        wait_until((folder / "pid").exists)
        events, http = queue.Queue(), HttpClient(self, self.server.endpoint)
        watcher = etcd3gw.watch.Watcher(etcd3gw.client(host=HOST, port=port), "a", events.put)
        self.addCleanup(watcher.stop)
        # The puts share one or two syncs, and the turns that apply them lie far apart.
        with self.server.slow_syncs(2):
            for _ in range(20):
                http.send("POST", "/v3/kv/put", {"key": b64("a")})
            self.assertEqual([int(events.get(timeout=60)["kv"]["version"]) for _ in range(20)], list(range(1, 21)))

    @unittest.skipUnless(POSTGRES, "PostgreSQL is not installed (Debian: postgresql)")
    def test_patroni_elects_a_leader_and_fails_over(self):
        try:
            subprocess.run([self.python, "-c", ""], user=USER, check=True)
        except PermissionError:
            self.skipTest(f"the user {USER} cannot run {self.python.resolve()}")
        http = HttpClient(self, self.server.endpoint)
        ports = free_ports(4)
        first = Patroni(self, "first", *ports[:2])
        first.wait_until_it_is("primary")
        first.sql("create table kept as select 42")
        second = Patroni(self, "second", *ports[2:])
        second.wait_until_it_is("replica")
        self.assertEqual(http.request("GET", "/keys//service/test/leader")[1], b"first")
        first.crash()
        second.wait_until_it_is("primary")
        self.assertEqual(http.request("GET", "/keys//service/test/leader")[1], b"second")
        self.assertEqual(second.sql("delete from kept returning *"), "42\n")


class Patroni:
    """One Patroni with its PostgreSQL."""

    def __init__(self, test, name, api_port, sql_port):
        self.folder, self.api, self.sql_port = test.folder / name, f"{HOST}:{api_port}", sql_port
        self.folder.mkdir()
        if USER:
            shutil.chown(self.folder, USER)
        settings = {
            "scope": "test", "name": name, "etcd3": {"hosts": test.server.endpoint},
            "restapi": {"listen": self.api, "connect_address": self.api}, "watchdog": {"mode": "off"},
            "bootstrap": {"dcs": {"ttl": 20, "loop_wait": 1, "retry_timeout": 9}, "initdb": ["no-sync", "no-locale"]},
            "postgresql": {
                "listen": f"{HOST}:{sql_port}", "connect_address": f"{HOST}:{sql_port}", "bin_dir": POSTGRES,
                "data_dir": str(self.folder / "data"), "pgpass": str(self.folder / "pgpass"),
                "authentication": {"superuser": {"username": "postgres"}, "replication": {"username": "copier"}},
                "pg_hba": ["host all,replication all 127.0.0.0/8 trust"], "basebackup": {"checkpoint": "fast"},
                "parameters": {"unix_socket_directories": str(self.folder), "fsync": "off"}}}
        with open(self.folder / "log", "wb") as log:
            self.process = subprocess.Popen([test.python, "-m", "patroni"], user=USER, cwd=self.folder, stdout=log,
                                            stderr=log, env={"PATRONI_CONFIGURATION": json.dumps(settings)})
        test.addCleanup(self.crash)

    def wait_until_it_is(self, role):
        def has_role():
            assert self.process.poll() is None
            with contextlib.suppress(OSError), urllib.request.urlopen(f"http://{self.api}/{role}", timeout=5) as answer:
                return json.load(answer)["role"] == role
            return False

        try:
            wait_until(has_role, PATIENCE_SECONDS)
        except AssertionError:
            print((self.folder / "log").read_text())
            raise

    def sql(self, statement):
        return subprocess.check_output([f"{POSTGRES}/psql", "-XAtq", "-h", HOST, "-p", str(self.sql_port),
                                        "-U", "postgres", "-c", statement], text=True)

    def crash(self):
        self.process.kill()
        self.process.wait()
        pid_file = self.folder / "data/postmaster.pid"
        if pid_file.exists():
            os.kill(int(pid_file.read_text().split()[0]), signal.SIGQUIT)
            wait_until(lambda: not pid_file.exists())
