"""Runs the programs of examples/ against a real member.

Go's examples use its concurrency package. So their tests show that its locks and the service's exclude each other.
"""

import contextlib
import os
import shutil
import signal
import subprocess
import unittest

from tests import ROOT
from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import Server
from tests.options import METASTORE
from tests.waiting import wait_until


def succeeds(*command):
    return shutil.which(command[0]) and subprocess.run(command, cwd=ROOT, capture_output=True).returncode == 0


class Examples:
    command = ""  # As examples/README.md has it.

    def setUp(self):
        self.server = self.enterContext(Server(METASTORE, ["--engine=memory"]))
        self.http = HttpClient(self, self.server.endpoint)

    def start(self, name, *arguments):
        self.assertIn(self.command.format("NAME"), (ROOT / "examples/README.md").read_text())
        process = self.enterContext(subprocess.Popen(
            [*self.command.format(name).split(), *arguments], cwd=ROOT, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            text=True, start_new_session=True,
            env=os.environ | {"ENDPOINT": self.server.endpoint, "PYTHONDONTWRITEBYTECODE": "1"}))

        def kill():
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)

        self.addCleanup(kill)
        return process

    def output(self, process):
        out = process.communicate()[0]
        self.assertEqual(process.returncode, 0)
        return out

    def wait_for_watchers(self, process):
        def is_watching():
            self.assertIsNone(process.poll())
            return b"etcd_debugging_mvcc_watcher_total 0" not in self.http.request("GET", "/metrics")[1]

        # The first run compiles.
        wait_until(is_watching, 400)

    def test_configuration_reloads(self):
        process = self.start("config")
        self.assertEqual(process.stdout.readline(), "config: (none)\n")
        for method, shown in [("PUT", 'a "b"'), ("PUT", ""), ("DELETE", "(none)")]:
            self.http.request(method, "/keys/config", shown)
            self.assertEqual(process.stdout.readline(), f"config: {shown}\n")

    def test_the_job_and_a_caller_of_the_service_exclude_each_other(self):
        mine = {"name": b64("job"), "lease": self.http.call("lease/grant", TTL=600)["ID"]}
        key = self.http.call("lock/lock", **mine)["key"]
        process = self.start("lock", "sh", "-c", "echo running; cat")
        self.wait_for_watchers(process)
        self.http.call("lock/unlock", key=key)
        self.assertEqual(process.stdout.readline(), "running\n")
        self.assertEqual(self.http.attempt("lock/lock", mine, {"Grpc-Timeout": "200m"})[0], 504)
        self.output(process)
        self.http.call("lock/lock", **mine)

    def test_a_candidate_leads_after_the_leader_until_its_lease_ends(self):
        lease = self.http.call("lease/grant", TTL=600)["ID"]
        leader = self.http.call("election/campaign", name=b64("leader"), lease=lease)["leader"]
        process = self.start("election", "ann")
        self.wait_for_watchers(process)
        self.http.call("election/resign", leader=leader)
        self.assertEqual(process.stdout.readline(), "ann leads\n")
        kv = self.http.call("election/leader", name=b64("leader"))["kv"]
        self.assertEqual(kv["value"], b64("ann"))
        self.http.call("lease/revoke", ID=kv["lease"])
        self.assertEqual(process.wait(), 1)

    def test_a_service_is_listed_while_its_lease_lives(self):
        self.assertEqual(self.start("discovery", "[::1]:80").stdout.readline(), "registered [::1]:80\n")
        self.assertEqual(self.output(self.start("discovery")), "[::1]:80\n")
        self.http.call("lease/revoke", **self.http.call("lease/leases")["leases"][0])
        self.assertEqual(self.output(self.start("discovery")), "")

    def test_items_leave_the_queue_once_and_in_order(self):
        waiting = self.start("work_queue")
        self.wait_for_watchers(waiting)
        for item in "cba":
            self.output(self.start("work_queue", item))
        self.assertEqual(self.output(waiting), "c\n")
        self.assertEqual([self.output(self.start("work_queue")) for _ in range(2)], ["b\n", "a\n"])


class Python(Examples, unittest.TestCase):
    command = "python3 examples/python/{}.py"


@unittest.skipUnless(shutil.which("curl") and shutil.which("jq"), "curl or jq is not installed")
class Curl(Examples, unittest.TestCase):
    command = "examples/curl/{}.sh"


@unittest.skipUnless(succeeds("pkg-config", "libcurl"), "libcurl4-openssl-dev is not installed")
class Cpp(Examples, unittest.TestCase):
    command = "examples/cpp/run {}"


@unittest.skipUnless(succeeds("go", "-C", "examples/go", "mod", "download"), "Go or etcd's client is not available")
class Go(Examples, unittest.TestCase):
    command = "go -C examples/go run ./{}"
