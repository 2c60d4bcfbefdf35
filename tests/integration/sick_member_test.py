"""What clients and operators see of a member that is half alive. The simulator covers the rules and false alarms."""

import contextlib
import re
import signal
import socket
import subprocess
import unittest

from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import HOST, Cluster, etcdctl, eventually, free_ports
from tests.integration.switchboard import Switchboard
from tests.options import METASTORE, SIMULATOR
from tests.waiting import wait_until

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + bytes([0, 0, 0, 4, 0, 0, 0, 0, 0])
GRPC_CORE_PREFACE = PREFACE[:24] + bytes.fromhex("000006 04 00 00000000 fe03 00000001")
GRPC_JAVA_PREFACE = PREFACE[:24] + bytes.fromhex("000006 04 00 00000000 0003 00000000")
SETTINGS, PING, GOAWAY = 4, 6, 7


def frame_types(connection):
    with connection.makefile("rb") as stream:
        while head := stream.read(9):
            stream.read(int.from_bytes(head[:3]))
            yield head[3]


class SickMember(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(METASTORE, arguments=["--console", "--limits=append_window_bytes_max=100000"])
        self.network = self.enterContext(Switchboard(self.cluster.members))
        self.local = dict(zip(self.cluster.members, (f"{HOST}:{port}" for port in free_ports(3)), strict=True))
        for member, local in self.local.items():
            member.arguments.append(f"--listen-client-urls=http://{member.endpoint},http://{local}")
        self.leader = self.enterContext(self.cluster).leader()
        self.follower, self.third = (one for one in self.cluster.members if one is not self.leader)

    def watch(self, endpoint, requires_leader):
        headers = {"Grpc-Metadata-Hasleader": "true"} if requires_leader else {}
        stream = HttpClient(self, endpoint, headers).open("POST", "/v3/watch", {"create_request": {"key": b64("k")}})
        self.assertIn(b"created", stream.readline())
        return stream

    def dial(self, preface=PREFACE):
        connection = self.enterContext(socket.create_connection((HOST, self.follower.client_port), 60))
        connection.sendall(preface)
        return connection

    def elections(self):
        for member in self.cluster.members:
            member.terminate(30)
        return subprocess.check_output([SIMULATOR, "explain", "--elections",
                                        *(member.data_directory for member in self.cluster.members)], text=True)

    def test_a_member_with_a_hung_disk_sends_its_clients_away_until_it_has_caught_up(self):
        sick, local = self.follower, self.local[self.follower]
        http, earlier = HttpClient(self, sick.endpoint), self.dial()
        ends = [(self.watch(sick.endpoint, True), b"no leader"), (self.watch(sick.endpoint, False), b"server stopped"),
                (self.watch(local, True), b"no leader")]
        spared = self.watch(local, False)
        lease = http.call("lease/grant", TTL=6_000)["ID"]
        with sick.slow_syncs(600):
            for key in "abck":
                HttpClient(self, self.leader.endpoint).put_all([key], "v" * 100_000)
            waiting = http.send("POST", "/v3/kv/put", {"key": b64("waiting")})
            for stream, words in ends:
                self.assertIn(words, stream.read())
            wait_until(lambda: "the disk finishes no write" in sick.log())
            self.assertIn(GOAWAY, frame_types(earlier))
            with self.dial().makefile("rb") as later:
                frames = later.read()
            self.assertEqual((SETTINGS, bytes([0, 0, 8, GOAWAY]) + bytes(13)), (frames[3], frames[-17:]))
            first_frames = set()
            wait_until(lambda: first_frames.add(next(frame_types(self.dial(GRPC_JAVA_PREFACE)), None))
                       or first_frames == {SETTINGS, None})
            core = self.dial(GRPC_CORE_PREFACE)
            types = frame_types(core)
            self.assertEqual(SETTINGS, next(types))
            core.sendall(bytes([0, 0, 8, PING]) + bytes(13))
            self.assertEqual(PING, next(one for one in types if one in (PING, GOAWAY)))
            core.sendall(bytes.fromhex("000003 01 05 00000001 828684"))  # GET /
            self.assertEqual([GOAWAY], list(types))
            # On a busy machine, the put may time out before the member acts.
            with contextlib.suppress(ConnectionError):
                self.assertIn(b"timed out", waiting.getresponse().read())
            self.assertRaises(ConnectionError, http.attempt, "kv/range", {"key": b64("a"), "serializable": True})
            self.assertRaises(ConnectionError, self.watch, sick.endpoint, False)
            self.assertIn("leader", http.call("maintenance/status"))
            self.assertIn("TTL", http.call("lease/keepalive", ID=lease)["result"])
            self.assertIn("no leader", etcdctl(local, "watch", "k")[2])
            for page, status in ("readyz", 503), ("health", 503), ("keys/a", 503), ("livez", 200), ("console/", 200):
                self.assertEqual(http.request("GET", f"/{page}")[0], status, page)
            self.assertIn(b'"sends_clients_away":true', http.request("GET", "/accounting/cluster")[1])
            self.assertIn("\nmetastore_sends_clients_away 1", subprocess.check_output(
                ["curl", "-s", "--http2-prior-knowledge", f"{sick.endpoint}/metrics"], text=True))
            self.assertEqual(etcdctl(local, "get", "a", "--consistency=s")[0], 0)
        self.assertEqual(eventually(lambda: etcdctl(sick.endpoint, "get", "a"))[0], 0)
        self.assertIn(b"events", spared.readline())
        self.assertIn("cannot serve, and sends its clients away", self.elections())

    def test_each_attempt_of_an_election_is_logged(self):
        before = self.follower.log().count("is starting a new election")
        for member in self.cluster.members:
            if member is not self.follower:
                member.kill()
        wait_until(lambda: self.follower.log().count("is starting a new election") >= before + 3)

    def test_the_log_has_the_lines_that_support_scripts_count(self):
        self.assertRegex(self.follower.log(), r'"msg":"raft.node: \w+ elected leader \w+ at term \d+"')
        self.assertRegex(self.leader.log(), r'"msg":"\w+ is starting a new election at term \d+"')
        self.assertRegex(self.leader.log(), r'"msg":"\w+ became leader at term \d+"')
        with self.follower.slow_syncs(1.1):
            self.assertEqual(eventually(lambda: etcdctl(self.leader.endpoint, "put", "a", "b"))[0], 0)
            wait_until(lambda: re.search(r'"slow fdatasync","took":"[\d.]+s","expected-duration":"1s"',
                                         self.follower.log()))
        eventually(lambda: etcdctl(self.leader.endpoint, "compact", "2", "--physical"))
        wait_until(lambda: re.search(r'scheduled compaction","compact-revision":2,"took":"[\d.]+m?s"',
                                     self.leader.log()))
        leader = self.cluster.leader()
        leader.signal(signal.SIGSTOP)
        self.cluster.leader([one for one in self.cluster.members if one is not leader])
        leader.signal(signal.SIGCONT)
        wait_until(lambda: "leader failed to send out heartbeat on time" in leader.log())

    def test_a_leader_that_cannot_replicate_steps_down(self):
        self.network.dropping.add(self.leader.name)
        etcdctl(self.leader.endpoint, "put", "large", stdin="v" * 100_000)
        self.assertEqual(eventually(lambda: etcdctl(self.follower.endpoint, "put", "small", "v"))[0], 0)
        self.assertIn("entries do not reach a healthy quorum", self.elections())

    def test_a_leader_that_gets_no_large_writes_steps_down_and_sends_its_clients_away(self):
        self.network.dropping.add(self.leader.name)
        done = eventually(lambda: etcdctl(self.follower.endpoint, "put", "large", stdin="v" * 100_000))
        self.assertEqual(done[0], 0)
        wait_until(lambda: "sending its clients away" in self.leader.log())

    def test_a_leader_with_a_cut_link_hands_over(self):
        self.network.cut(self.leader, self.follower)
        wait_until(lambda: "-> hand over" in self.leader.log())
        self.assertIs(self.cluster.leader(), self.third)
        self.assertIn("another member reaches more voters", self.elections())

    def test_a_restarted_member_is_ready_for_the_chart_once_it_has_met_the_running_voters(self):
        def status(query):
            return HttpClient(self, self.follower.endpoint).request("GET", "/readyz" + query)[0]

        # A voter counts as running once a peer reports it. The first reports of a new cluster may name none.
        report = rf"peer {self.cluster.status(self.leader)['leader']:x} serves, .* reaches 2"
        replay = [SIMULATOR, "replay", "--print", self.follower.data_directory]
        wait_until(lambda: re.search(report, subprocess.run(replay, capture_output=True, text=True).stdout))
        self.follower.kill()
        self.network.cut(self.follower, self.third)
        self.follower.start()
        self.assertEqual((status(""), status("?include=peers")), (200, 503))
        self.third.kill()
        wait_until(lambda: status("?include=peers") == 200)
        self.third.start()
        self.assertEqual(status("?include=peers"), 200)

    def test_without_reports_a_dead_voter_does_not_keep_a_restarted_member_unready(self):
        self.third.kill()
        self.follower.kill()
        self.follower.arguments.append("--avoid-sick-members=false")
        http = HttpClient(self, self.follower.start().endpoint)
        wait_until(lambda: http.request("GET", "/readyz?include=peers")[0] == 200)
