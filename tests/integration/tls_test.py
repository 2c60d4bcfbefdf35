"""TLS with real processes: etcd's own client with certificates, each flag, certificates that change under load, and
members that encrypt what they tell each other."""

import json
import os
import shutil
import socket
import ssl
import subprocess
import unittest

from tests.integration.authority import Authority
from tests.integration.clients import Load, check_values
from tests.integration.servers import (HOST, KEEPS_STATE, Cluster, Server, etcdctl, eventually, free_ports, ids,
                                       needs_storage)
from tests.leftovers import temporary_directory
from tests.options import GRPC_CLIENT, LOAD_CLIENT, METASTORE
from tests.waiting import READY_SECONDS, wait_until

SETTLED_SOON = "--limits=peer_settled_ms=100"


class Tls(unittest.TestCase):
    def setUp(self):
        directory = self.enterContext(temporary_directory(prefix="metastore-tls-"))
        self.ca = Authority(directory)
        for name in ("server", "client"):
            self.ca.issue(name)

    def serve(self, *flags):
        """A member with a second client URL, which has TLS. The first one has none, for its health check."""
        member = Server(METASTORE, ports=free_ports(2))
        port, = free_ports(1)
        member.encrypted = f"https://{HOST}:{port}"
        member.arguments += [f"--listen-client-urls=http://{member.endpoint},{member.encrypted}",
                             *self.ca.flags("server"), *flags]
        self.addCleanup(member.__exit__)
        return member.start()

    def put(self, member, client=None):
        return etcdctl(member.encrypted, *self.ca.client_flags(client), "put", "k", "v")[0] == 0

    def context(self, client="client"):
        context = ssl.create_default_context(cafile=self.ca.path("ca.pem"))
        context.load_cert_chain(self.ca.path(f"{client}.pem"), self.ca.path(f"{client}.key"))
        return context

    def connect(self, member, context=None):
        port = int(member.encrypted.rsplit(":", 1)[1])
        plain = socket.create_connection((HOST, port), timeout=READY_SECONDS)
        return (context or self.context()).wrap_socket(plain, server_hostname=HOST)

    def ask(self, connection, path="/health"):
        """The answer to a request, without its head. Empty if the connection has ended."""
        try:
            connection.sendall(f"GET {path} HTTP/1.1\r\nHost: {HOST}\r\n\r\n".encode())
            return connection.recv(1 << 20).decode().partition("\r\n\r\n")[2]
        except OSError:
            return ""

    def wait_until_cut_off(self, connection):
        # It only reads. On Debian 13, a write that fails here makes Python's next call on another connection fail.
        self.assertEqual(b"", connection.recv(1))

    def join(self, path, *names):
        """Replaces a file by the content of others, at once."""
        with open(path + ".new", "wb") as joined:
            for name in names:
                with open(self.ca.path(name), "rb") as part:
                    joined.write(part.read())
        os.replace(path + ".new", path)

    def assert_log(self, member, *words):
        wait_until(lambda: any(all(word in line for word in words) for line in member.log().splitlines()),
                   describe=lambda: f"{words} are not in:\n{member.log()}")

    def test_clients_with_a_certificate_are_served_and_others_refused(self):
        member = self.serve(f"--trusted-ca-file={self.ca.path('ca.pem')}")
        self.assertTrue(self.put(member, "client"))
        with self.connect(member) as connection:
            self.assertIn('"health":"true"', self.ask(connection))
            self.assertIn('"etcdserver"', self.ask(connection, "/version"))
        self.assertFalse(self.put(member))
        self.assert_log(member, "rejected connection on client endpoint", "client didn't provide a certificate")
        with socket.create_connection((HOST, int(member.encrypted.rsplit(":", 1)[1])), timeout=10) as plain:
            self.assertIn("Client sent an HTTP request to an HTTPS server", self.ask(plain))

    def test_a_certificate_of_another_authority_with_the_same_name_is_refused(self):
        forger = Authority(self.enterContext(temporary_directory(prefix="metastore-tls-")))
        forger.issue("forged")
        for ending in (".pem", ".key"):
            shutil.copy(forger.path("forged" + ending), self.ca.directory)
        member = self.serve(f"--trusted-ca-file={self.ca.path('ca.pem')}")
        self.assertTrue(self.put(member, "client"))
        self.assertFalse(self.put(member, "forged"))
        self.assertIn("certificate signed by unknown authority", member.log())

    def test_each_flag_about_clients_counts(self):
        self.ca.issue("revoked")
        self.ca.revoke("revoked")
        self.ca.issue("elsewhere", ("DNS:elsewhere.example",))
        member = self.serve("--client-cert-auth", f"--trusted-ca-file={self.ca.path('ca.pem')}",
                            f"--client-crl-file={self.ca.path('crl.pem')}",
                            f"--client-cert-allowed-hostname=nowhere.example,{HOST}")
        self.assertTrue(self.put(member, "client"))
        self.assertFalse(self.put(member, "revoked"))
        self.assert_log(member, "rejected connection on client endpoint", "revoked")
        self.assertFalse(self.put(member, "elsewhere"))
        self.assert_log(member, "rejected connection on client endpoint", "client certificate authentication failed")

    def test_the_default_cipher_suites_have_forward_secrecy(self):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=rsa", "-keyout",
                        self.ca.path("rsa.key"), "-out", self.ca.path("rsa.pem")], check=True, capture_output=True)
        member = self.serve("--tls-max-version=TLS1.2", *self.ca.flags("rsa"))
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        self.connect(member, context).close()
        context.set_ciphers("kRSA")
        self.assertRaises(ssl.SSLError, self.connect, member, context)

    def test_versions_and_cipher_suites_are_those_of_the_flags(self):
        member = self.serve("--tls-max-version=TLS1.2", "--cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384")
        with self.connect(member) as connection:
            self.assertEqual(("TLSv1.2", "ECDHE-ECDSA-AES256-GCM-SHA384"),
                             (connection.version(), connection.cipher()[0]))
        member = self.serve("--tls-min-version=TLS1.3")
        old = self.context()
        old.maximum_version = ssl.TLSVersion.TLSv1_2
        with self.assertRaises(ssl.SSLError):
            self.connect(member, old)
        with self.connect(member) as connection:
            self.assertEqual(("TLS_AES_128_GCM_SHA256", "TLSv1.3"), connection.cipher()[:2])

    def test_a_member_makes_its_own_certificate(self):
        port, = free_ports(1)
        member = Server(METASTORE, ["--auto-tls", "--self-signed-cert-validity=3",
                                    f"--listen-metrics-urls=https://{HOST}:{port}"])
        member.encrypted = f"https://{HOST}:{port}"
        with member:
            own = ssl.get_server_certificate((HOST, port))
            with open(self.ca.path("own.pem"), "w", encoding="ascii") as file:
                file.write(own)
            day = 24 * 3600
            for seconds, status in ((3 * 365 * day - day, 0), (3 * 365 * day + day, 1)):
                self.assertEqual(status, subprocess.run(["openssl", "x509", "-in", self.ca.path("own.pem"), "-checkend",
                                                         str(seconds)], capture_output=True, check=False).returncode)
            with self.connect(member, ssl.create_default_context(cafile=self.ca.path("own.pem"))) as connection:
                self.assertIn("etcd_server_has_leader 1", self.ask(connection, "/metrics"))
            if KEEPS_STATE:
                # Clients that remember the certificate go on to work after a restart.
                member.terminate()
                member.start()
                self.assertEqual(own, ssl.get_server_certificate((HOST, port)))

    def test_a_mistake_in_a_file_is_named_at_the_start(self):
        empty = self.ca.path("empty.pem")
        open(empty, "w", encoding="ascii").close()
        edwards, damaged = self.ca.path("edwards.key"), self.ca.path("damaged.pem")
        subprocess.run(["openssl", "genpkey", "-algorithm", "ed25519", "-out", edwards], check=True)
        with open(self.ca.path("ca.pem"), encoding="ascii") as whole, open(damaged, "w", encoding="ascii") as file:
            text = whole.read()
            file.write(text + text[:40] + "!" + text[41:] + text)
        for flags, sentence in (
                ([f"--key-file={edwards}"], "edwards.key is not the key of"),
                ([f"--trusted-ca-file={damaged}"], "damaged.pem has a damaged block"),
                ([f"--cert-file={self.ca.path('no.pem')}"], f"cannot read {self.ca.path('no.pem')}: No such file"),
                ([f"--cert-file={empty}"], "empty.pem has no certificate in PEM format"),
                ([f"--key-file={self.ca.path('client.key')}"], "client.key is not the key of"),
                ([f"--trusted-ca-file={empty}"], "empty.pem has no certificate in PEM format"),
                ([f"--trusted-ca-file={self.ca.path('ca.pem')}", f"--client-crl-file={self.ca.path('client.key')}"],
                 "is no list of revoked certificates"),
                (["--cipher-suites=NONE"], 'unexpected TLS cipher suite "NONE"')):
            member = Server(METASTORE, [*self.ca.flags("server"), *flags])
            member.client_scheme = "https"
            done = subprocess.run(member.command(), capture_output=True, text=True, timeout=30, check=False)
            shutil.rmtree(member.directory)
            self.assertEqual(1, done.returncode)
            self.assertIn(sentence, done.stderr)

    def test_certificates_and_authorities_change_while_clients_are_served(self):
        other = Authority(self.ca.directory, "other")
        other.issue("newcomer")
        trusted = self.ca.path("trusted.pem")
        shutil.copy(self.ca.path("ca.pem"), trusted)
        member = self.serve(f"--trusted-ca-file={trusted}")
        with self.connect(member) as connection:
            former = connection.getpeercert()["serialNumber"]
            self.ca.issue("server")
            with self.connect(member) as next_one:
                self.assertNotEqual(former, next_one.getpeercert()["serialNumber"])
            # Files with Windows line ends and a byte-order mark are read like clean ones.
            with open(trusted, "wb") as file:
                file.write(b"\xef\xbb\xbf")
                for name in ("ca", "other"):
                    with open(self.ca.path(f"{name}.pem"), "rb") as part:
                        file.write(part.read().replace(b"\n", b"\r\n"))
            with self.connect(member, self.context("newcomer")) as newcomer:
                self.assertIn('"health":"true"', self.ask(newcomer))
                self.assertIn('"health":"true"', self.ask(connection))
                # A client that the authorities do not vouch for any more is cut off.
                shutil.copy(self.ca.path("other.pem"), trusted)
                self.wait_until_cut_off(connection)
                self.assertIn('"health":"true"', self.ask(newcomer))

    def test_a_trusted_client_loses_no_request_while_files_change(self):
        other = Authority(self.ca.directory, "other")
        for name in ("trusted", "second"):
            other.issue(name)
        bundle = self.ca.path("trusted.both")
        self.join(bundle, "ca.pem", "other.pem")
        self.ca.issue("revoked")
        self.ca.revoke("revoked")
        member = self.serve(f"--trusted-ca-file={bundle}", f"--client-crl-file={self.ca.path('crl.pem')}")
        self.join(self.ca.path("own"), "trusted.pem", "trusted.key")
        # For about as long as the files change.
        load = subprocess.Popen(
            [LOAD_CLIENT, member.encrypted, "put", "in_flight=1", "requests=1500", "interval_ms=10"],
            env={**os.environ, "CLIENT_CERTIFICATE": self.ca.path("own")}, stdout=subprocess.PIPE,
            stderr=subprocess.PIPE, text=True)
        self.addCleanup(load.kill)
        with self.connect(member) as client:
            self.assertIn('"health":"true"', self.ask(client))
            self.ca.issue("server")
            self.ca.revoke("client")
            self.wait_until_cut_off(client)
        self.assertIsNone(load.poll())
        self.join(bundle, "other.pem")
        with self.connect(member, self.context("second")) as second:
            self.assertIn('"health":"true"', self.ask(second))
        out, err = load.communicate(timeout=120)
        self.assertEqual((0, ""), (load.returncode, err))
        self.assertEqual((1500, 0), (json.loads(out)["done"], json.loads(out)["errors"]))

    def test_io_threads_send_large_values_to_peers_and_clients(self):
        values = {f"k{number}": os.urandom(50_000).hex() for number in range(6)}
        with Cluster(METASTORE, 3, ["--io-threads=4", "--peer-auto-tls"], peer_scheme="https") as cluster:
            leader = cluster.leader()
            self.assert_log(leader, "started I/O threads", '"io-threads":4')
            for key, value in values.items():
                self.assertEqual(0, etcdctl(leader.endpoint, "put", key, value)[0])
            for member in cluster.members:
                listed = etcdctl(member.endpoint, "get", "--prefix", "k", "--print-value-only")[1]
                self.assertEqual(list(values.values()), listed.split())

    @needs_storage
    def test_members_encrypt_their_traffic_and_lose_nothing_when_the_leader_dies(self):
        with Cluster(METASTORE, 3, [SETTLED_SOON, "--peer-auto-tls"], peer_scheme="https") as cluster:
            self.assertEqual(200, Load(GRPC_CLIENT, cluster.members[0], 200).finish())
            leader = cluster.leader()
            leader.kill()
            others = [member for member in cluster.members if member is not leader]
            cluster.leader(others)
            self.assertEqual(300, Load(GRPC_CLIENT, others[0], 300).finish())
            # The certificate of its first start is still there.
            leader.start()
            cluster.leader()
            check_values(self, GRPC_CLIENT, cluster.members, 300)
            # It loses its data, and comes back as a new member while others write.
            load = Load(GRPC_CLIENT, others[0], 2_000)
            load.wait_for(100)
            leader.kill()
            shutil.rmtree(leader.data_directory)
            for words in (["remove", ids(others[0])[leader.name]],
                          ["add", leader.name, f"--peer-urls={leader.peer_url}"]):
                changed = eventually(lambda words=words: etcdctl(others[0].endpoint, "member", *words),
                                     "unhealthy cluster")
                self.assertEqual((0, ""), (changed[0], changed[2]))
            leader.arguments.append("--initial-cluster-state=existing")
            leader.start()
            self.assertEqual(2_000, load.finish())
            check_values(self, GRPC_CLIENT, cluster.members, 2_000)

    def test_only_peers_with_the_right_certificate_belong_to_the_cluster(self):
        # Connections on this machine come from 127.0.0.1.
        self.ca.issue("peer", (f"IP:{HOST}", "IP:127.0.0.1"))
        flags = [*self.ca.flags("peer", "--peer-"), f"--peer-trusted-ca-file={self.ca.path('ca.pem')}",
                 "--peer-cert-allowed-cn=peer", SETTLED_SOON]
        cluster = Cluster(METASTORE, 3, flags, peer_scheme="https")
        wrong = cluster.members[2]
        wrong.arguments += self.ca.flags("client", "--peer-")
        try:
            for member in cluster.members:
                member.start(wait=False)
            for member in cluster.members[:2]:
                member.wait_ready()
            self.assertEqual(50, Load(GRPC_CLIENT, cluster.members[0], 50).finish())
            self.assert_log(cluster.members[0], "rejected connection on peer endpoint",
                            "client certificate authentication failed")
            wrong.kill()
            wrong.arguments += self.ca.flags("peer", "--peer-")
            wrong.start()
            check_values(self, GRPC_CLIENT, cluster.members, 50)
            for client, is_served in ("peer", True), ("client", False):
                page = subprocess.run(["curl", "-sf", "--cacert", self.ca.path("ca.pem"), "--cert",
                                       self.ca.path(f"{client}.pem"), "--key", self.ca.path(f"{client}.key"),
                                       wrong.peer_url + "/members"], capture_output=True, text=True, check=False)
                self.assertEqual(is_served, wrong.peer_url in page.stdout)
        finally:
            cluster.__exit__()
