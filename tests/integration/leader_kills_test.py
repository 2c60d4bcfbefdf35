"""The leader of three members is killed under load, again and again. No acknowledged write may be lost, a watch on each
member must see every revision once and in order, and service must resume soon.

Options: [--kills N | --older METASTORE]

With N, the pauses are printed and must stay within their limits. Without it there are only a few kills, and no limits.
With --older, the members begin as that version. Two are upgraded and go back, and then all three are upgraded."""

import json
import os
import re
import statistics
import subprocess
import time
import unittest

from tests.integration.servers import Cluster, etcdctl, ids
from tests.options import LOAD_CLIENT, METASTORE, OLDER, option
from tests.waiting import wait_until

KILLS = option("--kills", 0, type=int)
FIRST_METASTORE = OLDER or METASTORE
STARTS = [METASTORE] * 2 + [OLDER] * 2 + [METASTORE] * 3 if OLDER else [METASTORE] * (KILLS or 3)
ELECTION_TIMEOUT = 1.0  # The members' default.
KEYS_A_KILL = 1_000_000


class Watch:
    """All events from the first revision on, as etcdctl gets them from one member, across its restarts."""

    def __init__(self, member):
        self.path = os.path.join(member.directory, "watch")
        with open(self.path, "w", encoding="ascii") as output:
            self.client = subprocess.Popen(
                ["etcdctl", f"--endpoints={member.endpoint}", "watch", "", "--prefix", "--rev=1", "-w", "json"],
                stdout=output)

    def revisions(self, last):
        """The revisions of its events. Waits until `last` is among them."""
        def read():
            with open(self.path, encoding="ascii") as output:
                return [int(revision) for revision in re.findall(r'"mod_revision":(\d+)', output.read())]
        wait_until(lambda: last in read(), interval=0.1, describe=lambda: f"no event {last} follows {read()[-3:]}")
        return read()

    def end(self):
        self.client.kill()
        self.client.wait()


class LeaderKills(unittest.TestCase):
    def kill(self, cluster, number, binary):
        """Kills the leader under load, and starts it again as `binary`. In an upgrade, another member is chosen if the
        leader runs that already. Returns for how many seconds no put succeeded."""
        leader = cluster.leader()
        others = [member for member in cluster.members if member is not leader]
        killed = next(member for member in (leader, *others) if not OLDER or member.binary != binary)
        asked = [member for member in cluster.members if member is not killed][number % 2]
        load = subprocess.Popen(
            [LOAD_CLIENT, asked.endpoint, "pauses", "in_flight=1", "interval_ms=2", "value=40",
             f"milliseconds={2500 if KILLS else 1500}", f"first_key={number * KEYS_A_KILL}"],
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        time.sleep(0.5)
        killed.kill()
        killed.binary = binary
        if OLDER:
            killed.start()
        out, err = load.communicate(timeout=120)
        self.assertEqual((0, ""), (load.returncode, err))
        seen = json.loads(out)
        self.assertEqual(0, seen["lost"])
        if not OLDER:
            killed.start()
        return seen["pause_us"] / 1e6

    def test_no_write_is_lost_and_no_event_repeated(self):
        with Cluster(FIRST_METASTORE) as cluster:
            watches = [Watch(member) for member in cluster.members]
            for watch in watches:
                self.addCleanup(watch.end)
            pauses = []
            last = 1
            for number, binary in enumerate(STARTS):
                for member in cluster.members if OLDER else []:
                    self.assertEqual(0, etcdctl(member.endpoint, "role", "add", f"{member.name}-{number}")[0])
                pauses.append(self.kill(cluster, number, binary))
                last = cluster.status(cluster.leader())["header"]["revision"]
                # etcdctl's watch ends if it reconnects to a member without a leader, as with etcd. So all watches must
                # be up to date before the next leader is killed.
                for watch in watches:
                    self.assertIn(last, watch.revisions(last), f"after {number + 1} kills")
            for member, watch in zip(cluster.members, watches, strict=True):
                self.assertEqual(list(range(2, last + 1)), watch.revisions(last), member.name)
                # Each put had its own key.
                found = etcdctl(member.endpoint, "get", "", "--prefix", "--limit=1", "-w", "json")[1]
                self.assertEqual(last - 1, json.loads(found)["count"])
            if OLDER:
                commands = ("user add root:r", "auth enable", "--user=root:r put k v")
                for member, command in zip(cluster.members, commands, strict=True):
                    self.assertEqual(0, etcdctl(member.endpoint, *command.split())[0], command)
        if KILLS:
            median, worst = statistics.median(pauses), max(pauses)
            print(f"{KILLS} kills, {last - 1} puts, without service: median {median:.2f} s, at most {worst:.2f} s")
            self.assertLessEqual(median, 1.1 * ELECTION_TIMEOUT)
            self.assertLessEqual(worst, 3 * ELECTION_TIMEOUT)

    if OLDER:
        def test_one_member_goes_back_to_the_release(self):
            with Cluster(FIRST_METASTORE) as cluster:
                member = cluster.members[0]
                for number, binary in enumerate([METASTORE, FIRST_METASTORE, METASTORE, FIRST_METASTORE], 1):
                    member.terminate()
                    member.binary = binary
                    member.start()
                    # It writes as a follower, then as the leader.
                    self.assertEqual(0, etcdctl(member.endpoint, "put", f"small/{number}", "v")[0])
                    moved = etcdctl(cluster.leader().endpoint, "move-leader", ids(member)[member.name])
                    self.assertEqual(0, moved[0], moved)
                    self.assertEqual(0, etcdctl(member.endpoint, "put", f"large/{number}", "v" * 5000)[0])
                    found = {etcdctl(one.endpoint, "get", "", "--prefix")[1] for one in cluster.members}
                    self.assertEqual([4 * number], [len(text.split()) for text in found])
