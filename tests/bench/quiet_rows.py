"""The benchmark's rows for a quiet cluster: what one put costs three members when no other put shares the work."""

import contextlib
import os
import re
import subprocess
from pathlib import Path
from typing import Any

from tests.bench.cluster_rows import ClusterRows, end
from tests.bench.failures import attempt, attempt_each, cells, medians
from tests.bench.floor import FLOOR
from tests.bench.process_figures import context_switches, cpu_seconds
from tests.integration.servers import Server

INTERVAL_MS = 4
ROWS = (("median", "µs"), ("CPU", "µs"), ("wake-ups", ""), ("context switches", ""))


def counts(pids: list[int]) -> dict[str, float]:
    voluntary, forced = map(sum, zip(*map(context_switches, pids), strict=True))
    return {"CPU": 1e6 * sum(map(cpu_seconds, pids)), "wake-ups": voluntary, "context switches": voluntary + forced}


class QuietRows:
    def __init__(self, bench: Any) -> None:
        self.bench = bench
        self.puts = int(1_000 * bench.settings.seconds / INTERVAL_MS)
        self.pids: dict[str, list[int]] = {}

    def run(self) -> None:
        if not self.bench.wanted("quiet"):
            return
        with contextlib.ExitStack() as stack:
            floor = stack.enter_context(self.bench.server(FLOOR))
            # Each of three members must receive, sync and acknowledge a put, so the floor counts three times.
            self.pids[FLOOR] = [floor.process.pid] * 3
            members = {side: attempt(self.start, side, stack) for side in self.bench.sides}
            leaders = {FLOOR: (FLOOR, floor)} | cells(members, "leader")
            self.add_rows("at a follower", cells(members, "follower"))
            self.add_rows("at the leader", leaders)
            # Many systems let only root attach strace to a running process.
            if os.geteuid() == 0:
                self.bench.add("quiet cluster: put at the leader: system calls",
                               attempt_each(leaders, lambda one: self.system_calls(*one)), "")

    def start(self, side: str, stack: contextlib.ExitStack) -> dict[str, tuple[str, Server]]:
        cluster = ClusterRows(self.bench).cluster(side)
        stack.callback(end, cluster)
        leader = cluster.__enter__().leader()
        self.pids[side] = [member.process.pid for member in cluster.members]
        return {"leader": (side, leader), "follower": (side, next(one for one in cluster.members if one is not leader))}

    def add_rows(self, place: str, targets: dict[str, Any]) -> None:
        found = self.bench.on_servers(targets, lambda one: self.costs(*one))
        for figure, unit in ROWS:
            self.bench.add(f"quiet cluster: put {place}: {figure}", medians(found, figure), unit)

    def costs(self, side: str, target: Server) -> dict[str, float]:
        before = counts(self.pids[side])
        seen = self.bench.client(target, "put", requests=self.puts, in_flight=1, interval_ms=INTERVAL_MS)
        after = counts(self.pids[side])
        return {"median": seen["p50_us"]} | {name: (after[name] - before[name]) / self.puts for name in before}

    def system_calls(self, side: str, target: Server) -> float | str:
        """In a round of their own, because strace slows the servers down."""
        summary, pids = Path(self.bench.scratch, "system-calls"), set(self.pids[side])
        command = ["strace", "-f", "-c", "-U", "calls", "-o", str(summary), *(f"-p{pid}" for pid in pids)]
        with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as strace:
            try:
                assert strace.stderr
                for _ in pids:
                    if "attached" not in (line := strace.stderr.readline()):
                        return line.strip()
                self.costs(side, target)
            finally:
                strace.terminate()
                strace.communicate()
        calls = int(re.findall(r"(\d+) total", summary.read_text(encoding="utf-8"))[0])
        return calls * len(self.pids[side]) / len(pids) / self.puts
