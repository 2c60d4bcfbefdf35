"""Real members whose peer URLs and certificates change while they run."""

import http.client
import pathlib
import re
import ssl
import time
import unittest
import urllib.request

from tests.integration.authority import Authority
from tests.integration.servers import HOST, Cluster, Server, etcdctl, free_ports, ids
from tests.leftovers import temporary_directory
from tests.options import METASTORE
from tests.waiting import READY_SECONDS

HOSTS = (f"IP:{HOST}", "IP:127.0.0.1")


class PeerChanges(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(temporary_directory(prefix="metastore-tls-")))
        self.old, self.new = (Authority(str(self.folder), name) for name in ("old", "fresh"))
        self.old.issue("member", HOSTS)
        self.trust("old", "fresh")
        self.peer_tls = [*self.old.flags("member", "--peer-"), f"--peer-trusted-ca-file={self.folder}/trusted"]

    def trust(self, *names):
        (self.folder / "next").write_text("".join((self.folder / f"{name}.pem").read_text() for name in names))
        (self.folder / "next").replace(self.folder / "trusted")

    def check_writes(self, members):
        for member in members:
            self.assertEqual((0, "OK\n", ""), etcdctl(member.endpoint, "put", "k", "v"), member.log()[-3000:])

    def update(self, member, through):
        member.peer_port = member.peer_listen_port = free_ports(1)[0]
        words = ["member", "update", ids(through)[member.name], f"--peer-urls={member.peer_url}"]
        self.assertEqual(0, etcdctl(through.endpoint, *words)[0])

    def connect(self, port, name):
        context = ssl.create_default_context(cafile=self.folder / "old.pem")
        context.load_cert_chain(self.folder / f"{name}.pem", self.folder / f"{name}.key")
        connection = http.client.HTTPSConnection(HOST, port, context=context, timeout=READY_SECONDS)
        self.addCleanup(connection.close)
        self.check_open(connection)
        return connection

    def check_open(self, connection):
        connection.request("GET", "/version")
        self.assertIn(b"etcdserver", connection.getresponse().read())

    def test_all_members_get_https_urls_before_the_first_restart(self):
        with Cluster(METASTORE, 3, self.peer_tls) as cluster:
            for member in cluster.members:
                member.peer_scheme = "https"
                self.update(member, member)
                self.check_writes(cluster.members)
            for member in cluster.members:
                member.terminate()
                member.start()
                self.check_writes([member])

    def test_a_member_that_was_down_finds_the_others_at_their_new_urls(self):
        with Cluster(METASTORE) as cluster:
            absent, *others = cluster.members
            absent.terminate()
            for member in others:
                self.update(member, member)
                member.terminate()
                member.start()
            absent.start()
            self.check_writes(cluster.members)

    def test_a_planned_change_of_the_ca_cuts_no_peer_off(self):
        with Cluster(METASTORE, 3, self.peer_tls, peer_scheme="https") as cluster:
            witnesses = [self.connect(member.peer_port, "member") for member in cluster.members]
            self.new.issue("member", HOSTS)
            self.trust("fresh")
            for witness in witnesses:
                self.assertEqual(b"", witness.sock.recv(1))
            self.check_writes(cluster.members)
            for member in cluster.members:
                self.assertIn("signed by unknown authority", member.log())
                self.assertNotIn("peer became inactive", member.log())

    def test_a_connection_outlives_its_certificate_and_the_metric_follows_a_renewal(self):
        member = Server(METASTORE, self.peer_tls)
        member.peer_scheme = "https"
        member.initial_cluster = f"{member.name}={member.peer_url}"
        with member:
            self.old.issue("brief", HOSTS, seconds=15)
            self.new.issue("witness", HOSTS, seconds=15)
            brief, witness = (self.connect(member.peer_port, name) for name in ("brief", "witness"))
            # Connections are judged four seconds after a change, or later. By then both certificates have expired.
            time.sleep(12)
            self.old.issue("member", HOSTS, seconds=3_600)
            self.trust("old")
            self.assertEqual(b"", witness.sock.recv(1))
            self.check_open(brief)
            self.assertRaises(OSError, self.connect, member.peer_port, "brief")
            expiry = ssl.cert_time_to_seconds(self.connect(member.peer_port, "member").sock.getpeercert()["notAfter"])
            with urllib.request.urlopen(f"http://{member.endpoint}/metrics", timeout=READY_SECONDS) as page:
                text = page.read().decode()
            found = dict(re.findall(r'expiry_timestamp_seconds{kind="(\w+)",use="peer"} (\d+)', text))
            self.assertEqual(expiry, int(found["server"]))
            self.assertGreater(int(found["ca"]), expiry)
