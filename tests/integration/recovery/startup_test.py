"""What a start does after an operator's mistake (docs/reference/startup.md). The test plays the supervisor."""

import os
import shutil
import socket
import subprocess
import unittest
from pathlib import Path

from tests.integration.servers import HOST, Cluster, Server, etcdctl, eventually, ids
from tests.options import METASTORE
from tests.waiting import READY_SECONDS, wait_until

FLAG = "--auto-rejoin"
UNCHECKED = "--strict-reconfig-check=false"


def wipe(member):
    member.kill()
    shutil.rmtree(member.data_directory)


def exit_status(member):
    return member.start(wait=False).process.wait(READY_SECONDS)


def waits_for(member, words):
    wait_until(lambda: any("cannot start yet" in line and words in line for line in member.log().splitlines()))


def names_in(member, folder="member"):
    return sorted(path.name for path in Path(member.data_directory, folder).iterdir())


class Starting(unittest.TestCase):
    def begin(self, *arguments, count=3):
        self.cluster = self.enterContext(Cluster(METASTORE, count, arguments))
        self.assertEqual(0, etcdctl(self.cluster.leader().endpoint, "put", "kept", "precious")[0])
        return self.cluster.members

    def assert_serves(self, member):
        member.wait_ready()
        self.assertEqual("precious\n", etcdctl(member.endpoint, "get", "kept", "--print-value-only")[1])

    def grow(self, *arguments):
        members = self.begin(UNCHECKED, *arguments, count=1)
        for name in ("m2", "m3"):
            added = Server(METASTORE, [UNCHECKED, "--initial-cluster-state=existing", *arguments], name=name)
            added.initial_cluster += "," + members[-1].initial_cluster
            self.assertEqual(0, etcdctl(members[0].endpoint, "member", "add", name, f"--peer-urls={added.peer_url}")[0])
            members.append(added)
            added.start()
        return members

    def restore(self, member, source, token):
        wipe(member)
        wanted = ("--name", "--data", "--initial-advertise", "--initial-cluster=")
        flags = [word for word in member.command() if word.startswith(wanted)]
        subprocess.run([METASTORE, "snapshot", "restore", source, *flags, f"--initial-cluster-token={token}"],
                       check=True, capture_output=True)

    def save(self, member):
        path = os.path.join(member.directory, "saved.db")
        self.assertEqual(0, etcdctl(member.endpoint, "snapshot", "save", path)[0])
        return path


class Force(Starting):
    def test_a_member_that_has_lost_its_data_is_not_forced(self):
        lost, *others = self.begin()
        wipe(lost)
        lost.arguments.append("--force-new-cluster")
        self.assertEqual(1, exit_status(lost))
        self.assertIn("this one is empty", lost.log())
        # While the others are down, it bootstraps as in etcd.
        for member in others:
            member.kill()
        lost.arguments.pop()
        lost.start(wait=False)
        wait_until(lambda: "starting a new member" in lost.log().split("this one is empty")[1])
        lost.kill()
        lost.arguments.append("--force-new-cluster")
        self.assertEqual(1, exit_status(lost))
        self.assertIn("has no entry of its cluster yet", lost.log())
        for member in others:
            member.start(wait=False)
        self.assert_serves(others[0])
        self.assertEqual(1, exit_status(lost))
        self.assertIn("does not list this data directory", lost.log())
        self.assert_serves(others[1])

    def test_a_majority_that_was_expelled_by_mistake_starts_again(self):
        forced, *others = self.begin(FLAG)
        forced.kill()
        forced.arguments.append("--force-new-cluster")
        forced.start()
        self.assertEqual([0, 0], [member.process.wait(READY_SECONDS) for member in others])
        forced.kill()
        for member in others:
            member.start(wait=False)
        self.assert_serves(others[0])
        self.assertNotIn("removed", names_in(others[0]))


