"""The benchmark's rows for work that comes all at once: watchers that leave, and watchers that catch up. The products
take turns, and a row has the median of its rounds."""

from typing import Any

from tests.bench.failures import attempt_each, medians
from tests.bench.process_figures import cpu_seconds
from tests.integration.servers import Server


class BacklogRows:
    def __init__(self, bench: Any) -> None:
        self.bench = bench
        self.scale = 100 if bench.settings.smoke else 1

    def run(self) -> None:
        self.leaving()
        for streams in (1, 100):
            self.lagging(streams)

    def leaving(self) -> None:
        watchers = 200_000 // self.scale
        if not self.bench.wanted(name := f"{watchers} watchers of one key leave"):
            return

        def measure(server: Server) -> float:
            seen = self.bench.client(server, "leave", watchers=watchers, connections=10,
                                     milliseconds=2_000 // self.scale)
            return float(seen["max_us"]) / 1e3
        with self.bench.servers() as servers:
            found = self.bench.on_servers(attempt_each(servers, Server.start), measure)
        self.bench.add(name + ": the slowest put", medians(found), "ms", 1, smaller_is_better=True)

    def lagging(self, streams: int) -> None:
        puts = 50_000 // self.scale
        if not self.bench.wanted(name := f"100 lagging watchers, {100 // streams} on a stream"):
            return

        def fill(server: Server) -> Server:
            self.bench.client(server.start(), "put", requests=puts)
            return server

        def measure(server: Server) -> dict[str, float]:
            before = cpu_seconds(server.process.pid)
            seen = self.bench.client(server, "catch_up", watchers=100, connections=streams, requests=puts)
            return {"all catch up": 1e3 * seen["seconds"], "the latest first event": seen["pause_us"] / 1e3,
                    "CPU": 1e3 * (cpu_seconds(server.process.pid) - before), "batch": seen["done"] / seen["responses"]}
        with self.bench.servers() as servers:
            found = self.bench.on_servers(attempt_each(servers, fill), measure)
        for figure in ("all catch up", "the latest first event", "CPU"):
            self.bench.add(f"{name}: {figure}", medians(found, figure), "ms", 1, smaller_is_better=True)
        self.bench.add(name + ": in a response", medians(found, "batch"), "events")
