"""Watches that require a leader outlive its death, and the log says what happens in etcd's words.
Options: [--kills N] [--watches N]"""

import signal
import subprocess
import tempfile
import unittest

from tests.integration.servers import Cluster, etcdctl
from tests.options import METASTORE, option
from tests.waiting import wait_until

KILLS, WATCHES = option("--kills", 3, type=int), option("--watches", 10, type=int)


class Failover(unittest.TestCase):
    def watch(self, endpoints):
        """etcdctl always requires a leader for a watch, and exits if the answer is that there is none."""
        output = self.enterContext(tempfile.NamedTemporaryFile("r"))
        with open(output.name, "w", encoding="ascii") as sink:
            client = subprocess.Popen(["etcdctl", f"--endpoints={endpoints}", "watch", "key", "--rev=1"],
                                      stdout=sink, stderr=sink)
        self.addCleanup(client.wait)
        self.addCleanup(client.kill)
        return client, output

    def has_seen(self, client, output, value):
        output.seek(0)
        text = output.read()
        self.assertIsNone(client.poll(), text[-500:])
        return value in text

    def test_no_watch_ends_during_a_quick_election(self):
        with Cluster(METASTORE, 3, ["--election-timeout=3000"]) as cluster:
            endpoints = ",".join(member.endpoint for member in cluster.members)
            watches = [self.watch(endpoints) for _ in range(WATCHES)]
            for kill in range(KILLS + 1):
                leader, value = cluster.leader(), f"<{kill}>"
                self.assertEqual(0, etcdctl(leader.endpoint, "put", "key", value)[0])
                wait_until(lambda value=value: all(self.has_seen(*watch, value) for watch in watches))
                if kill < KILLS:
                    leader.kill()
                    cluster.leader([member for member in cluster.members if member is not leader])
                    leader.start()
            for member in cluster.members:
                self.assertIn("established TCP streaming connection with remote peer", member.log())

    def test_a_leader_that_was_frozen_says_so(self):
        with Cluster(METASTORE) as cluster:
            leader = cluster.leader()
            leader.signal(signal.SIGSTOP)
            cluster.leader([member for member in cluster.members if member is not leader])
            leader.signal(signal.SIGCONT)
            cluster.leader()
            self.assertIn("did not run for too long", leader.log())
            self.assertNotIn("disk stalled", leader.log())

    def test_a_restart_reports_the_last_compaction(self):
        with Cluster(METASTORE, 1) as cluster:
            member, = cluster.members
            for words in ("put", "a", "1"), ("put", "a", "2"), ("compact", "--physical", "3"):
                self.assertEqual(0, etcdctl(member.endpoint, *words)[0])
            member.terminate()
            member.start()
            self.assertIn("finished scheduled compaction", member.log().partition("restarting a member")[2])
