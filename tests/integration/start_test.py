"""A member as operators and init systems start it: from a unit that waits for readiness, after its host has moved, in
place of a former cluster, and with inherited variables and descriptors."""

import os
import shutil
import sys
import unittest

from tests.integration.servers import HOST, Cluster, InitSystem, Server, etcdctl, free_ports, needs_storage
from tests.options import METASTORE
from tests.waiting import READY_SECONDS, wait_until

# Runs some code in the parent process before it becomes the member.
LEAVING = "import os, signal, sys; {}; os.execv(sys.argv[1], sys.argv[1:])"


class Start(unittest.TestCase):
    def member(self, **options):
        member = Server(METASTORE, **options)
        self.addCleanup(member.__exit__)
        return member

    def test_the_init_system_is_notified_of_ready_watchdog_and_stopping(self):
        member = self.member()
        for name in (os.path.join(member.directory, "notify"), f"@metastore-start-test-{os.getpid()}"):
            init_system = InitSystem(name)
            self.addCleanup(init_system.heard.close)
            member.environment = init_system.environment()
            member.start(wait=False)
            init_system.wait_for("READY=1")
            self.assertEqual(0, etcdctl(member.endpoint, "put", "a", "1")[0])
            for _ in range(5):
                init_system.wait_for("WATCHDOG=1")
            self.assertEqual(0, member.terminate())
            init_system.wait_for("STOPPING=1")

    def test_a_member_without_a_quorum_is_not_ready(self):
        cluster = Cluster(METASTORE)
        init_system = InitSystem(f"@metastore-start-test-quorum-{os.getpid()}")
        self.addCleanup(init_system.heard.close)
        self.addCleanup(cluster.__exit__)
        first, second, _ = cluster.members
        first.environment = init_system.environment()
        first.start(wait=False)
        for _ in range(10):
            self.assertNotIn("READY=1", init_system.heard.recv(4096).decode())
        second.start(wait=False)
        init_system.wait_for("READY=1")

    @needs_storage
    def test_a_restart_uses_the_data_and_ignores_the_bootstrap_flags(self):
        member = self.member()
        member.start()
        self.assertEqual(0, etcdctl(member.endpoint, "put", "kept", "1")[0])
        moved = free_ports(1)[0]
        unchanged = member.peer_url
        for arguments, difference in (
                ([], None),
                (["--name=renamed"], "couldn't find local name"),
                ([f"--initial-advertise-peer-urls=http://{HOST}:{moved}", f"--listen-peer-urls=http://{HOST}:{moved}",
                  f"--initial-cluster=m1=http://{HOST}:{moved}"], f"the other members call this one at {unchanged}"),
                (["--initial-cluster=gone=http://127.0.0.1:1"], "couldn't find local name"),
                (["--initial-cluster=nonsense", "--initial-cluster-state=existing"], "not of the form name=url"),
                (["--initial-cluster-token=other"], "not those that this cluster began with"),
                (["--discovery-srv=example.com"], "multiple discovery or bootstrap flags")):
            self.assertEqual(0, member.terminate())
            os.truncate(member.log_path, 0)
            member.arguments = arguments
            member.start()
            self.assertEqual("kept\n1\n", etcdctl(member.endpoint, "get", "kept")[1])
            lines = [line for line in member.log().splitlines() if "ignored the flags of a first start" in line]
            self.assertEqual(0 if difference is None else 1, len(lines), member.log())
            self.assertIn(difference or "", "".join(lines))
            if "renamed" in "".join(arguments):
                self.assertIn(", renamed, ", etcdctl(member.endpoint, "member", "list")[1])

    @needs_storage
    def test_a_new_cluster_replaces_an_old_one_at_the_same_addresses_member_by_member(self):
        with Cluster(METASTORE) as cluster:
            first, second, third = cluster.members
            self.assertEqual(0, etcdctl(first.endpoint, "put", "former", "1")[0])
            for member in cluster.members:
                self.assertEqual(0, member.terminate())
                shutil.rmtree(member.data_directory)
                # Without its data it cannot rejoin the old cluster.
                if member is not third:
                    refused = self.member(directory=member.directory, name=member.name,
                                          ports=(member.client_port, member.peer_port))
                    refused.initial_cluster = member.initial_cluster
                    refused.arguments = ["--initial-cluster-token=test"]
                    refused.start(wait=False)
                    self.assertEqual(1, refused.process.wait(timeout=READY_SECONDS))
                    self.assertIn("has already been bootstrapped", refused.log())
                    self.assertIn(member.peer_url, refused.log())
                    os.truncate(member.log_path, 0)
                member.arguments.append("--initial-cluster-token=restored")
                member.start(wait=False)
            for member in cluster.members:
                member.wait_ready()
            self.assertEqual((0, "", ""), etcdctl(second.endpoint, "get", "former"))
            # A restart takes no data from the old cluster either.
            self.assertEqual(0, first.terminate())
            first.start()
            self.assertEqual(0, etcdctl(first.endpoint, "put", "new", "1")[0])

    @needs_storage
    def test_inherited_signal_handlers_and_closed_descriptors_do_not_matter(self):
        member = self.member()
        member.start()
        self.assertEqual(0, etcdctl(member.endpoint, "put", "kept", "1")[0])
        for leaving in ("signal.signal(signal.SIGCHLD, signal.SIG_IGN)", "os.closerange(0, 3)", "os.close(2)"):
            self.assertEqual(0, member.terminate())
            member.wrapper = [sys.executable, "-c", LEAVING.format(leaving)]
            member.start()
            self.assertEqual("kept\n1\n", etcdctl(member.endpoint, "get", "kept")[1])
            standard = [os.readlink(f"/proc/{member.process.pid}/fd/{number}") for number in range(3)]
            self.assertEqual([], [path for path in standard if path.startswith(member.data_directory)])

    def test_variables_of_kubernetes_do_not_matter(self):
        member = self.member(environment={
            "ETCD_PORT": "tcp://10.0.0.1:2379", "ETCD_SERVICE_HOST": "10.0.0.1", "ETCD_SERVICE_PORT": "2379",
            "ETCD_PORT_2379_TCP": "tcp://10.0.0.1:2379", "METASTORE_PORT": "tcp://10.0.0.1:2379"})
        member.start()
        self.assertIn("unrecognized environment variable ETCD_PORT", member.log())

    def test_a_member_with_discovery_settings_does_not_start_alone(self):
        member = self.member(environment={"ETCD_DISCOVERY_SRV": "example.com"})
        member.start(wait=False)
        self.assertEqual(1, member.process.wait(timeout=READY_SECONDS))
        self.assertIn("multiple discovery or bootstrap flags", member.log())
        self.assertFalse(os.path.exists(member.data_directory))

    def test_an_unreachable_peer_is_logged_with_its_address(self):
        cluster = Cluster(METASTORE)
        self.addCleanup(cluster.__exit__)
        first, second, _ = cluster.members
        first.start(wait=False)
        wait_until(lambda: any("cannot reach a peer" in line and second.peer_url in line
                               for line in first.log().splitlines()), describe=first.log)

    def test_a_name_that_is_not_utf8_gives_an_error(self):
        member = self.member(name="m\udcff")
        member.start(wait=False)
        self.assertEqual(1, member.process.wait(timeout=READY_SECONDS))
        self.assertIn("--name has bytes that are no UTF-8", member.log())
