"""Random histories get the same answers from MetaStore and from etcd: responses, errors, revisions and streams.
The checker's oracles must accept each history."""

import argparse
import collections
import contextlib
import os
import shutil
import subprocess
import sys
import unittest

from tests.integration.drawn_history import History
from tests.integration.drawn_requests import REQUEST_BYTES_MAX
from tests.integration.servers import KEEPS_STATE, Cluster, Server, version_of
from tests.integration.transports import Grpc, Json, methods_of
from tests.options import DESCRIPTORS, ETCD, METASTORE, SIMULATOR

FLAGS = ["--unsafe-no-fsync", "--heartbeat-interval=20", "--election-timeout=100",
         f"--max-request-bytes={REQUEST_BYTES_MAX}"]


def etcd_of(path):
    """`path` is etcd, or the Go module that has it as a tool."""
    if not os.path.isdir(path):
        return path
    if not shutil.which("go"):
        raise unittest.SkipTest("the current etcd needs a Go toolchain")
    # The first call builds the tool, and only the second one is sure to name the file in Go's cache.
    return [subprocess.check_output(["go", "-C", path, "tool", "-n", "server"], text=True) for _ in range(2)][1].strip()


def followers(stack, binaries):
    """No election may come between the calls, so the timeout is long."""
    flags = [*FLAGS, "--heartbeat-interval=100", "--election-timeout=4000"]
    for binary in binaries:
        cluster = stack.enter_context(Cluster(binary, arguments=flags))
        leader = cluster.leader()
        yield next(member for member in cluster.members if member is not leader)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--json", action="store_true", help="use the JSON gateway instead of gRPC")
    parser.add_argument("--seeds", type=int, nargs=2, default=(1, 3), metavar=("FIRST", "LAST"))
    parser.add_argument("--operations", type=int, default=500, help="at least so many for each seed")
    options = parser.parse_args()
    etcd = etcd_of(ETCD)
    is_old = version_of(etcd) < (3, 6)
    methods = methods_of(DESCRIPTORS)
    counts = collections.Counter()
    for seed in range(options.seeds[0], options.seeds[1] + 1):
        with contextlib.ExitStack() as stack:
            # An older leader answers forwarded lease calls before it has applied what the follower has.
            if seed % 10 == 0 and not is_old:
                servers = list(followers(stack, (METASTORE, etcd)))
            else:
                servers = [stack.enter_context(Server(binary, FLAGS)) for binary in (METASTORE, etcd)]
            sides = [Json(server.endpoint) if options.json else Grpc(server.endpoint, methods) for server in servers]
            history = History(*(stack.enter_context(contextlib.closing(side)) for side in sides), seed, is_old)
            try:
                history.run(options.operations)
            except AssertionError as difference:
                print(f"seed {seed} differs: {difference}")
                counts["differences"] += 1
            if KEEPS_STATE:
                servers[0].terminate()
                replay = subprocess.run([SIMULATOR, "replay", servers[0].data_directory], capture_output=True,
                                        text=True, check=False)
                assert replay.returncode == 0, f"the replay of seed {seed} fails:\n{replay.stdout}{replay.stderr}"
            counts += history.counts
        print(f"up to seed {seed}:", ", ".join(f"{count} {what}" for what, count in counts.items()), flush=True)
    return counts["differences"] > 0


if __name__ == "__main__":
    sys.exit(main())
