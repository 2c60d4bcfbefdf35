"""Members that find each other by name, in their own network namespace with the test's own name server. A name that is
never resolved may delay only the member of that name."""

import http.client
import shutil
import socket
import ssl
import struct
import subprocess
import tempfile
import threading
import time
import unittest

from tests.integration.authority import Authority
from tests.integration.servers import HOST, Cluster, Server, etcdctl, eventually, free_ports, ids
from tests.leftovers import temporary_directory
from tests.namespaces import enter_network
from tests.options import METASTORE
from tests.waiting import wait_until

SILENT = b"c"
TYPE_A, TYPE_PTR, TYPE_SRV = 1, 12, 33
# The SRV records of each name: targets and ports.
SERVICES = {}
# Names that have no address, and names that are never answered.
ABSENT: set[bytes] = set()
SLOW: set[bytes] = set()


def labels(name):
    return b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + b"\0"


def serve_names():
    """Resolves every name to this machine, except those that are never answered. Nor is a reverse lookup."""
    server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    server.bind(("127.0.0.1", 53))
    while True:
        query, client = server.recvfrom(2048)
        end = query.index(b"\0", 12)
        kind, = struct.unpack(">H", query[end + 1:end + 3])
        name = query[12:end + 1].lower()
        if query[13:14] == SILENT or kind == TYPE_PTR or name in SLOW:
            continue
        services = [struct.pack(">HHH", 0, 0, port) + labels(host)
                    for host, port in SERVICES.get(name, [])]
        records = {TYPE_A: [] if name in ABSENT else [socket.inet_aton(HOST)], TYPE_SRV: services}.get(kind, [])
        answer = b"".join(b"\xc0\x0c" + struct.pack(">HHIH", kind, 1, 5, len(record)) + record for record in records)
        server.sendto(query[:2] + b"\x81\x80\0\x01" + struct.pack(">H", len(records)) + b"\0\0\0\0" +
                      query[12:end + 5] + answer, client)


class Names(unittest.TestCase):
    def test_a_name_that_is_never_resolved_delays_neither_other_members_nor_a_stop(self):
        ports = dict(zip("abc", free_ports(3), strict=True))
        cluster = ",".join(f"{name}=http://{name}.test:{port}" for name, port in ports.items())
        one, two = (
            Server(METASTORE, name=name, ports=(free_ports(1)[0], ports[name]), arguments=[
                f"--initial-advertise-peer-urls=http://{name}.test:{ports[name]}", f"--initial-cluster={cluster}"])
            for name in "ab")
        began = time.monotonic()
        for member in one, two:
            self.addCleanup(member.__exit__)
            member.start(wait=False)
        for member in one, two:
            member.wait_ready()
        self.assertLess(time.monotonic() - began, 10)
        began = time.monotonic()
        one.terminate()
        self.assertLess(time.monotonic() - began, 4)

    def test_the_check_of_a_peers_address_needs_only_one_of_the_two_lookups(self):
        ca = Authority(self.enterContext(temporary_directory()))
        flags = [*ca.flags("peer", "--peer-"), f"--peer-trusted-ca-file={ca.path('ca.pem')}"]
        ca.issue("peer")
        # /etc/hosts has the reverse name of 127.0.0.1, and none of HOST.
        for source, names in (HOST, ["DNS:*.test", "DNS:a.test"]), ("127.0.0.1", ["DNS:c.test", "DNS:localhost"]):
            ca.issue("caller", names)
            cluster = Cluster(METASTORE, 1, flags, peer_scheme="https")
            member, = cluster.members
            member.environment = {"RES_OPTIONS": "timeout:30 attempts:5"}
            with self.subTest(source), cluster:
                context = ssl.create_default_context(cafile=ca.path("ca.pem"))
                context.load_cert_chain(ca.path("caller.pem"), ca.path("caller.key"))
                caller = http.client.HTTPSConnection(HOST, member.peer_port, timeout=20, source_address=(source, 0),
                                                     context=context)
                caller.request("GET", "/version")
                self.assertIn(b"etcdserver", caller.getresponse().read())
                caller.close()
                self.assertEqual(0, member.terminate())

    def test_members_find_each_other_in_srv_records(self):
        flags = ["--initial-cluster=", "--discovery-srv=x.test", "--discovery-srv-name=blue", "--peer-auto-tls",
                 "--limits=state_hash_entries=2"]
        ports = free_ports(7)
        one, two, stranger = (Server(METASTORE, flags, name=name, ports=ports[i::3][:2])
                              for i, name in enumerate("abz"))
        for member in one, two, stranger:
            self.addCleanup(member.__exit__)
        self.assertEqual(1, stranger.start(wait=False).process.wait(timeout=30))
        self.assertIn("error querying DNS SRV records", stranger.log())
        # One member advertises its name, the other its address. The third never starts.
        one.arguments.append(f"--initial-advertise-peer-urls=http://a.test:{one.peer_port}")
        two.peer_scheme = "https"
        SERVICES[labels("_etcd-server-blue._tcp.x.test")] = [("a.test", one.peer_port), ("c.test", ports[6])]
        SERVICES[labels("_etcd-server-ssl-blue._tcp.x.test")] = [("b.test", two.peer_port)]
        one.start(wait=False)
        two.start()
        for _ in range(4):
            self.assertEqual((0, "OK\n", ""), etcdctl(one.endpoint, "put", "k", "v"))
        self.assertEqual({"a", "b", f"c.test:{ports[6]}"}, set(ids(one)))
        self.assertEqual(ids(one), ids(two))
        self.assertEqual(1, stranger.start(wait=False).process.wait(timeout=30))
        self.assertIn("cannot find local etcd member", stranger.log())


