"""The benchmark's rows for three members: MetaStore and etcd on one machine, in turns."""

import os
import tempfile
import time

from tests.bench.noise import Median
from tests.integration.servers import Cluster
from tests.leftovers import remove_directory
from tests.waiting import wait_until

AWAY_PUTS = 100_000


class ClusterRows:
    def __init__(self, bench):
        self.bench = bench
        self.settings = bench.settings

    def cluster(self, side, arguments=()):
        directory = tempfile.mkdtemp(prefix=side + "-cluster-", dir=self.bench.scratch)
        return Cluster(self.bench.binaries[side], arguments=arguments, directory=directory)

    def run(self):
        if not self.bench.wanted("cluster"):
            return
        clusters = {side: self.cluster(side) for side in self.bench.binaries}
        try:
            for cluster in clusters.values():
                cluster.__enter__()
                self.bench.client(cluster.leader(), "fill")
            self.put_rows({side: cluster.leader() for side, cluster in clusters.items()})
            self.pause_row(clusters)
        finally:
            for cluster in clusters.values():
                end(cluster)

    def put_rows(self, leaders):
        """Puts sent to the leaders. The CPU time is the leader's only."""
        alone = self.bench.calls(leaders, "put", 1, writes=True)
        self.bench.add("three members: put, 1 in flight: median", alone["p50_us"], "µs")
        found = self.bench.calls(leaders, "put", 64, writes=True)
        self.bench.add_rate_and_cpu("three members: put at the leader, 64 in flight", found, 6, 0.08)

    def pause_row(self, clusters):
        """The longest time without a successful answer from a follower, while its leader is killed."""
        pauses = self.bench.in_turns(clusters, lambda side: self.pause_seconds(clusters[side]))
        self.bench.add("three members: without service when the leader is killed",
                       {side: Median(found) for side, found in pauses.items()}, "s", 0.1,
                       smaller_is_better=True)
        self.bench.add("three members: the same, the longest",
                       {side: max(found) for side, found in pauses.items()}, "s")

    def pause_seconds(self, cluster):
        leader = cluster.leader()
        follower = next(member for member in cluster.members if member is not leader)
        load = self.bench.load(follower, "pauses", "in_flight=4", "milliseconds=4000")
        time.sleep(1)
        leader.kill()
        seen = self.bench.seen_by(load)
        leader.start()
        return seen["pause_us"] / 1e6

    def recovery(self):
        """How much a member that missed many puts slows down the others' clients while it catches up."""
        found = {name: {} for name in ("quiet", "catching up", "slowest quiet", "slowest catching up", "seconds")}
        for side in self.bench.binaries:
            cluster = self.cluster(side)
            try:
                cluster.__enter__()
                self.recovery_of(side, cluster, found)
            finally:
                end(cluster)
        for name in ("quiet", "catching up"):
            self.bench.add(f"three members: put, 8 in flight, p99.9, {name}", found[name], "ms")
            self.bench.add(f"three members: put, 8 in flight, slowest, {name}", found["slowest " + name], "ms")
        self.bench.add(f"three members: back from {self.away_puts()} puts away", found["seconds"], "s")

    def away_puts(self):
        return 500 if self.settings.smoke else AWAY_PUTS // 10 if self.settings.quick else AWAY_PUTS

    def recovery_of(self, side, cluster, found):
        leader = cluster.leader()
        away = next(member for member in cluster.members if member is not leader)
        puts = {"keys": self.settings.keys, "value": 256}
        self.bench.client(leader, "fill")
        probe = {"requests": max(100, self.away_puts() // 5), "in_flight": 8, **puts}
        for name in ("quiet", "catching up"):
            if name == "catching up":
                away.kill()
                self.bench.client(leader, "put", requests=self.away_puts(), in_flight=64, **puts)
                behind = cluster.status(leader)["raftAppliedIndex"]
                began = time.monotonic()
                away.start(wait=False)
            seen = self.bench.client(leader, "put", **probe)
            found[name][side] = seen["p999_us"] / 1e3
            found["slowest " + name][side] = seen["max_us"] / 1e3
        wait_until(lambda: (cluster.status(away) or {}).get("raftAppliedIndex", 0) >= behind, 120, interval=0.05,
                   describe=lambda: f"{side} is not back:\n{away.log()[-2000:]}")
        found["seconds"][side] = time.monotonic() - began


def end(cluster):
    cluster.__exit__()
    remove_directory(os.path.dirname(cluster.members[0].directory))
