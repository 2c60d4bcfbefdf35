"""A member that has missed more entries than the others keep in memory catches up by a snapshot. It was killed or
stopped, has open watches, gets the snapshot in small parts, and is killed again while it receives."""

import json
import signal
import subprocess
import time
import unittest

from tests.integration.clients import check_values
from tests.integration.servers import Cluster, etcdctl, needs_storage
from tests.options import GRPC_CLIENT, METASTORE
from tests.waiting import wait_until

# Few entries are kept, so a few puts are enough to need a snapshot, and it has many parts.
ARGUMENTS = ["--snapshot-catchup-entries=20",
             "--limits=snapshot_part_bytes=1000,snapshot_window_bytes=4000,mark_entries=30"]
INSTALLED = "applied snapshot"


def put(member, count):
    done = subprocess.run([GRPC_CLIENT, member.endpoint, "puts", str(count)], capture_output=True, text=True,
                          timeout=120, check=False)
    assert done.returncode == 0, done.stderr


class Snapshots(unittest.TestCase):
    def check_same(self, cluster, count):
        """Waits until all members have the same data, and checks that it contains `count` puts."""
        leader = cluster.leader()
        revision = cluster.status(leader)["header"]["revision"]

        def hashes():
            answers = [etcdctl(member.endpoint, "endpoint", "hashkv", f"--rev={revision}", "-w", "json")
                       for member in cluster.members]
            return {json.loads(out)[0]["HashKV"]["hash"] if code == 0 else None for code, out, _ in answers}
        wait_until(lambda: len(found := hashes()) == 1 and None not in found, describe=hashes)
        check_values(self, GRPC_CLIENT, cluster.members, count)

    def follower(self, cluster):
        leader = cluster.leader()
        return leader, [member for member in cluster.members if member is not leader][0]

    @needs_storage
    def test_a_killed_member_catches_up_and_restarts_from_the_installed_snapshot(self):
        with Cluster(METASTORE, arguments=ARGUMENTS) as cluster:
            leader, away = self.follower(cluster)
            put(leader, 50)
            away.kill()
            put(leader, 300)
            self.assertEqual(0, etcdctl(leader.endpoint, "compact", "200")[0])
            away.start()
            self.check_same(cluster, 300)
            self.assertEqual(1, away.log().count(INSTALLED))
            self.assertIn("received and saved database snapshot", away.log())
            away.kill()
            away.start()
            self.check_same(cluster, 300)
            self.assertIn("sent database snapshot", "".join(member.log() for member in cluster.members))
            self.assertEqual(1, away.log().count(INSTALLED))

    def test_a_watch_on_a_stopped_member_continues_without_a_gap_or_a_repeated_event(self):
        with Cluster(METASTORE, arguments=ARGUMENTS) as cluster:
            leader, away = self.follower(cluster)
            watch = subprocess.Popen(["etcdctl", f"--endpoints={away.endpoint}", "watch", "--prefix", "k", "--rev=1"],
                                     stdout=subprocess.PIPE, text=True)
            # The first event shows that the watch exists.
            self.assertEqual(0, etcdctl(leader.endpoint, "put", "k", "first")[0])
            while watch.stdout.readline() != "first\n":
                pass
            try:
                away.signal(signal.SIGSTOP)
                put(leader, 300)
                away.signal(signal.SIGCONT)
                # The data in its socket buffers may be enough. Otherwise it gets a snapshot.
                self.check_same(cluster, 300)
                lines = []
                while not lines or lines[-1] != "k299":
                    lines.append(watch.stdout.readline().strip())
            finally:
                watch.kill()
                watch.wait()
                watch.stdout.close()
            keys = [line for line in lines if line.startswith("k") and line != "k"]
            self.assertEqual([f"k{i}" for i in range(300)], keys)

    @needs_storage
    def test_a_member_killed_while_it_receives_has_the_old_or_the_new_state(self):
        with Cluster(METASTORE, arguments=ARGUMENTS) as cluster:
            leader, away = self.follower(cluster)
            away.kill()
            put(leader, 300)
            for pause in (0.05, 0.1, 0.15, 0.2, 0.25, 0.3):
                away.start(wait=False)
                time.sleep(pause)
                away.kill()
            away.start()
            self.check_same(cluster, 300)
