"""Lists too large for one step: MetaStore and Debian's etcd return the same records in the same order."""

import subprocess
import unittest

from tests.integration.servers import Server
from tests.options import ETCD, GRPC_CLIENT, METASTORE


class Lists(unittest.TestCase):
    def test_large_lists_are_the_same(self):
        with Server(METASTORE) as ours, Server(ETCD) as theirs:
            done = subprocess.run([GRPC_CLIENT, ours.endpoint, "lists", theirs.endpoint, "1200"],
                                  capture_output=True, text=True,
                                  timeout=120, check=False)
            self.assertEqual((0, ""), (done.returncode, done.stderr))
