"""Data directories that a released version wrote. Every later version opens them whole. The archives in released/ are
named after the commit of the release. Each holds `clean` (a member that was stopped), `killed` (the same, started again
and killed after three more puts), `cluster` (three members, of which one missed half of the puts), and the keys that
must be there. From 7a16fd9 on, there are also `users`, its `snapshot.db`, and traces. From f565f3b on, `converted`
was written by etcd. From 5bf2ccc on, `replaced` is a cluster whose third member has replaced itself.

Options: --release COMMIT"""

import contextlib
import json
import os
import shutil
import socket
import subprocess
import tarfile
import unittest

from tests.integration.servers import Server, etcdctl, ids
from tests.leftovers import temporary_directory
from tests.namespaces import enter_network
from tests.options import METASTORE, SIMULATOR, option
from tests.waiting import wait_until

ARCHIVE = f"{os.path.dirname(__file__)}/released/{option('--release', required=True)}.tar.xz"
RELEASE = os.path.basename(ARCHIVE).split(".")[0]
# The compacted revision and the HashKV of `clean`.
COMPACTED, HASH = {"655dd7b": (5, 4026401376), "7a16fd9": (5, 353445933), "f565f3b": (5, 1243731768),
                   "5bf2ccc": (5, 121377596), "1067928": (5, 3545025425), "cc935b4": (5, 878789913),
                   "98d261a": (5, 388636939), "f73b91f": (5, 2273167908), "a88646c": (5, 1147949836),
                   "208c840": (5, 1306849074)}[RELEASE]
# The members know each other by these ports.
PEER_PORTS = {"m1": 41380, "m2": 42380, "m3": 43380}


def wait_until_free(port):
    """A closed connection that had this port keeps it for a minute."""
    def is_free():
        with socket.socket() as probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                return False
        return True
    wait_until(is_free, 90, describe=lambda: f"port {port} is not free")


