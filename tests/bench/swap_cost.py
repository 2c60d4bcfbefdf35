"""How long writes pause when three members move from etcd: `swap_cost.py METASTORE LOAD_CLIENT ETCD [KEYS...]`.

They pause once, at the second member. The pause is reported in its parts, beside a restart of one member of etcd on the
same data. The cluster takes writes after the first member has left, so that member must catch up within the pause.
"""

import json
import os
import subprocess
import sys
import time
import urllib.request

from tests.integration.servers import Cluster, Server, etcd_programs
from tests.waiting import seconds_until

PATIENCE_SECONDS = 600


def takes_a_put(member: Server) -> bool:
    try:
        with urllib.request.urlopen(f"http://{member.endpoint}/v3/kv/put", b'{"key":"cA=="}', timeout=0.25):
            return True
    except OSError:
        return False


def fill(client: str, member: Server, keys: int) -> None:
    report = json.loads(subprocess.check_output([client, member.endpoint, "fill", f"keys={keys}", "value=256",
                                                 "in_flight=4"]))
    assert report["errors"] == 0, report


def stop(member: Server) -> float:
    began = time.monotonic()
    member.terminate(PATIENCE_SECONDS)
    return time.monotonic() - began


def start_converted(member: Server, metastore: str) -> tuple[float, float]:
    """Returns the seconds of the conversion, and of the start from its result."""
    member.binary = metastore
    member.start(wait=False)
    return (seconds_until(lambda: "converted etcd's data" in member.log(), PATIENCE_SECONDS),
            seconds_until(lambda: "restarting a member" in member.log(), PATIENCE_SECONDS))


def measure(metastore: str, client: str, etcd: str, keys: int) -> str:
    with Cluster(etcd) as cluster:
        leader = cluster.leader()
        first, second = (member for member in cluster.members if member is not leader)
        print(f"filling, {keys} keys", file=sys.stderr, flush=True)
        fill(client, leader, keys)
        restart = stop(first)
        first.start(wait=False)
        restart += seconds_until(lambda: takes_a_put(first), PATIENCE_SECONDS)
        stop(first)
        start_converted(first, metastore)
        fill(client, leader, 1000)
        parts = [stop(second), *start_converted(second, metastore),
                 seconds_until(lambda: takes_a_put(second), PATIENCE_SECONDS)]
    figures = " | ".join(f"{seconds:.1f} s" for seconds in (*parts, sum(parts), restart))
    return f"| {keys:,} | {figures} | {sum(parts) / restart:.1f} |"


def main() -> None:
    metastore, client, etcd = map(os.path.abspath, sys.argv[1:4])
    sizes = [int(keys) for keys in sys.argv[4:]] or [100_000, 1_000_000]
    rows = [measure(metastore, client, etcd_programs(etcd)[0], keys) for keys in sizes]
    print("| keys | stop | conversion | start | election and catch-up | pause | etcd's restart | ratio |")
    print("|---" * 8 + "|", *rows, sep="\n")


if __name__ == "__main__":
    main()