class Spellings(unittest.TestCase):
    """The cluster lists a member by its address, and the member's flags have a name."""

    def setUp(self):
        self.addCleanup(ABSENT.clear)
        self.addCleanup(SLOW.clear)

    def server(self, name, host, *arguments):
        member = Server(METASTORE, name=name, arguments=["--heartbeat-interval=50", "--election-timeout=500",
                                                         "--strict-reconfig-check=false", *arguments])
        member.arguments.append(f"--initial-advertise-peer-urls=http://{host}:{member.peer_port}")
        self.addCleanup(member.__exit__)
        return member

    def add(self, member, *others):
        eventually(lambda: etcdctl(others[0].endpoint, "member", "add", member.name, f"--peer-urls={member.peer_url}"))
        member.initial_cluster = ",".join([*(f"{other.name}={other.peer_url}" for other in others),
                                           f"{member.name}=http://{member.name}.test:{member.peer_port}"])
        member.arguments.append("--initial-cluster-state=existing")
        return member.start()

    def wipe(self, member):
        member.kill()
        shutil.rmtree(member.data_directory)

    def test_a_first_start_waits_for_its_name_and_a_restart_does_not(self):
        ABSENT.add(labels("a.test"))
        member = self.server("a", "A.test.").start(wait=False)
        wait_until(lambda: "the addresses of http://A.test.:" in member.log())
        ABSENT.clear()
        member.wait_ready()
        self.assertIn(member.peer_url, etcdctl(member.endpoint, "member", "list")[1])
        member.terminate()
        SLOW.add(labels("a.test"))
        member.start()
        self.assertEqual(member.log().count("cannot start yet"), 1)
        self.assertNotRegex(member.log(), '"warn".*ignored the flags')

    def test_a_name_of_another_machine_is_refused(self):
        member = self.server("a", "a.test")
        member.initial_cluster = f"a=http://192.0.2.1:{member.peer_port}"
        self.assertEqual(member.start(wait=False).process.wait(timeout=20), 1)
        self.assertIn("but missing from --initial-advertise-peer-urls", member.log())

    def test_a_restore_takes_the_flags_of_the_first_start(self):
        member = self.server("a", "a.test").start()
        before = ids(member)
        etcdctl(member.endpoint, "snapshot", "save", f"{member.directory}/saved")
        self.wipe(member)
        flags = [flag for flag in member.command() if flag.startswith(("--name", "--data-dir", "--initial-"))]
        done = subprocess.run([METASTORE, "snapshot", "restore", f"{member.directory}/saved", *flags],
                              capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(ids(member.start()), before)

    def test_a_member_joins_by_its_name_but_only_once(self):
        first = self.server("a", "a.test").start()
        second = self.add(self.server("b", "b.test"), first)
        self.assertEqual(etcdctl(second.endpoint, "put", "k", "v")[0], 0)
        self.wipe(second)
        self.assertEqual(second.start(wait=False).process.wait(timeout=20), 1)
        self.assertIn("has already been bootstrapped", second.log())

    def test_a_wiped_founder_is_recognized_as_a_second_cluster(self):
        first = self.server("a", "a.test").start()
        second = self.add(self.server("b", "b.test"), first)
        # With another member id at its URL, only that URL connects the process to the cluster.
        eventually(lambda: etcdctl(second.endpoint, "member", "remove", ids(second)["a"]), "unhealthy cluster")
        eventually(lambda: etcdctl(second.endpoint, "member", "add", "a", "--learner", f"--peer-urls={first.peer_url}"))
        second.terminate()
        self.wipe(first)
        first.start().kill()
        SLOW.add(labels("a.test"))
        first.start()
        second.start()
        wait_until(lambda: first.process.poll() is not None, describe=first.log)
        self.assertIn("the cluster does not know this data directory", first.log())

    def test_a_wiped_member_is_replaced_at_the_spelling_of_the_cluster(self):
        first = self.server("a", "a.test", "--auto-rejoin").start()
        second = self.add(self.server("b", "b.test", "--auto-rejoin"), first)
        third = self.add(self.server("d", "d.test", "--auto-rejoin"), first, second)
        before = ids(first)
        self.wipe(third)
        self.assertNotEqual(ids(third.start())["d"], before["d"])

    def test_members_meet_at_link_local_addresses(self):
        subprocess.run(["ip", "address", "add", "fe80::1/64", "dev", "lo", "nodad"], check=True)
        ca = Authority(self.enterContext(temporary_directory()))
        ca.issue("peer", ["IP:fe80::1"])
        tls = [*ca.flags("peer", "--peer-"), f"--peer-trusted-ca-file={ca.path('ca.pem')}"]
        members = [self.server(name, "unused", *tls) for name in "ab"]
        urls = {member.name: f"https://[fe80::1%25lo]:{member.peer_port}" for member in members}
        for member in members:
            member.initial_cluster = ",".join(map("=".join, urls.items()))
            member.arguments += [f"--listen-peer-urls=https://[::]:{member.peer_port}",
                                 f"--initial-advertise-peer-urls={urls[member.name]}"]
            member.start(wait=False)
        for member in members:
            member.wait_ready()
        self.assertIn(urls["a"], etcdctl(member.endpoint, "member", "list")[1])


if __name__ == "__main__":
    enter_network()
    with tempfile.NamedTemporaryFile("w", suffix=".conf") as configuration:
        configuration.write("nameserver 127.0.0.1\n")
        configuration.flush()
        subprocess.run(["mount", "--bind", configuration.name, "/etc/resolv.conf"], check=True)
        threading.Thread(target=serve_names, daemon=True).start()
        unittest.main()
