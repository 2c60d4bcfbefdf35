"""Members of a release and of this version form one cluster with --auto-rejoin, and replace a wiped member.

Options: --older METASTORE"""

import shutil
import unittest

from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import Cluster, etcdctl, eventually, ids
from tests.options import METASTORE, OLDER

# The log is too short for a replacement member, so it needs a snapshot.
FLAGS = ["--auto-rejoin", "--snapshot-count=20", "--snapshot-catchup-entries=20"]


class MixedRejoin(unittest.TestCase):
    def replace(self, leading, waiting):
        """Both members that stay run `leading`, so an election does not change the version of the leader."""
        cluster = Cluster(leading, arguments=FLAGS)
        first, second, wiped = cluster.members
        wiped.binary = waiting
        self.enterContext(cluster)
        keys = []
        # The second time, the lost directory is that of a replacement member.
        for turn in range(2):
            for number in range(60):
                keys.append(f"k/{turn}/{number:02}")
                HttpClient(self, cluster.members[number % 3].endpoint).call("kv/put", key=b64(keys[-1]))
            before = ids(first)
            wiped.kill()
            shutil.rmtree(wiped.data_directory)
            wiped.start()
            for member in cluster.members:
                self.assertEqual(keys, HttpClient(self, member.endpoint).keys("k/"))
            after = ids(first)
            self.assertEqual(before.keys(), after.keys())
            self.assertEqual([wiped.name], [name for name in before if after[name] != before[name]])

        # The replacement member votes: there is no quorum without it.
        second.kill()
        self.assertEqual(0, eventually(lambda: etcdctl(wiped.endpoint, "put", "last", "v"))[0], wiped.log())
        self.assertEqual((0, "", ""), etcdctl(first.endpoint, "alarm", "list"))

    def test_an_older_leader_replaces_a_member_of_this_version(self):
        self.replace(leading=OLDER, waiting=METASTORE)

    def test_a_leader_of_this_version_replaces_an_older_member(self):
        self.replace(leading=METASTORE, waiting=OLDER)
