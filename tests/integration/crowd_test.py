"""Many watchers against the real process, slow ones among them, and across a restart.

Options: [--leases LEASES]

With LEASES no test runs. Instead this number of leases is granted, a tenth of which expires in one second. The output
says how long their keys outlived them."""

import subprocess
import sys
import unittest

from tests.integration.servers import Server, etcdctl, needs_storage
from tests.options import CROWD, METASTORE, option

# Ten thousand watchers, and what ten stopped and ten slow streams may be sent ahead. One stream's events are 8 MB.
GROWTH_MAX = 160 << 20


class Crowd(unittest.TestCase):
    def crowd(self, server, *command):
        done = subprocess.run([CROWD, server.endpoint, *map(str, command)], capture_output=True, text=True, timeout=150,
                              check=False)
        self.assertEqual(0, done.returncode, done.stderr)

    def test_a_hundred_watchers_see_a_thousand_events_once_in_order(self):
        with Server(METASTORE) as server:
            self.crowd(server, "watchers")

    def test_slow_watchers_among_ten_thousand_delay_no_others_and_lose_no_events(self):
        # A long deadline: on a busy machine the healthy watchers may need longer than the slow ones usually have.
        with Server(METASTORE, ["--limits=client_deadline_ms=3600000"]) as server:
            with subprocess.Popen([CROWD, server.endpoint, "slow"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                  text=True) as client:
                self.addCleanup(client.kill)
                self.assertEqual("created\n", client.stdout.readline())
                before = server.resident()
                client.stdin.write("\n")
                client.stdin.flush()
                # Until here the slow watchers take little or nothing, and the healthy ones have seen everything.
                self.assertEqual("healthy\n", client.stdout.readline())
                growth = server.resident("VmHWM") - before
                print(f"{before >> 20} MiB with ten thousand watchers, {growth >> 20} MiB more at most", flush=True)
                self.assertLessEqual(growth, GROWTH_MAX)
                client.stdin.write("\n")
                client.stdin.flush()
                self.assertEqual(0, client.wait(timeout=150))

    @needs_storage
    def test_watchers_resume_from_every_revision_that_is_not_compacted_after_a_restart(self):
        with Server(METASTORE) as server:
            self.crowd(server, "puts", 60)
            self.assertEqual(0, etcdctl(server.endpoint, "compaction", "30")[0])
            self.crowd(server, "resume", 2, 61, 30)
            server.kill()
            server.start()
            self.crowd(server, "resume", 2, 61, 30)
            self.assertEqual(0, server.terminate())
            server.start()
            self.crowd(server, "resume", 2, 61, 30)


def leases(count):
    with Server(METASTORE) as server:
        with subprocess.Popen([CROWD, server.endpoint, "leases", str(count), str(count // 10)], stdout=subprocess.PIPE,
                              text=True) as client:
            client.stdout.readline()
            print(f"{count} leases are granted, {server.resident() >> 20} MiB", flush=True)
            print(client.stdout.readline(), end="")
        return client.returncode


if __name__ == "__main__":
    if count := option("--leases", type=int):
        sys.exit(leases(count))
