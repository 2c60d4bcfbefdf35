"""Runs the usual loads against a build, so that the compiler learns which code is hot. The floor gets them too. Fails
if a call fails.

Usage: training.py BUILD [--smoke]
"""

import os
import sys

from tests.bench.bench import OURS, Bench, Settings
from tests.bench.cluster_rows import end
from tests.bench.core_rows import LOADS, CoreRows
from tests.bench.kubernetes_rows import KubernetesRows
from tests.bench.large_value_rows import VALUE_BYTES
from tests.integration.servers import Server
from tests.leftovers import temporary_directory

# The load, its requests, and its other numbers.
SMALL_LOADS: tuple[tuple[str, int, dict[str, int]], ...] = (
    *((load, 50_000, {}) for load in ("put", "range", "txn_read", "txn_write", "keep_alive")),
    *((load, 20_000, {"in_flight": 200, "connections": 200}) for load in ("put", "range")),
    *((load, 3_000, {"in_flight": 1}) for load in ("put", "range")),
    ("grant", 20_000, {}), ("list", 1_000, {"in_flight": 8}), ("watch", 5_000, {"watchers": 100, "connections": 10}))
LARGE_LOADS = (("put", 5_000), ("range", 10_000), ("list", 50))


def stop(server: Server) -> None:
    """The counts are written when a program ends normally."""
    if server.terminate(seconds=120) != 0:
        raise SystemExit(f"training: {server.binary} did not stop cleanly:\n{server.log()[-2000:]}")


def train_alone(bench: Bench, share: float) -> None:
    sizes = {"keys": bench.settings.keys // 10 + 500, "value": VALUE_BYTES}
    with bench.servers(has_floor=True) as servers:
        for side, server in servers.items():
            print(f"training: one member ({side})", flush=True)
            bench.client(server.start(), "fill")
            for load, requests, numbers in SMALL_LOADS:
                bench.client(server, load, requests=int(requests * share), **{"in_flight": 64, **numbers})
            stop(server)
            # After the restart, most large values are read from disk.
            server.arguments.append(f"--value-cache-bytes={sizes['keys'] * VALUE_BYTES // 3}")
            bench.client(server.start(), "fill", in_flight=2, **sizes)
            for load, requests in LARGE_LOADS:
                bench.client(server, load, requests=int(requests * share), in_flight=8, **sizes)
            stop(server)


def train_cluster(bench: Bench, share: float) -> None:
    print("training: three members under the load of Kubernetes", flush=True)
    kubernetes = KubernetesRows(bench)
    cluster, endpoints = kubernetes.cluster(OURS)
    try:
        cluster.__enter__()
        kubernetes.succeeding(endpoints, "fill")
        kubernetes.succeeding(endpoints, "run", rate=1_000, milliseconds=int(10_000 * share), lag_ms=600_000)
        kubernetes.succeeding(endpoints, "list")
        for member in cluster.members:
            stop(member)
    finally:
        end(cluster)


def train_io_threads(bench: Bench, share: float) -> None:
    """A small machine has none by default."""
    print("training: large values over TLS, with I/O threads", flush=True)
    rows = CoreRows(bench)
    for size, loads in LOADS.items():
        with rows.cluster(OURS, size) as members:
            for load in loads:
                rows.cpu_of(load, members[0], int(load.requests_min * share))
            for member in members:
                stop(member)


def main() -> None:
    build = os.path.abspath(sys.argv[1])
    settings = Settings(sys.argv[2:] or ["--quick"])
    share = 0.02 if settings.smoke else 1
    with temporary_directory(prefix="training-", dir=build) as scratch:
        bench = Bench({OURS: f"{build}/src/metastore"}, f"{build}/tests/bench/load_client", settings, scratch)
        train_alone(bench, share)
        train_cluster(bench, share)
        train_io_threads(bench, share)


if __name__ == "__main__":
    main()
