"""The benchmark's rows for the flight recorder: the same member with it and without it, under full load.

The difference is smaller than the noise of a round, and two equal processes differ by as much. So many pairs of fresh
members take turns, and a ratio is the geometric mean over the pairs."""

import collections
import contextlib
import math
import os
import re
import statistics
import sys
import urllib.request
from collections.abc import Iterator
from typing import Any

from tests.leftovers import remove_directory

SIDES = {"recorder on": [], "recorder off": ["--trace-size=0"]}
Figures = dict[str, float]


def counted(server: Any, name: str) -> float:
    with urllib.request.urlopen(f"http://{server.endpoint}/metrics") as page:
        return float(re.findall(rf"^metastore_trace_{name}_total (\S+)", page.read().decode(), re.M)[0])


@contextlib.contextmanager
def on_cpus(part: slice) -> Iterator[None]:
    """Processes that start meanwhile stay on this part of the CPUs. Else their places change the rate by a fifth."""
    cpus = sorted(os.sched_getaffinity(0))
    os.sched_setaffinity(0, cpus[part] or cpus)
    try:
        yield
    finally:
        os.sched_setaffinity(0, cpus)


def figures_of(server: Any, rounds: list[Figures]) -> Figures:
    seconds = sum(one["seconds"] for one in rounds)
    return {"rate": sum(one["done"] for one in rounds) / seconds,
            "p99_us": statistics.geometric_mean(one["p99_us"] for one in rounds),
            "anchors": 100 * counted(server, "anchor_seconds") / seconds,
            "bytes": counted(server, "bytes") / max(counted(server, "events"), 1)}


def measure_pair(bench: Any, workload: str, order: list[str]) -> dict[str, Figures]:
    # About a second. Both sides get the same number, so that their stores stay equal.
    requests = bench.settings.keys // (2 if workload == "put" else 1)
    rounds = collections.defaultdict(list)
    with contextlib.ExitStack() as stack:
        servers = {side: bench.server(side, arguments=SIDES[side]) for side in order}
        with on_cpus(slice(-1)):
            for server in servers.values():
                stack.callback(remove_directory, server.directory)
                bench.client(stack.enter_context(server), "fill")
        for side in (order + order[::-1]) * bench.settings.rounds:
            bench.await_quiet()
            with on_cpus(slice(-1, None)):
                rounds[side].append(bench.measured(
                    servers[side], requests if workload == "put" else 0,
                    lambda side=side: bench.client(servers[side], workload, requests=requests)))
        return {side: figures_of(servers[side], rounds[side]) for side in order}


def add_rows(bench: Any, name: str, pairs: list[dict[str, Figures]]) -> None:
    def means(figure: str, mean: Any = statistics.geometric_mean) -> Figures:
        return {side: mean(pair[side][figure] for pair in pairs) for side in SIDES}

    def error(figure: str) -> float:
        on, off = SIDES
        ratios = [pair[on][figure] / pair[off][figure] for pair in pairs]
        return 2 * statistics.stdev(ratios) / math.sqrt(len(ratios))

    bench.add(name, means("rate"), "/s", 0.98, error=error("rate"))
    bench.add(name + ": p99", means("p99_us"), "µs", 1.03, smaller_is_better=True, error=error("p99_us"))
    bench.add(name + ": time of the loop for anchors", means("anchors", statistics.fmean), "%", limit=0.1)
    bench.add(name + ": trace for an event", means("bytes", statistics.fmean), "bytes", limit=64)


def add_recorder_rows(bench: Any) -> None:
    count = 4 * bench.settings.rounds
    for workload in filter(bench.wanted, ("put", "range")):
        pairs = []
        for number in range(count):
            print(f"{workload}: pair {number + 1} of {count}", end="\r", file=sys.stderr, flush=True)
            pairs.append(measure_pair(bench, workload, sorted(SIDES, reverse=number % 2 == 1)))
        add_rows(bench, f"{workload}, 64 in flight", pairs)
