"""Draws a flame graph of a member under one load, and prints the functions that take the most time.

Usage: flame_graph.py METASTORE LOAD_CLIENT PICTURE LOAD [name=number]...

LOAD and the numbers are those of the load client: `put value=12000 keys=20000 connections=8`.
"""

import collections
import json
import os
import re
import signal
import subprocess
import sys

from tests.bench.calibration import requests_for
from tests.integration.servers import Server
from tests.leftovers import temporary_directory

LOADS = ("put", "range", "txn_read", "txn_write", "list", "watch", "grant", "keep_alive")
SECONDS = 4
FLAME_GRAPH = "/usr/share/perl5/Devel/NYTProf/flamegraph.pl"


def short_name(symbol: str) -> str:
    """Without namespaces of the project and without the arguments of templates."""
    while (shorter := re.sub(r"<[^<>]*>", "", symbol)) != symbol:
        symbol = shorter
    return symbol.replace("metastore::", "").replace("(anonymous namespace)::", "").replace(";", ",")


def stacks_of(script: str) -> collections.Counter[tuple[str, ...]]:
    """Counts the samples that `perf script -F ip,sym` prints, by their stacks from the outermost call on."""
    stacks: collections.Counter[tuple[str, ...]] = collections.Counter()
    for sample in script.split("\n\n"):
        if frames := [short_name(line.split(maxsplit=1)[1]) for line in sample.strip().splitlines()]:
            stacks[tuple(reversed(frames))] += 1
    return stacks


def record(metastore: str, load_client: str, directory: str, load: str, numbers: list[str]) -> str:
    def run(workload: str, *more: str) -> dict[str, float]:
        done = subprocess.run([load_client, server.endpoint, workload, *numbers, *more], stdout=subprocess.PIPE,
                              check=False)
        if done.returncode != 0:
            raise SystemExit(1)
        seen = json.loads(done.stdout)
        if seen["errors"]:
            raise SystemExit(f"profile: {seen['errors']} calls failed: {seen['first_error']}")
        return seen

    samples = os.path.join(directory, "samples")
    with Server(metastore, [f"--quota-backend-bytes={64 << 30}"], directory=directory) as server:
        print("profile: filling the store", file=sys.stderr)
        run("fill", "in_flight=2", "connections=1")
        requests = requests_for(SECONDS, lambda count: run(load, f"requests={count}"))
        print(f"profile: sampling {requests:,} requests", file=sys.stderr)
        with subprocess.Popen(["perf", "record", "--quiet", "-F", "999", "--call-graph=dwarf", "-o", samples, "-p",
                               str(server.process.pid)]) as perf:
            try:
                seen = run(load, f"requests={requests}")
            finally:
                has_failed = perf.poll() is not None
                perf.send_signal(signal.SIGINT)
    if has_failed:
        raise SystemExit("profile: perf may not sample here; run as root, or see sysctl kernel.perf_event_paranoid")
    print(f"{seen['done'] / seen['seconds']:,.0f} a second while sampled")
    return subprocess.run(["perf", "script", "--no-inline", "-i", samples, "-F", "ip,sym"], stdout=subprocess.PIPE,
                          text=True, check=True).stdout


def main() -> None:
    if len(sys.argv) < 5 or sys.argv[4] not in LOADS:
        raise SystemExit(f"usage: ./dev profile LOAD [name=number]...\nLOAD is one of {', '.join(LOADS)}")
    metastore, load_client, picture = map(os.path.abspath, sys.argv[1:4])
    # Next to the picture: the system's temporary directory may be in memory, where a sync costs nothing.
    with temporary_directory(prefix="profile-", dir=os.path.dirname(picture)) as directory:
        stacks = stacks_of(record(metastore, load_client, directory, sys.argv[4], sys.argv[5:]))
    own: collections.Counter[str] = collections.Counter()
    for stack, count in stacks.items():
        own[stack[-1]] += count
    for name, count in own.most_common(15):
        print(f"{100 * count / own.total():5.1f}%  {name}")
    with open(picture, "w", encoding="utf-8") as file:
        subprocess.run(["perl", FLAME_GRAPH, "--width=1600", "--title=" + " ".join(sys.argv[4:])], stdout=file,
                       input="".join(f"{';'.join(stack)} {count}\n" for stack, count in stacks.items()), text=True,
                       check=True)
    print(f"The flame graph, for a browser: {os.path.relpath(picture)}")


if __name__ == "__main__":
    main()
