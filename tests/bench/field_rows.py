"""The benchmark's rows for conditions in the field: distant members and clients, slow disks, and a lost disk. The
products take turns, and a row has the median of its rounds."""

import base64
import concurrent.futures
import contextlib
import functools
import http.client
import json
import shutil
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator
from typing import Any

from tests.bench.backlog_rows import BacklogRows
from tests.bench.cluster_rows import ClusterRows, end
from tests.bench.failures import attempt, medians
from tests.bench.slow_client_rows import SlowClientRows
from tests.integration.authority import Authority
from tests.integration.servers import HOST, Cluster, Server, etcdctl, free_ports
from tests.integration.switchboard import Switchboard
from tests.leftovers import remove_directory
from tests.waiting import seconds_until

ROUND_TRIP = 0.08
# More than 5,000 entries would make etcd's joining member spin on "too many requests" until it has the snapshot.
PODS, POD_BYTES = 4_800, 30_000
# Both products then send a snapshot to a joining member.
SHORT_LOG = ["--snapshot-count=100", "--snapshot-catchup-entries=10"]
KEY = base64.b64encode(b"field").decode()


def succeeds(member: Server, path: str, **request: object) -> bool:
    with contextlib.closing(http.client.HTTPConnection(member.endpoint, timeout=10)) as connection:
        try:
            connection.request("POST", "/v3/" + path, json.dumps(request))
            return connection.getresponse().status == 200
        except (OSError, http.client.HTTPException):
            return False


def put(member: Server) -> bool:
    return succeeds(member, "kv/put", key=KEY, value=KEY)


class FieldRows:
    def __init__(self, bench: Any) -> None:
        self.bench = bench
        self.smoke = bench.settings.smoke
        self.pods = 200 if self.smoke else PODS
        self.authority = Authority(bench.scratch)
        self.authority.issue("member")

    def run(self) -> None:
        megabytes = self.pods * POD_BYTES // 10**6
        rounds = self.bench.settings.rounds
        rows: list[tuple[str, str, int, Callable[[str], float]]] = [
            ("every sync takes 1.5 s: puts that succeed", "%", 1, self.on_slow_disks),
            (f"{megabytes} MB to a joining member, 80 ms away", "s", rounds,
             functools.partial(self.join, ROUND_TRIP, 0)),
            (f"{megabytes} MB to a joining member, syncs of 20 ms", "s", rounds, functools.partial(self.join, 0, 0.02)),
            ("put of 1 MB at a follower, members 80 ms apart", "ms", rounds, self.large_put),
            ("connect and get, 80 ms away", "ms", rounds, functools.partial(self.connect_and_get, False)),
            ("connect and get over TLS, 80 ms away", "ms", rounds, functools.partial(self.connect_and_get, True))]
        for name, unit, count, measure in rows:
            if not self.bench.wanted(name):
                continue
            found = self.bench.in_turns(self.bench.sides, measure, count)
            self.bench.add(name, medians(found), unit, 1, smaller_is_better=unit != "%")
        pods = self.pods if self.smoke else 10**9 // POD_BYTES
        if self.bench.wanted(name := f"a wiped member with {pods * POD_BYTES // 10**6} MB: start to full strength"):
            self.bench.add(name, {side: attempt(self.rejoin, pods, side) for side in self.bench.sides}, "s")
        BacklogRows(self.bench).run()
        SlowClientRows(self.bench).run()

    @contextlib.contextmanager
    def cluster(self, side: str, round_trip: float = 0) -> Iterator[Cluster]:
        cluster = ClusterRows(self.bench).cluster(side)
        with Switchboard(cluster.members if round_trip > 0 else [], round_trip):
            try:
                yield cluster.__enter__()
            finally:
                end(cluster)

    @contextlib.contextmanager
    def server(self, side: str, **more: Any) -> Iterator[Server]:
        """Not started yet."""
        server = self.bench.server(side, **more)
        try:
            yield server
        finally:
            server.kill()
            remove_directory(server.directory)

    def on_slow_disks(self, side: str) -> float:
        count = 3 if self.smoke else 100
        with self.cluster(side) as cluster, contextlib.ExitStack() as stack:
            for member in cluster.members:
                stack.enter_context(member.slow_syncs(1.5))
            pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(count))
            puts = []
            for number in range(count):
                puts.append(pool.submit(put, cluster.members[number % 3]))
                time.sleep(0.2)
            return 100 * statistics.mean(one.result() for one in puts)

    def join(self, round_trip: float, sync_seconds: float, side: str) -> float:
        """From the start of a learner until it has applied the snapshot. etcd may serve only seconds later."""
        ports = free_ports(4)
        with (self.server(side, arguments=SHORT_LOG, ports=ports[:2]) as leader,
              self.server(side, arguments=["--initial-cluster-state=existing"], name="m2", ports=ports[2:],
                          wrapper=self.bench.slow_disk(sync_seconds)) as joining,
              Switchboard([leader, joining] if round_trip > 0 else [], round_trip)):
            self.bench.client(leader.start(), "put", requests=self.pods, keys=10**9, value=POD_BYTES, in_flight=16)
            seconds_until(lambda: succeeds(leader, "cluster/member/add", peerURLs=[joining.peer_url], isLearner=True))
            self.bench.await_quiet()
            joining.initial_cluster += "," + leader.initial_cluster
            joining.start(wait=False)
            return seconds_until(lambda: '"applied snapshot"' in joining.log())

    def rejoin(self, pods: int, side: str) -> float | str:
        """Until the successor is a voter and takes a put."""
        usage = subprocess.run([self.bench.binaries[side], "--help"], capture_output=True, text=True, check=False)
        if "auto-rejoin" not in usage.stdout + usage.stderr:
            return "needs an operator"
        cluster = ClusterRows(self.bench).cluster(side, ["--auto-rejoin"])
        try:
            leader = cluster.__enter__().leader()
            self.bench.client(leader, "put", requests=pods, keys=10**9, value=POD_BYTES, in_flight=16)
            wiped = next(member for member in cluster.members if member is not leader)
            wiped.kill()
            shutil.rmtree(wiped.data_directory)
            self.bench.await_quiet()
            wiped.start(wait=False)
            return seconds_until(lambda: put(wiped), 600)
        finally:
            end(cluster)

    def large_put(self, side: str) -> float:
        with self.cluster(side, ROUND_TRIP) as cluster:
            leader = cluster.leader()
            follower = next(member for member in cluster.members if member is not leader)
            seen = self.bench.client(follower, "put", requests=2 if self.smoke else 9, in_flight=1, value=10**6)
            return float(seen["p50_us"]) / 1e3

    def connect_and_get(self, has_tls: bool, side: str) -> float:
        """The whole run of etcdctl."""
        *ports, port = free_ports(3)
        with self.server(side, ports=ports) as server, Switchboard([], ROUND_TRIP) as distance:
            if has_tls:
                server.arguments += self.authority.flags("member")
                self.bench.listen_with_tls(server, f"https://{HOST}:{port}", self.bench.has_http_port(side))
            server.start()
            endpoint = f"https://{HOST}:{distance.before(port)}" if has_tls else f"{HOST}:{distance.before(ports[0])}"
            flags = self.authority.client_flags() if has_tls else []

            def get() -> bool:
                return bool(etcdctl(endpoint, *flags, "get", "key")[0] == 0)
            return 1e3 * statistics.median(seconds_until(get) for _ in range(1 if self.smoke else 5))
