"""The benchmark's rows for a member's age: the writes of a small Kubernetes cluster's day, in batched transactions. The
store never holds more than 10 MB. A member is young after three compactions."""

import json
import re
import time
from pathlib import Path
from typing import Any

from tests.bench.failures import Failed, attempt, cells
from tests.bench.process_figures import bytes_to_device, cpu_seconds
from tests.bench.table import are_numbers
from tests.integration.servers import Server, etcdctl

WRITES_A_DAY = 1_100_000
KEYS, VALUE_BYTES = 2_700, 1_800
YOUNG_ROUNDS = 3
MIB = 1 << 20
Figures = dict[tuple[str, str], float]


def ctl(server: Server, *words: str) -> str:
    status, output, error = etcdctl(server.endpoint, "--command-timeout=120s", *words, seconds=130)
    if status != 0:
        raise Failed(f"etcdctl {words[0]}: {error}")
    return str(output)


def status_of(server: Server) -> Any:
    return json.loads(ctl(server, "endpoint", "status", "-w", "json"))[0]["Status"]


def live(bench: Any, server: Server, rounds: int) -> Figures:
    pid = server.process.pid
    before, cpu = bytes_to_device(server.directory, [pid]), cpu_seconds(pid)
    for number in range(rounds):
        if number % 100 == 0:
            print(f"  compaction {number + 1} of {rounds}", flush=True)
        bench.client(server, "fill", keys=KEYS, value=VALUE_BYTES, in_flight=1)
        ctl(server, "compact", "--physical", str(status_of(server)["header"]["revision"]))
    written = bytes_to_device(server.directory, [pid]) - before
    return {("bytes to disk for a write", "bytes"): written / (rounds * KEYS),
            ("CPU for a write", "µs"): (cpu_seconds(pid) - cpu) * 1e6 / (rounds * KEYS)}


def settled_cpu(server: Server) -> float:
    """Waits for the end of work in the background, such as the check of values after a start."""
    before = -1.0
    while (now := cpu_seconds(server.process.pid)) > before + 0.03:
        before = now
        time.sleep(1.5)
    return now


def costs(server: Server) -> Figures:
    before = settled_cpu(server)
    ctl(server, "snapshot", "save", f"{server.directory}/backup")
    backup = cpu_seconds(server.process.pid) - before
    server.terminate(seconds=120)
    server.start(wait=False).wait_ready(seconds=600)
    restart = settled_cpu(server)
    file = next(path for name in ("db/data.mdb", "snap/db")
                if (path := Path(server.data_directory, "member", name)).exists())
    needs = re.findall(r'needs-at-most-bytes":(\d+)', server.log())
    return {("the engine's file", "MiB"): file.stat().st_size / MIB,
            ("dbSize after a restart", "MiB"): status_of(server)["dbSize"] / MIB,
            ("CPU of a backup", "ms"): backup * 1e3,
            ("CPU of a restart", "ms"): restart * 1e3,
            ("peak RSS at the start", "MiB"): server.resident("VmHWM") / MIB,
            ("needs-at-most-bytes", "MiB"): int(needs[-1]) / MIB if needs else 0}


def age(bench: Any, server: Server, rounds: int) -> Figures:
    figures = live(bench, server.start(), rounds) | costs(server)
    server.terminate(seconds=120)
    return figures


def add_age_rows(bench: Any) -> None:
    days = float(bench.settings.values.get("days", 1))
    young, aged = {}, {}
    with bench.servers() as servers:
        for side, server in servers.items():
            if side in bench.our_sides:
                server.arguments.append("--trace-size=8GiB")
            # The other side lives for a day at most.
            writes = WRITES_A_DAY * (days if side == bench.sides[0] else min(days, 1))
            young[side] = attempt(age, bench, server, YOUNG_ROUNDS)
            aged[side] = attempt(age, bench, server, max(1, round(writes / KEYS)))
            server.kill()
    ours, other = bench.sides
    for row in next((one for one in young.values() if not isinstance(one, str)), [("all figures", "")]):
        name, unit = row
        early, late = cells(young, row), cells(aged, row)
        bench.add(f"{name}, young", early, unit)
        has_limit = are_numbers(early[ours], late[other])
        bench.add(f"{name}, aged", late, unit, limit=round(max(2 * early[ours], late[other])) if has_limit else None)