class Released(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(temporary_directory(prefix="metastore-test-"))
        with tarfile.open(ARCHIVE) as packed:
            packed.extractall(self.folder)

    def ask(self, member, *arguments):
        code, out, err = etcdctl(member.endpoint, *arguments, "-w", "json")
        self.assertEqual((0, ""), (code, err), member.log())
        return json.loads(out)

    def keys(self, member, *arguments):
        return {kv["key"]: kv for kv in self.ask(member, "get", "", "--prefix", *arguments)["kvs"]}

    def expected(self, name):
        with open(os.path.join(self.folder, name), encoding="ascii") as file:
            return {kv["key"]: kv for kv in json.load(file)["kvs"]}

    def member(self, name):
        # The traces get older each day.
        server = Server(METASTORE, ["--trace-retention=0"], os.path.join(self.folder, name))
        server.data_directory = server.directory
        server.log_path = server.directory + ".log"
        return server

    def check_lease(self, member):
        lease, = self.ask(member, "lease", "list")["leases"]
        found = self.ask(member, "lease", "timetolive", f"{lease['id']:x}", "--keys")
        self.assertEqual(2, len(found["keys"]))

    def test_a_stopped_member(self):
        with self.member("clean") as member:
            self.assertEqual(self.expected("expected.json"), self.keys(member))
            self.assertEqual(self.expected("expected_at_8.json"), self.keys(member, "--rev=8"))
            code, _, err = etcdctl(member.endpoint, "get", "a", f"--rev={COMPACTED - 1}")
            self.assertEqual((1, True), (code, "has been compacted" in err))
            self.check_lease(member)
            self.assertEqual(HASH, self.ask(member, "endpoint", "hashkv")[0]["HashKV"]["hash"])

    def test_a_killed_member(self):
        with self.member("killed") as member:
            found = self.keys(member)
            expected = self.expected("expected.json")
            self.assertEqual(expected, {key: found[key] for key in expected})
            self.check_lease(member)
            restart, = self.ask(member, "get", "after/restart")["kvs"]
            self.assertEqual((2, "Mg=="), (restart["version"], restart["value"]))
            self.assertEqual("last\nacknowledged before kill -9\n", etcdctl(member.endpoint, "get", "last")[1])

    def start_cluster(self, folder, *flags):
        members = []
        cluster = ",".join(f"{name}=http://127.0.0.1:{port}" for name, port in PEER_PORTS.items())
        for name, port in PEER_PORTS.items():
            member = self.member(os.path.join(folder, name))
            member.name = name
            member.initial_cluster = cluster
            url = f"http://127.0.0.1:{port}"
            member.arguments = [f"--listen-peer-urls={url}", f"--initial-advertise-peer-urls={url}", *flags]
            wait_until_free(port)
            self.addCleanup(member.kill)
            members.append(member.start(wait=False))
        return members

    def check_cluster(self, members):
        expected = {f"k/{number}" for number in range(1, 121)}
        for member in members:
            member.wait_ready()
            found = etcdctl(member.endpoint, "get", "k/", "--prefix", "--keys-only")[1]
            self.assertEqual(expected, set(found.split()))

    def test_a_cluster(self):
        self.check_cluster(self.start_cluster("cluster"))

    def check_users(self, member):
        root, app = "--user=root:root-example", "--user=app:app-example"
        self.assertEqual(self.expected("expected.json"), self.keys(member, root))
        self.assertEqual(["app", "by-certificate", "root"], self.ask(member, root, "user", "list")["users"])
        self.assertEqual((0, "OK\n", ""), etcdctl(member.endpoint, app, "put", "c/new", "v"))
        self.assertIn("permission denied", etcdctl(member.endpoint, app, "get", "a")[2])
        self.assertIn("user name is empty", etcdctl(member.endpoint, "get", "a")[2])

    if RELEASE != "655dd7b":
        def test_users(self):
            with self.member("users") as member:
                self.check_users(member)

        def test_a_snapshot(self):
            member = self.member("restored")
            subprocess.run([METASTORE, "snapshot", "restore", os.path.join(self.folder, "snapshot.db"),
                            f"--data-dir={member.data_directory}", f"--name={member.name}",
                            f"--initial-cluster={member.initial_cluster}",
                            f"--initial-advertise-peer-urls={member.peer_url}"], check=True, capture_output=True)
            with member:
                self.check_users(member)

        def test_a_trace_is_loaded(self):
            """Other decisions than then are no fault."""
            done = subprocess.run([SIMULATOR, "replay", os.path.join(self.folder, "clean/member/trace")],
                                  capture_output=True, text=True)
            self.assertRegex(done.stdout, r"(?m)^(BIT-EXACT|DIFFERS) .*event=[1-9]", done.stderr)
            self.assertIn(f"(release {RELEASE})", done.stdout)
            if RELEASE == "7a16fd9":
                self.assertRegex(done.stdout, "and ignores them: .*keys_left_")

        def test_a_member_goes_on_with_its_ring(self):
            ring = os.path.join(self.folder, "killed/member/trace")
            before = set(os.listdir(ring))
            with self.member("killed") as member:
                member.terminate()
            self.assertLess(before, set(os.listdir(ring)))

        def test_the_trace_after_an_upgrade_is_read(self):
            def output(*words):
                return subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True).stdout

            with self.member("clean") as member:
                self.ask(member, "put", "after/upgrade", "1")
                member.terminate()
            trace, redacted = member.data_directory, os.path.join(self.folder, "redacted")
            self.assertIn("Replay it with", output(METASTORE, "trace", "redact", trace, redacted))
            for path in trace, redacted:
                for words in ("replay", "--print"), ("explain", "--key=after/upgrade"):
                    text = output(SIMULATOR, *words, path)
                    self.assertIn("put after/upgrade", text)
                    self.assertEqual("DIFFERS" in text, "this build has other effects there" in text)

    if RELEASE not in ("655dd7b", "7a16fd9"):
        def test_a_converted_member_goes_back_and_is_converted_again(self):
            for _ in range(2):
                with self.member("converted") as member:
                    self.assertEqual(self.expected("expected_converted.json"), self.keys(member))
                    member.terminate()
                subprocess.run([METASTORE, "revert", f"--data-dir={member.data_directory}"], check=True,
                               capture_output=True)

    if RELEASE not in ("655dd7b", "7a16fd9", "f565f3b"):
        def test_the_archive_verifies_and_exports(self):
            def archive(*words):
                return subprocess.check_output([METASTORE, "archive", *words], cwd=self.folder, text=True)

            self.assertIn("all their hashes agree", archive("verify", "archive"))
            keys = self.expected("expected_archived.json")
            self.assertIn(f"keys {len(keys)},", archive("export", "archive", "--to=15", "exported.db"))

        def test_a_cluster_with_a_replaced_member_replaces_more(self):
            members = self.start_cluster("replaced", "--auto-rejoin", "--initial-cluster-token=etcd-cluster")
            self.check_cluster(members)
            for wiped in (members[0], members[2]):
                before = ids(wiped)
                wiped.kill()
                shutil.rmtree(wiped.data_directory)
                os.mkdir(wiped.data_directory)
                wiped.start()
                self.check_cluster(members)
                after = ids(wiped)
                self.assertEqual([wiped.name], [name for name in before if after[name] != before[name]])


if __name__ == "__main__":
    # If this is not allowed, meson.build runs the test alone.
    with contextlib.suppress(unittest.SkipTest):
        enter_network()
