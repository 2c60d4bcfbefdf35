"""A migration does not begin while the members of etcd hold different data (docs/reference/conversion.md).

ETCD is a server, or a Go module with etcd's tools. A member drifts by being restored from another snapshot."""

import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.integration.authority import Authority
from tests.integration.servers import HOST, Cluster, Server, etcd_programs, etcdctl, eventually
from tests.leftovers import temporary_directory
from tests.options import ETCD, METASTORE
from tests.waiting import wait_until

ETCD, _, ETCDUTL = etcd_programs(ETCD)
QUICK = ["--heartbeat-interval=50", "--election-timeout=500", "--bcrypt-cost=4"]
# MetaStore leaves a value of this size in etcd's file.
LARGE = "v" * 5000
SNAPSHOTS = tempfile.mkdtemp()


def run(*command):
    return subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)


def files_of(member):
    paths = Path(member.data_directory, "member").rglob("*")
    return {path: path.stat().st_mtime_ns for path in paths if path.is_file()}


def setUpModule():
    """The snapshot `sound`, and three that differ from it in one way each."""
    for steps in (["save lacks_key", "put precious kept", "save sound", "lease grant 3600", "save has_lease"],
                  ["put precious other", "save other_value"]):
        with Server(ETCD, QUICK) as source:
            for step in ["put large old", f"put large {LARGE}", "put gone v", "del gone", "compact 3", *steps]:
                words = step.split()
                words = ["snapshot", "save", f"{SNAPSHOTS}/{words[1]}"] if words[0] == "save" else words
                code, _, err = etcdctl(source.endpoint, *words)
                assert code == 0, err


