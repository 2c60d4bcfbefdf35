"""The benchmark's rows for three members: MetaStore and etcd on one machine, in turns."""

import os
import tempfile
import time

from tests.bench.failures import attempt_each, medians
from tests.integration.servers import Cluster
from tests.leftovers import remove_directory


class ClusterRows:
    def __init__(self, bench):
        self.bench = bench

    def cluster(self, side, arguments=()):
        directory = tempfile.mkdtemp(prefix=side + "-cluster-", dir=self.bench.scratch)
        return Cluster(self.bench.binaries[side], arguments=arguments, directory=directory)

    def run(self):
        if not self.bench.wanted("cluster"):
            return
        clusters = {side: self.cluster(side) for side in self.bench.binaries}
        try:
            ready = attempt_each(clusters, self.fill)
            self.put_rows(attempt_each(ready, Cluster.leader))
            self.pause_row(ready)
        finally:
            for cluster in clusters.values():
                end(cluster)

    def fill(self, cluster: Cluster) -> Cluster:
        self.bench.client(cluster.__enter__().leader(), "fill")
        return cluster

    def put_rows(self, leaders):
        """Puts sent to the leaders. The CPU time is the leader's only."""
        alone = self.bench.calls(leaders, "put", 1, writes=True)
        self.bench.add("three members: put, 1 in flight: median", alone["p50_us"], "µs")
        found = self.bench.calls(leaders, "put", 64, writes=True)
        self.bench.add_rate_and_cpu("three members: put at the leader, 64 in flight", found, 6, 0.08)

    def pause_row(self, clusters):
        """The longest time without a successful answer from a follower, while its leader is killed."""
        pauses = medians(self.bench.on_servers(clusters, self.pause_seconds))
        self.bench.add("three members: without service when the leader is killed", pauses, "s", 0.1,
                       smaller_is_better=True)
        self.bench.add("three members: the same, the longest", attempt_each(pauses, lambda one: max(one.rounds)), "s")

    def pause_seconds(self, cluster):
        leader = cluster.leader()
        follower = next(member for member in cluster.members if member is not leader)
        load = self.bench.load(follower, "pauses", "in_flight=4", "milliseconds=4000")
        time.sleep(1)
        leader.kill()
        seen = self.bench.seen_by(load)
        leader.start()
        return seen["pause_us"] / 1e6


def end(cluster):
    cluster.__exit__()
    remove_directory(os.path.dirname(cluster.members[0].directory))