class SecondCluster(Starting):
    def bootstrap_again(self, first, others):
        for member in others:
            member.kill()
        wipe(first)
        self.assertEqual("", etcdctl(first.start().endpoint, "get", "kept")[1])
        before = names_in(first)
        for member in others:
            member.start(wait=False)
        self.assertEqual(1, first.process.wait(READY_SECONDS))
        self.assertIn("began a new cluster on an empty data directory", first.log())
        self.assertNotIn("storage failed", first.log())
        self.assertEqual({"second_cluster"}, set(names_in(first)) - {*before, "trace.kept"})
        self.assert_serves(others[0])

    def test_it_stops_when_the_real_members_call_but_a_restored_member_does_not(self):
        first, *others = self.grow()
        saved = self.save(first)
        self.bootstrap_again(first, others)
        self.restore(first, saved, "test")
        self.assert_serves(first.start())
        wait_until(lambda: "runs on another data directory" in first.log())
        self.assert_serves(first)

    def test_its_exit_holds_until_the_mark_is_deleted_and_its_data_can_be_saved(self):
        first, *others = self.grow()
        self.bootstrap_again(first, others)
        for member in others:
            member.kill()
        for flags in [], ["--force-new-cluster"], [FLAG]:
            first.arguments = flags
            self.assertEqual(1, exit_status(first))
            self.assertIn("delete the file member/second_cluster", first.log().splitlines()[-1])
        self.assertEqual(2, first.log().count("ready to serve client requests"))
        subprocess.run([METASTORE, "snapshot", "save", f"{first.directory}/saved.db", "--data-dir",
                        first.data_directory], check=True, capture_output=True)
        Path(first.data_directory, "member/second_cluster").unlink()
        self.assertEqual(0, etcdctl(first.start().endpoint, "put", "new", "value")[0])

    def test_it_stops_for_a_restored_cluster_with_another_id_and_the_flag_replaces_it(self):
        first, *others = members = self.grow(FLAG)
        saved, first_flags = self.save(first), first.initial_cluster
        for member in members:
            member.initial_cluster = others[-1].initial_cluster
            self.restore(member, saved, "restored")
        for member in members:
            member.start(wait=False)
        for member in members:
            self.assert_serves(member)
        first.initial_cluster = first_flags
        first.arguments.remove(FLAG)
        self.bootstrap_again(first, others)
        first.arguments.append(FLAG)
        self.assert_serves(first.start())
        self.assertNotIn("second_cluster", names_in(first))

    def test_with_the_flag_its_next_start_serves_nothing_and_is_replaced(self):
        first, *others = self.grow(FLAG)
        self.bootstrap_again(first, others)
        self.assert_serves(first.start())
        self.assertIn("db.removed-1", names_in(first))
        self.assertEqual(3, first.log().count("ready to serve client requests"))

    def test_it_does_not_hold_back_an_expelled_majority(self):
        first, *others = self.grow(FLAG)
        first.kill()
        first.arguments.append("--force-new-cluster")
        first.start()
        self.assertEqual([0, 0], [member.process.wait(READY_SECONDS) for member in others])
        first.arguments.pop()
        self.bootstrap_again(first, others)


class Rejoin(Starting):
    def test_waiting_processes_find_their_data_when_it_appears(self):
        first, moved, filled = self.begin(FLAG)
        before = ids(first)
        for member in (first, moved, filled):
            member.kill()
        first.start(wait=False)
        for member in (moved, filled):
            os.rename(member.data_directory, member.data_directory + ".volume")
            waits_for(member.start(wait=False), "the other voters must be a majority")
        # Otherwise the first one to return would complete a quorum, which would replace the second one.
        first.kill()
        os.rename(moved.data_directory, moved.data_directory + ".beneath")
        os.rename(moved.data_directory + ".volume", moved.data_directory)
        os.rename(Path(filled.data_directory + ".volume", "member"), Path(filled.data_directory, "member"))
        self.assert_serves(filled)
        self.assertEqual(before, ids(moved))

    def test_a_restored_cluster_replaces_a_member(self):
        members = self.begin(FLAG)
        saved = self.save(members[0])
        for member in members:
            self.restore(member, saved, "restored")
        for member in members:
            member.start(wait=False)
        for member in members:
            self.assert_serves(member)
        wipe(members[2])
        self.assert_serves(members[2].start())

    def test_a_directory_with_another_data_id_is_replaced(self):
        member, other, _ = self.begin(FLAG)
        self.restore(member, self.save(other), "test")
        self.assertEqual(1, exit_status(member))
        self.assert_serves(member.start())
        self.assertIn("db.removed-1", names_in(member))

    def test_the_old_id_stays_while_no_member_could_boot(self):
        member, other, _ = self.begin(FLAG)
        before = ids(other)
        wipe(member)
        with socket.create_server((HOST, member.client_port)):
            self.assertEqual(1, exit_status(member))
        self.assertIn("--listen-client-urls", member.log())
        self.assertEqual(before, ids(other))

    def test_a_damaged_only_member_exits_and_leaves_no_file(self):
        member, = self.begin(FLAG, count=1)
        member.terminate()
        before = names_in(member, "")
        Path(member.data_directory, "member/identity").write_text("nonsense")
        self.assertEqual(1, exit_status(member))
        self.assertIn("--salvage", member.log())
        self.assertEqual(before, names_in(member, ""))


class Removal(Starting):
    def test_a_follower_that_is_removed_through_its_own_port_responds(self):
        members = self.begin(UNCHECKED)
        follower = next(member for member in members if member is not self.cluster.leader())
        own = ids(follower)[follower.name]
        code, _, error = eventually(lambda: etcdctl(follower.endpoint, "member", "remove", own), "unhealthy cluster")
        self.assertTrue(code == 0 or "etcdserver: server stopped" in error.splitlines()[-1], error)
        self.assertEqual(0, follower.process.wait(READY_SECONDS))
