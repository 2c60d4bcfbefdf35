"""Bounds on the system calls of a burst of 64 requests, counted by strace: calls of the real process on its clients'
sockets and on its log. Requests that arrive together must be read, synced and answered together. What the process does
on its own (ticks, checkpoints, the next log segment) is not counted, since it depends on time. If a change exceeds a
bound, find the reason instead of raising the bound."""

import collections
import os
import re
import subprocess
import unittest

from tests.integration.servers import Server
from tests.leftovers import temporary_directory
from tests.options import LOAD_CLIENT, METASTORE

BURST = 64
BURSTS = 50


# A call on a descriptor, with its target: "17 fdatasync(9</data/member/wal/0-0.wal>) = 0". Writes of entries cannot be
# told apart from writes of the zeros ahead of them; both end with a sync.
CALL = re.compile(r"^\d+ +(\w+)\((?:\S+ EPOLL_CTL_\w+, )?\d+<([^>]*)>", re.M)
NAMES = ("read", "readv", "recvfrom", "recvmsg", "write", "writev", "sendto", "sendmsg", "fsync", "fdatasync",
         "epoll_ctl")


def counted(target):
    return re.match(r"socket:|TCP", target) or target.endswith(".wal")


class SystemCalls(unittest.TestCase):
    def calls_a_burst(self, workload):
        """System calls of one burst, by name. Those of the start and the stop are subtracted."""
        counts = []
        for bursts in (1, 1 + BURSTS):
            with temporary_directory() as directory:
                trace = os.path.join(directory, "strace")
                strace = ["strace", "-f", "-y", "-s0", "-o", trace, "-e", "trace=" + ",".join(NAMES)]
                with Server(METASTORE, wrapper=strace) as server:
                    # Create the one key before it is read.
                    for kind, number in (("put", 1), (workload, bursts * BURST)):
                        done = subprocess.run(
                            [LOAD_CLIENT, server.endpoint, kind, f"requests={number}", f"in_flight={BURST}", "keys=1"],
                            capture_output=True, text=True, timeout=120, check=False)
                        self.assertEqual((0, ""), (done.returncode, done.stderr))
                        self.assertIn('"errors": 0,', done.stdout)
                    server.terminate()
                with open(trace, encoding="utf-8") as lines:
                    counts.append(collections.Counter(
                        name for name, target in CALL.findall(lines.read()) if counted(target)))
        few, many = counts
        self.assertGreater(few["recvfrom"], 0)
        cost = {name: (count - few[name]) / BURSTS for name, count in many.items()}
        print(workload, cost)
        return cost

    def check_bounds(self, workload, bounds):
        cost = self.calls_a_burst(workload)
        for name, count in cost.items():
            self.assertLessEqual(count, bounds.get(name, 0.2), name)

    def test_puts_that_arrive_together_share_one_read_one_sync_and_one_write(self):
        self.check_bounds("put_bursts", {"recvfrom": 1.2, "sendto": 1.2, "fdatasync": 1.3})

    def test_ranges_that_arrive_together_share_one_read_and_one_write_without_a_sync(self):
        self.check_bounds("range_bursts", {"recvfrom": 1.2, "sendto": 1.2})

    def test_a_lone_put_asks_epoll_no_more_than_it_must(self):
        with temporary_directory() as directory:
            trace = os.path.join(directory, "strace")
            # The races for locks, and the samples of the memory, depend on time.
            with Server(METASTORE, wrapper=["strace", "-f", "-s0", "-o", trace, "-e",
                                            "trace=!futex,pread64,clock_gettime"]) as server:
                subprocess.run([LOAD_CLIENT, server.endpoint, "put", "requests=300", "in_flight=1", "keys=1"],
                               capture_output=True, timeout=120, check=True)
                server.terminate()
            with open(trace, encoding="utf-8") as lines:
                calls = " ".join(re.findall(r"^\d+ +(\w+)\(", lines.read(), re.M))
        # The member's own work falls into some puts.
        puts = sorted((one.split() for one in calls.split("recvfrom") if "fdatasync" in one), key=len)
        self.assertLessEqual(len(puts[30]), 9, puts[30])
