"""The benchmark's rows for work that comes all at once: watchers that leave, watchers that catch up, and a hash of
values that are not in the page cache. The products take turns, and a row has the median of its rounds."""

import contextlib
import os
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from tests.bench.noise import Median
from tests.bench.process_figures import cpu_seconds
from tests.cgroup import memory_cgroup
from tests.integration.servers import Server, etcdctl


def drop_from_page_cache(directory: str) -> None:
    """Linux keeps the pages that a process has mapped."""
    for path in Path(directory).rglob("*"):
        # A running server may remove a file.
        with contextlib.suppress(FileNotFoundError, IsADirectoryError), path.open("rb") as file:
            os.fsync(file)
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


class BacklogRows:
    def __init__(self, bench: Any) -> None:
        self.bench = bench
        self.scale = 100 if bench.settings.smoke else 1

    def run(self) -> None:
        self.leaving()
        for streams in (1, 100):
            self.lagging(streams)
        for value_bytes in (1_000, 12_000):
            self.cold_hash(value_bytes)

    def add(self, name: str, servers: dict[str, Server], measure: Callable[[Server], dict[str, float]]) -> None:
        """`measure` returns seconds, by the endings of the rows' names."""
        found = self.bench.in_turns(servers, lambda side: measure(servers[side]))
        for ending in found[self.bench.sides[0]][0]:
            medians = {side: Median(1e3 * one[ending] for one in found[side]) for side in found}
            self.bench.add(name + ending, medians, "ms", 1, smaller_is_better=True)

    def leaving(self) -> None:
        watchers = 200_000 // self.scale
        if not self.bench.wanted(name := f"{watchers} watchers of one key leave"):
            return

        def measure(server: Server) -> dict[str, float]:
            seen = self.bench.client(server, "leave", watchers=watchers, connections=10,
                                     milliseconds=2_000 // self.scale)
            return {": the slowest put": seen["max_us"] / 1e6}
        with self.bench.servers() as servers:
            for server in servers.values():
                server.start()
            self.add(name, servers, measure)

    def lagging(self, streams: int) -> None:
        puts = 50_000 // self.scale
        if not self.bench.wanted(name := f"100 lagging watchers, {100 // streams} on a stream"):
            return

        batches: dict[Server, float] = {}

        def measure(server: Any) -> dict[str, float]:
            before = cpu_seconds(server.process.pid)
            seen = self.bench.client(server, "catch_up", watchers=100, connections=streams, requests=puts)
            batches[server] = seen["done"] / seen["responses"]
            return {": all catch up": seen["seconds"], ": the latest first event": seen["pause_us"] / 1e6,
                    ": CPU": cpu_seconds(server.process.pid) - before}
        with self.bench.servers() as servers:
            for server in servers.values():
                self.bench.client(server.start(), "put", requests=puts)
            self.add(name, servers, measure)
            self.bench.add(name + ": in a response", {side: batches[one] for side, one in servers.items()}, "events")

    def cold_hash(self, value_bytes: int) -> None:
        megabytes = 150 // self.scale
        if not self.bench.wanted(name := f"cold hashkv of {megabytes} MB, values of {value_bytes // 1_000} KB"):
            return

        def measure(server: Server) -> dict[str, float]:
            drop_from_page_cache(server.data_directory)
            server.start()
            drop_from_page_cache(server.data_directory)
            began = time.monotonic()
            status, _, error = etcdctl(server.endpoint, "--command-timeout=300s", "endpoint", "hashkv", seconds=310)
            seconds = time.monotonic() - began
            if status != 0:
                raise SystemExit(f"bench: {error}")
            server.terminate(seconds=60)
            return {"": seconds}
        with memory_cgroup(256 << 20) as group, self.bench.servers() as servers:
            cap = group.wrapper if group else []
            for server in servers.values():
                # etcd loads its log from the last snapshot on. The whole log would not fit into the cap.
                server.arguments.append("--snapshot-count=10")
                self.bench.client(server.start(), "fill", keys=megabytes * 10**6 // value_bytes, value=value_bytes,
                                  in_flight=2)
                server.terminate(seconds=60)
                server.wrapper = cap
            self.add(name + (", in 256 MiB" if cap else ""), servers, measure)
