"""The first member of a grown cluster loses its disk while the others run, and has no --auto-rejoin. It listens for
peers on all addresses of the test's own network namespace, so its first start waits for their calls."""

import os
import shutil
import unittest
from pathlib import Path

from tests.integration.authority import Authority
from tests.integration.recovery.startup_test import FLAG, UNCHECKED, exit_status
from tests.integration.servers import Server, etcdctl, eventually, ids
from tests.leftovers import temporary_directory
from tests.namespaces import enter_network
from tests.options import ETCD, METASTORE
from tests.waiting import READY_SECONDS

LISTENING = "listening for an existing cluster"
READY = "ready to serve client requests"


class FirstStart(unittest.TestCase):
    def server(self, name, *arguments, binary=METASTORE, scheme="http"):
        member = Server(binary, [UNCHECKED, *arguments], name=name)
        member.peer_scheme = scheme
        member.initial_cluster = f"{name}={member.peer_url}"
        self.addCleanup(member.__exit__)
        return member

    def grow(self, *arguments, **options):
        first = self.server("m1", *arguments, **options).start()
        self.assertEqual(0, etcdctl(first.endpoint, "put", "kept", "precious")[0])
        members = [first]
        for name in "m2", "m3":
            added = self.server(name, "--initial-cluster-state=existing", *arguments, **options)
            added.initial_cluster += "," + members[-1].initial_cluster
            self.add(added, first)
            members.append(added.start())
        first.arguments.append(f"--listen-peer-urls={first.peer_scheme}://0.0.0.0:{first.peer_port}")
        return members

    def add(self, member, at):
        eventually(lambda: etcdctl(at.endpoint, "member", "add", member.name, f"--peer-urls={member.peer_url}"))

    def assert_wiped_member_serves_nothing(self, first):
        first.binary = METASTORE
        # On a busy machine, the calls may come too late. The member must then exit as a second cluster.
        for _ in range(3):
            first.kill()
            shutil.rmtree(first.data_directory)
            os.remove(first.log_path)
            self.assertEqual(1, exit_status(first))
            if READY not in first.log():
                break
        self.assertNotIn(READY, first.log())
        self.assertIn("so it would begin a second cluster", first.log())

    def assert_serves(self, member):
        self.assertEqual("precious\n", etcdctl(member.start().endpoint, "get", "kept", "--print-value-only")[1])

    def test_the_exit_holds_without_the_others_until_the_file_is_deleted(self):
        first, *others = self.grow()
        self.assert_wiped_member_serves_nothing(first)
        for member in others:
            member.kill()
        self.assertEqual(1, exit_status(first))
        self.assertIn("delete the file 'rejoining'", first.log().splitlines()[-1])
        Path(first.data_directory, "rejoining").unlink()
        self.assertEqual((0, "", ""), etcdctl(first.start().endpoint, "get", "kept"))

    def test_with_tls_it_serves_nothing_and_can_be_added_again(self):
        ca = Authority(self.enterContext(temporary_directory()))
        ca.issue("peer")
        first, second, third = self.grow(*ca.flags("peer", "--peer-"), f"--peer-trusted-ca-file={ca.path('ca.pem')}",
                                         "--peer-skip-client-san-verification", scheme="https")
        self.assert_wiped_member_serves_nothing(first)
        eventually(lambda: etcdctl(second.endpoint, "member", "remove", ids(second)["m1"]))
        self.add(first, second)
        first.initial_cluster = third.initial_cluster
        first.arguments.append("--initial-cluster-state=existing")
        self.assert_serves(first)

    def test_the_exit_does_not_block_a_replacement(self):
        first, *_ = self.grow(FLAG)
        first.arguments.remove(FLAG)
        self.assert_wiped_member_serves_nothing(first)
        first.arguments.append(FLAG)
        self.assert_serves(first)

    @unittest.skipUnless(shutil.which(ETCD), "needs etcd")
    def test_it_serves_nothing_beside_members_that_run_etcd(self):
        first, *others = self.grow(binary=ETCD)
        self.assert_wiped_member_serves_nothing(first)
        for member in others:
            member.kill()
        Path(first.data_directory, "rejoining").unlink()
        first.start()
        others[0].start(wait=False)
        self.assertEqual(1, first.process.wait(READY_SECONDS))
        self.assertIn("delete the file member/second_cluster", first.log())

    def test_only_a_first_start_beyond_loopback_listens(self):
        local = self.server("local").start()
        self.assertNotIn(LISTENING, local.log())
        exposed = self.server("exposed")
        exposed.arguments.append(f"--listen-peer-urls=http://0.0.0.0:{exposed.peer_port}")
        exposed.start().terminate()
        self.assertEqual(1, exposed.start().log().count(LISTENING))


if __name__ == "__main__":
    enter_network()
    unittest.main()
