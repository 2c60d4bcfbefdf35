"""Changes of membership with real processes and etcd's own client. A cluster grows from one member, a learner is
promoted, and members are removed under load. A member that lost its data can only come back with a new id."""

import shutil
import subprocess
import unittest

from tests.integration.clients import Load, check_values
from tests.integration.servers import (HOST, KEEPS_STATE, Cluster, Server, etcdctl, eventually, free_ports, ids,
                                       needs_storage)
from tests.options import GRPC_CLIENT, METASTORE
from tests.waiting import READY_SECONDS

# By default a member counts only after it has been connected for five seconds.
SETTLED_SOON = "--limits=peer_settled_ms=100"


def url_entry(member):
    return f"{member.name}={member.peer_url}"


class Membership(unittest.TestCase):
    def joining_member(self, name, others):
        member = Server(METASTORE, [SETTLED_SOON, "--initial-cluster-state=existing"], name=name, ports=free_ports(2))
        member.initial_cluster = ",".join(url_entry(one) for one in [*others, member])
        self.addCleanup(member.__exit__)
        return member

    def check(self, result):
        code, out, err = result
        self.assertEqual(0, code, err)
        return out

    def add(self, through, member, *options):
        # Right after a change, the members may not have been connected for long enough.
        return self.check(eventually(
            lambda: etcdctl(through.endpoint, "member", "add", member.name, f"--peer-urls={member.peer_url}", *options),
            "unhealthy cluster"))

    def check_values(self, member, count):
        check_values(self, GRPC_CLIENT, [member], count)

    def test_a_cluster_grows_from_one_member_by_a_voter_and_a_promoted_learner(self):
        with Server(METASTORE, [SETTLED_SOON]) as first:
            Load(GRPC_CLIENT, first, 50).finish()
            second = self.joining_member("m2", [first])
            self.add(first, second)
            second.start()
            third = self.joining_member("m3", [first, second])
            self.add(second, third, "--learner")
            learner = ids(first)[third.peer_url]
            self.assertIn("in sync with leader", etcdctl(second.endpoint, "member", "promote", learner)[2])
            third.start(wait=False)
            self.check(eventually(lambda: etcdctl(second.endpoint, "member", "promote", learner), "in sync"))
            third.wait_ready()
            # Three voters tolerate the loss of one.
            first.kill()
            self.assertEqual(100, Load(GRPC_CLIENT, third, 100).finish())
            self.check_values(second, 100)
            moved = f"http://{HOST}:{free_ports(1)[0]}"
            self.check(eventually(
                lambda: etcdctl(third.endpoint, "member", "update", ids(third)["m1"], f"--peer-urls={moved}"),
                "unhealthy cluster"))
            listed = self.check(etcdctl(second.endpoint, "member", "list")).splitlines()
            self.assertEqual(["m1", moved], next(line for line in listed if ", m1, " in line).split(", ")[2:4])
            self.assertEqual(3, len(listed))

    def test_members_are_added_and_removed_under_load_with_the_leader_among_them(self):
        with Cluster(METASTORE, 4, [SETTLED_SOON]) as cluster:
            leader = cluster.leader()
            follower, *serving = [member for member in cluster.members if member is not leader]
            added = self.joining_member("m5", cluster.members)
            load = Load(GRPC_CLIENT, serving[0], 600)
            load.wait_for(50)
            self.add(serving[0], added, "--learner")
            learner = ids(serving[0])[added.peer_url]
            added.start(wait=False)
            self.check(eventually(lambda: etcdctl(serving[1].endpoint, "member", "promote", learner), "in sync"))
            for count, removed in ((300, follower), (400, leader)):
                load.wait_for(count)
                self.check(eventually(
                    lambda gone=removed: etcdctl(serving[1].endpoint, "member", "remove", ids(serving[0])[gone.name]),
                    "unhealthy cluster"))
                self.assertEqual(0, removed.process.wait(timeout=READY_SECONDS))
                self.assertIn("the member has been permanently removed from the cluster", removed.log())
            self.assertEqual(600, load.finish())
            for member in (*serving, added):
                self.check_values(member, 600)
            self.assertEqual({member.name for member in (*serving, added)}, set(ids(serving[0])))
            # A removed member cannot come back. One without stored data gets an error.
            follower.start(wait=False)
            self.assertEqual(0 if KEEPS_STATE else 1, follower.process.wait(timeout=READY_SECONDS), follower.log())

    def test_a_member_that_lost_its_data_is_replaced_by_a_new_one(self):
        with Cluster(METASTORE, 3, [SETTLED_SOON]) as cluster:
            self.assertEqual(100, Load(GRPC_CLIENT, cluster.members[0], 100).finish())
            lost, *others = reversed(cluster.members)
            lost.kill()
            shutil.rmtree(lost.data_directory, ignore_errors=not KEEPS_STATE)
            for arguments in ([], ["--initial-cluster-state=existing"], ["--engine=memory"]):
                wiped = subprocess.run(lost.command() + arguments, capture_output=True, text=True, timeout=60,
                                       check=False)
                self.assertEqual(1, wiped.returncode, wiped.stderr)
                is_stored = KEEPS_STATE and "--engine=memory" not in arguments
                cause = "on another data directory" if is_stored else "and --engine=memory keeps nothing"
                self.assertIn(f"has run before, {cause}", wiped.stderr)
                self.assertIn("remove it with 'member remove'", wiped.stderr)
            self.check(eventually(lambda: etcdctl(others[0].endpoint, "member", "remove", ids(others[0])["m3"]),
                                  "unhealthy cluster"))
            removed = subprocess.run(lost.command() + ["--initial-cluster-state=existing"], capture_output=True,
                                      text=True, timeout=60, check=False)
            self.assertIn("add it with 'member add'", removed.stderr)
            self.add(others[0], lost)
            lost.arguments.append("--initial-cluster-state=existing")
            lost.start()
            self.check_values(lost, 100)
            self.assertEqual(100, Load(GRPC_CLIENT, lost, 100).finish())

    @needs_storage
    def test_the_last_remaining_member_continues_alone_with_force_new_cluster(self):
        with Cluster(METASTORE, 3, [SETTLED_SOON]) as cluster:
            self.assertEqual(100, Load(GRPC_CLIENT, cluster.members[0], 100).finish())
            for member in cluster.members:
                member.kill()
            left = cluster.members[0]
            left.arguments.append("--force-new-cluster")
            left.start()
            self.check_values(left, 100)
            self.assertEqual({"m1"}, set(ids(left)))
            left.kill()
            left.arguments.pop()
            left.start()
            self.assertEqual(150, Load(GRPC_CLIENT, left, 150).finish())

    def test_a_configuration_mistake_at_the_start_names_the_flag_to_change(self):
        with Server(METASTORE) as first:
            own_ports = free_ports(2)
            for arguments, sentence in (
                    (["--initial-cluster-state=existing", "--initial-cluster=m2=OWN"],
                     "--initial-cluster names no other member"),
                    (["--initial-cluster-state=existing"],
                     "add it with 'member add', or write its URLs in --initial-cluster as 'member list'"),
                    ([], "--initial-cluster-state=existing to join that cluster"),
                    ([], "or another --initial-cluster-token to begin a new one in its place"),
                    (["--initial-cluster=m1=OWN"], "is there as m1's: change --name"),
                    (["--initial-advertise-peer-urls=http://127.0.0.1:1"],
                     "but missing from --initial-advertise-peer-urls=http://127.0.0.1:1; make them equal")):
                member = Server(METASTORE, name="m2", ports=own_ports)
                self.addCleanup(member.__exit__)
                member.arguments += [word.replace("OWN", member.peer_url) for word in arguments]
                member.initial_cluster = f"{url_entry(first)},m2={member.peer_url}"
                done = subprocess.run(member.command(), capture_output=True, text=True, timeout=60, check=False)
                self.assertEqual(1, done.returncode, done.stderr)
                self.assertIn(sentence, done.stderr)