class Drift(unittest.TestCase):
    access = ()

    def restore(self, snapshot, *arguments, scheme="http"):
        """Three members, of which the second has `snapshot`. Their names make /members long enough for chunks."""
        self.cluster = Cluster(ETCD, arguments=[*QUICK, *arguments], peer_scheme=scheme)
        self.addCleanup(self.cluster.__exit__)
        members = self.cluster.members
        for member in members:
            member.name, member.client_scheme = member.name.rjust(1000, "m"), scheme
        for member, name in zip(members, ["sound", snapshot, "sound"], strict=True):
            member.initial_cluster = ",".join(f"{one.name}={one.peer_url}" for one in members)
            flags = [word for word in member.command() if word.startswith(("--name", "--data-dir", "--initial"))]
            done = run(ETCDUTL, "snapshot", "restore", f"{SNAPSHOTS}/{name}", *flags)
            self.assertEqual(0, done.returncode, done.stderr)
        return members

    def start(self, *arguments, **options):
        members = [member.start(wait=False) for member in self.restore(*arguments, **options)]
        for member in members:
            self.ctl(member, "get", "large")
        return members

    def ctl(self, member, *words):
        url = f"{member.client_scheme}://{member.endpoint}"
        code, out, err = eventually(lambda: etcdctl(url, *self.access, *words))
        self.assertEqual(0, code, err + member.log()[-2000:])
        return out

    def write(self, *members):
        """Returns once all of them have applied the write."""
        self.ctl(members[0], "put", "later", "v")
        for member in members:
            self.ctl(member, "get", "later")

    def preflight(self, member):
        done = run(METASTORE, "preflight", *member.command()[1:])
        self.assertEqual(0, done.returncode, done.stderr)
        return done.stdout + done.stderr

    def refused(self, member, culprit, evidence, *command):
        done = run(METASTORE, *command, *member.command()[1:])
        self.assertEqual(1, done.returncode, done.stdout + done.stderr)
        self.assertRegex(done.stderr.splitlines()[-1],
                         rf"the data of {culprit.name} \(\w+\) differs from that of the majority: .*{evidence}")
        return done.stderr

    def convert(self, member):
        member.kill()
        member.binary = METASTORE
        member.start(wait=False)
        wait_until(lambda: "converted etcd's" in member.log() or member.process.poll() is not None)
        self.assertIn("converted etcd's", member.log())
        # Its peer port answers from then on.
        wait_until(lambda: re.search("runs MetaStore|ready to serve", member.log().partition("kept etcd's files")[2]))

    def test_a_missing_key_stops_preflight_and_the_first_conversion(self):
        first, drifted, third = self.start("lacks_key")
        self.refused(first, drifted, "has revision 5 at applied index", "preflight")
        self.write(first, drifted, third)
        first.kill()
        self.write(third, drifted)
        before = files_of(first)
        self.refused(first, drifted, "has (revision|the hash)", "preflight")
        self.refused(first, drifted, "has (revision|the hash)")
        self.assertEqual(before, files_of(first))
        self.assertIn("kept", self.ctl(first.start(wait=False), "get", "precious"))

    def test_a_peer_url_that_cannot_be_dialed_stops_preflight_and_the_conversion(self):
        first, second, third = self.start("sound")
        third_id = re.search(rf"(\w+), started, {third.name}", self.ctl(first, "member", "list"))[1]

        def refusal(*command):
            done = run(METASTORE, *command, *first.command()[1:])
            self.assertEqual(1, done.returncode, done.stdout + done.stderr)
            return done.stderr

        for url, cause in ((f"https://{HOST}:1", "needs --peer-cert-file"), (f"http://{HOST}:0", "has no port to dial"),
                           (third.peer_url.replace("//", "//me@"), "has a user name")):
            self.ctl(first, "member", "update", third_id, f"--peer-urls={third.peer_url},{url}")
            self.assertRegex(refusal("preflight"), f"could not reach member {third_id}: .*{cause}")
        self.write(first, second)
        first.terminate()
        before = files_of(first)
        self.assertIn("has a user name", refusal("preflight"))
        self.assertIn("has a user name", refusal())
        self.assertEqual(before, files_of(first))

    def test_another_lease_stops_preflight(self):
        first, drifted, _ = self.start("has_lease")
        self.refused(first, drifted, "has the lease", "preflight")

    def test_the_drifted_member_is_refused_by_its_hash_behind_tls_and_users(self):
        authority = Authority(self.enterContext(temporary_directory(prefix="metastore-test-")))
        authority.issue("member", (f"IP:{HOST}", "IP:127.0.0.1"))
        self.access = authority.client_flags("member")
        flags = [flag for side in ("--", "--peer-") for flag in (
            *authority.flags("member", side), f"{side}trusted-ca-file={authority.path('ca.pem')}",
            f"{side}client-cert-auth")]
        first, drifted, third = self.start("other_value", *flags, scheme="https")
        self.assertNotIn("was not fully compared", self.refused(first, drifted, "has the hash", "preflight"))
        for command in ("user add root:r", "user grant-role root root", "auth enable"):
            self.ctl(first, *command.split())
        self.access.append("--user=root:r")
        self.refused(third, drifted, "has the hash", "preflight")
        drifted.kill()
        self.write(first, third)
        self.refused(drifted, drifted, "has the hash")

    def test_a_sound_member_is_converted_although_it_lags(self):
        first, second, third = self.start("sound")
        self.assertIn("comparison of the members: ok", self.preflight(first))
        first.kill()
        self.write(second, third)
        self.assertNotIn("The keys of", self.preflight(first))
        self.ctl(second, "lease", "grant", "3600")
        self.write(second, third)
        self.ctl(second, "compact", "8")
        self.write(second, third)
        self.convert(first)
        self.assertIn(f"The keys of {first.name}", first.log())
        self.assertIn("runs MetaStore already", self.preflight(second))

    def test_a_later_conversion_is_not_refused(self):
        first, drifted, third = self.start("other_value")
        third.kill()
        self.convert(first)
        self.assertIn("so this is only a warning", first.log())
        self.ctl(third.start(wait=False), "get", "large")
        self.assertIn("runs MetaStore already", self.preflight(drifted))
        self.convert(third)
        self.assertIn("kept", self.ctl(first, "get", "precious"))

    def test_a_restored_directory_is_not_refused(self):
        first, drifted, third = self.restore("other_value")
        for member in (first, third):
            member.start(wait=False)
        self.write(first, third)
        self.assertIn("skipped, because etcd has not run", self.preflight(drifted))
        self.convert(drifted)
