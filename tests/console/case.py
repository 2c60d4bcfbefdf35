"""The base of the console's tests: one browser for a class, and members for each test."""

import base64
import shutil
import subprocess
import unittest

from tests.console.page import Page
from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import HOST, Server
from tests.options import METASTORE

FLAGS = ["--console", "--bcrypt-cost=4", "--trace-size=0"]
PASSWORD = "pass:word"
LINES = ".listing > *"


class Case(unittest.TestCase):
    open_browser = Page

    @classmethod
    def setUpClass(cls):
        cls.page = cls.open_browser()
        cls.addClassCleanup(cls.page.close)

    def start(self, *flags):
        self.use(self.enterContext(Server(METASTORE, [*FLAGS, *flags])))

    def use(self, server):
        self.server = server
        self.http = HttpClient(self, server.endpoint)
        self.page.agrees = True
        self.page.open("about:blank")
        self.page.events.clear()

    def visit(self, view=None, **parameters):
        self.page.visit(self.server.endpoint)
        if view:
            self.page.go(view, **parameters)

    def tearDown(self):
        self.assertEqual(self.page.errors(), [])
        self.assertEqual([url for url in self.page.requests() if f"://{HOST}:" not in url], [])

    def put(self, key, value="", **more):
        return int(self.http.call("kv/put", key=b64(key), value=b64(value), **more)["header"]["revision"])

    def record(self, key):
        return self.http.call("kv/range", key=b64(key))["kvs"][0]

    def value(self, key):
        return base64.b64decode(self.record(key)["value"])

    def login(self, user):
        return {"Authorization": self.http.call("auth/authenticate", name=user, password=PASSWORD)["token"]}

    def delete(self, key):
        return int(self.http.call("kv/deleterange", key=b64(key))["header"]["revision"])

    def snapshot(self, action, *flags):
        subprocess.run([METASTORE, "snapshot", action, f"{self.server.directory}/backup.db", *flags], check=True,
                       capture_output=True)

    def back_up(self):
        self.snapshot("save", f"--endpoints={self.server.endpoint}")

    def restore(self):
        """The member returns with the same ids, at the backup's revision."""
        server = self.server
        server.kill()
        shutil.rmtree(server.data_directory)
        self.snapshot("restore", f"--data-dir={server.data_directory}", "--name=m1", "--bump-revision=0",
                      f"--initial-cluster={server.initial_cluster}", "--initial-cluster-token=test",
                      f"--initial-advertise-peer-urls={server.peer_url}")
        server.start()
