"""The benchmark's rows for break-even cores: etcd's total CPU for an operation, divided by our largest serial part.
With fewer cores, etcd cannot be faster even if it scales perfectly. The figure is derived from the CPU time of each
thread, so a small machine can show it."""

import contextlib
import functools
import time
import urllib.request
from collections.abc import Iterator
from typing import Any, NamedTuple

from tests.bench.cluster_rows import end
from tests.bench.failures import attempt, cells
from tests.bench.kubernetes_rows import KubernetesRows
from tests.bench.large_value_rows import VALUE_BYTES
from tests.bench.process_figures import thread_cpu_seconds
from tests.bench.table import are_numbers
from tests.integration.servers import Server
from tests.waiting import wait_until

IO_THREADS = 4  # The default on eight cores.
Threads = dict[tuple[int, str], float]  # By id and name.


class Load(NamedTuple):
    name: str
    workload: str
    numbers: dict[str, int]
    requests_min: int  # Of a round. With fewer, the noise of the handshakes would show.
    receivers: int  # The connections that get equal shares of the large outputs.
    cores_min: float | None
    cpu_ratio_max: float | None = None


# By the number of members. The small puts come last, because they replace the large values.
LOADS = {
    1: (Load("list of 500, 6 connections", "list", {"in_flight": 6, "connections": 6}, 100, 6, 8, 0.6),
        Load("list of 500, 1 connection", "list", {"in_flight": 6}, 60, 1, None),
        Load("update, 3 watchers", "watched_update", {"in_flight": 16, "watchers": 3, "connections": 3}, 2_500, 3, 8),
        Load("update, 30 watchers", "watched_update", {"in_flight": 16, "watchers": 30, "connections": 30}, 800, 30,
             10),
        Load("put of 256 bytes", "put", {"in_flight": 64, "value": 256}, 10_000, 1, 9.9)),
    3: (Load("update at the leader of three", "update", {"in_flight": 16}, 2_000, 2, 8),)}


def largest_serial_part(threads: Threads, receivers: int) -> float:
    """The busiest thread, or the jobs of one connection, which run one after the other on any I/O thread."""
    return max(*threads.values(), sum(cpu for (_, name), cpu in threads.items() if name.startswith("io-")) / receivers)


def is_leader(member: Server) -> bool:
    """Its port without TLS serves no gRPC."""
    with urllib.request.urlopen(f"http://{member.endpoint}/metrics", timeout=60) as page:
        return b"\netcd_server_is_leader 1\n" in page.read()


class CoreRows:
    def __init__(self, bench: Any) -> None:
        self.bench = bench
        self.kubernetes = KubernetesRows(bench)

    def run(self) -> None:
        if not self.bench.wanted("cores"):
            return
        for members, loads in LOADS.items():
            with contextlib.ExitStack() as stack:
                leaders = cells({side: attempt(stack.enter_context, self.cluster(side, members))
                                 for side in self.bench.sides}, 0)
                for load in loads:
                    self.add(load, self.bench.rounds(load.name, leaders, functools.partial(self.measure, load),
                                                     ["cpu_us", "loop_us", "serial_us"]))

    @contextlib.contextmanager
    def cluster(self, side: str, members: int) -> Iterator[list[Server]]:
        """Filled members with mutual TLS. The first one leads."""
        bench = self.bench
        cluster, endpoints = self.kubernetes.cluster(side, members)
        for member, endpoint in zip(cluster.members, endpoints.split(","), strict=True):
            bench.encrypted[member] = endpoint
            bench.certificates[member] = self.kubernetes.certificate
            bench.keys_of[member] = 600 if bench.settings.smoke else 10_000 if members == 1 else 5_000
            if bench.has_flag(side, "--io-threads"):
                member.arguments.append(f"--io-threads={IO_THREADS}")
        try:
            cluster.__enter__()
            wait_until(lambda: any(map(is_leader, cluster.members)))
            leader = next(filter(is_leader, cluster.members))
            bench.client(leader, "fill", in_flight=2, value=VALUE_BYTES)
            yield sorted(cluster.members, key=lambda member: member is not leader)
        finally:
            end(cluster)

    def cpu_of(self, load: Load, server: Any, requests: int) -> tuple[dict[str, float], Threads]:
        """What the client has seen, and the microseconds of each thread."""
        pid = server.process.pid
        numbers = {"value": VALUE_BYTES, "requests": requests, "seed": time.monotonic_ns(), **load.numbers}
        before = thread_cpu_seconds(pid)
        seen = self.bench.measured(server, 0 if load.workload == "list" else requests,
                                   lambda: self.bench.client(server, load.workload, **numbers))
        return seen, {thread: (cpu - before.get(thread, 0)) * 1e6 for thread, cpu in thread_cpu_seconds(pid).items()}

    def measure(self, load: Load, server: Any, requests: int) -> dict[str, float]:
        """Subtracts a run with one request, because the handshakes of a round are no part of an operation."""
        requests = max(requests, int(load.requests_min * self.bench.settings.seconds))
        _, start = self.cpu_of(load, server, 1)
        seen, whole = self.cpu_of(load, server, 1 + requests)
        threads = {thread: (cpu - start.get(thread, 0)) / requests for thread, cpu in whole.items()
                   if thread[1] != "tls-handshake"}
        return {"seconds": seen["seconds"], "cpu_us": sum(threads.values()),
                "loop_us": next(cpu for (number, _), cpu in threads.items() if number == server.process.pid),
                "serial_us": largest_serial_part(threads, load.receivers)}

    def add(self, load: Load, found: dict[str, Any]) -> None:
        bench = self.bench
        ours, other = bench.sides
        bench.add(f"mTLS, {load.name}: CPU", found["cpu_us"], "µs", load.cpu_ratio_max, smaller_is_better=True)
        for figure, name in (("loop_us", "the event loop"), ("serial_us", "the largest serial part")):
            bench.add(f"  of that, {name}", found[figure] | ({} if bench.settings.against else {other: None}), "µs")
        total, serial = found["cpu_us"][other], found["serial_us"][ours]
        if not bench.settings.against and are_numbers(total, serial) and serial > 0:
            bench.add("  break-even cores", {ours: total / serial, other: None}, "cores", minimum=load.cores_min,
                      note="derived, not measured")
