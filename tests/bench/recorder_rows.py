"""The benchmark's rows for the flight recorder: the same member with it and without it, under full load."""

import contextlib
import re
import urllib.request
from typing import Any

SIDES = {"recorder on": [], "recorder off": ["--trace-size=0"]}


def counted(server: Any, name: str) -> float:
    with urllib.request.urlopen(f"http://{server.endpoint}/metrics") as page:
        return float(re.findall(rf"^metastore_trace_{name}_total (\S+)", page.read().decode(), re.M)[0])


def add_recorder_rows(bench: Any) -> None:
    for workload in filter(bench.wanted, ("put", "range")):
        with contextlib.ExitStack() as stack:
            servers = {side: stack.enter_context(bench.server(side, arguments=flags)) for side, flags in SIDES.items()}
            busy_seconds = dict.fromkeys(servers.values(), 0.0)
            for server in servers.values():
                bench.client(server, "fill")

            def load(server: Any, requests: int, workload: str = workload, busy: Any = busy_seconds) -> Any:
                # Both sides get the same number, so that their stores stay equal.
                requests = bench.settings.keys // 2
                seen = bench.measured(server, requests if workload == "put" else 0,
                                      lambda: bench.client(server, workload, requests=requests))
                busy[server] += seen["seconds"]
                return {**seen, "calls": requests}
            found = bench.rounds(workload, servers, load, ["rate", "p99_us"])
            name = f"{workload}, 64 in flight"
            bench.add(name, found["rate"], "/s", 0.98)
            bench.add(name + ": p99", found["p99_us"], "µs", 1.03, smaller_is_better=True)
            bench.add(name + ": time of the loop for anchors", {
                side: 100 * counted(one, "anchor_seconds") / busy_seconds[one] for side, one in servers.items()},
                "%", limit=0.1)
            bench.add(name + ": trace for an event", {
                side: counted(one, "bytes") / max(counted(one, "events"), 1) for side, one in servers.items()},
                "bytes", limit=64)
