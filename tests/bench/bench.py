"""Compares a MetaStore member with etcd: the same load on both in turns, both with fsync, in fresh directories. Reports
the median of the rounds. Prints a table and writes it as JSON. Where one member serves calls, the floor
(floor_server.cc) takes its turns too.

Usage: bench.py METASTORE ETCD LOAD_CLIENT
                [kubernetes | history | apiserver | field | store | age | recorder]
                [--quick | --smoke] [--only=WORD] [--gigabytes=N] [--peer-disk=DIRECTORY] [--json=PATH]
                [--against=NAME] [--days=N]

With --against, ETCD is another build of ours. Then rows have no targets, and those that got worse are marked.

A round counts only if every call succeeded (grpc-status 0, an answer of the right size), the revision rose by exactly
the number of puts, and the kernel wrote at least the puts' bytes to disk for this server. Before anything is measured,
strace shows once that each acknowledged put had its own fdatasync. If a server fails, its cells name the cause.
"""

import contextlib
import functools
import json
import os
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from tests.bench.age_rows import add_age_rows
from tests.bench.apiserver_rows import ApiserverRows
from tests.bench.calibration import requests_for
from tests.bench.cluster_rows import ClusterRows
from tests.bench.core_rows import CoreRows
from tests.bench.failures import Failed, attempt, attempt_each, cells, medians
from tests.bench.field_rows import FieldRows
from tests.bench.floor import FLOOR, FloorServer
from tests.bench.kubernetes_rows import KubernetesRows
from tests.bench.large_value_rows import add_large_value_rows
from tests.bench.login_rows import add_login_rows
from tests.bench.noise import verdict
from tests.bench.process_figures import (bytes_to_disk, children_cpu_seconds, cpu_seconds, megabytes_on_disk,
                                         resident_megabytes)
from tests.bench.quiet_rows import QuietRows
from tests.bench.recorder_rows import SIDES, add_recorder_rows
from tests.bench.store_rows import AMPLE, StoreRows
from tests.bench.table import are_numbers, print_head, print_row
from tests.bench.tls_rows import add_tls_rows
from tests.integration.servers import Server
from tests.leftovers import remove_directory, temporary_directory

VALUE_BYTES = 256
OURS, ETCD = "ours", "etcd"
COSTS = ("rate", "cpu_us", "client_busy")
QUIET_SYNC_US = 150
NEAR_FLOOR = 1.3  # A row whose CPU is at most so many times the floor's has met its targets.
BUSY_CLIENT = 0.8  # A load client that is on a CPU for this share of the time limits the rate.
# What runs in place of the usual rows.
PARTS = {"kubernetes": lambda bench: KubernetesRows(bench).run(), "store": lambda bench: StoreRows(bench).run(),
         "apiserver": lambda bench: ApiserverRows(bench).run(), "field": lambda bench: FieldRows(bench).run(),
         "recorder": add_recorder_rows, "age": add_age_rows,
         "history": lambda bench: KubernetesRows(bench).add_history_row()}


class Settings:
    def __init__(self, words):
        self.part = next((word for word in words if word in PARTS), None)
        self.quick = "--quick" in words
        self.smoke = "--smoke" in words
        self.values = values = dict(word[2:].split("=", 1) for word in words if word.startswith("--") and "=" in word)
        self.only = values.get("only", "")
        self.against = values.get("against")
        self.json = values.get("json", "build/bench.json")
        self.rounds = 1 if self.smoke else 3 if self.quick else 5
        self.seconds = 0.02 if self.smoke else 0.3 if self.quick else 1.0
        self.keys = 1_000 if self.smoke else 20_000 if self.quick else 100_000
        self.many_keys = 2_000 if self.smoke else 50_000 if self.quick else 1_000_000


# --- the machine -----------------------------------------------------------------------------------------------------

def first_in_line():
    """Gives both servers and the clients a higher priority than the machine's other work, if that is allowed."""
    try:
        os.setpriority(os.PRIO_PROCESS, 0, -15)
        return True
    except PermissionError:
        return False


def version_of(binary):
    """"3.7.5", from the first line of --version."""
    lines = subprocess.run([binary, "--version"], capture_output=True, text=True, check=True).stdout
    return lines.splitlines()[0].rsplit(" ", 1)[1]


def machine():
    return f"{os.cpu_count()} CPUs, load {os.getloadavg()[0]:.1f}"


def sync_us(path, syncs=40):
    """The median time to write 16 KiB durably over allocated blocks: the lower bound of a put."""
    block = b"x" * 16_384
    descriptor = os.open(path, os.O_RDWR | os.O_CREAT, 0o600)
    try:
        if os.fstat(descriptor).st_size < syncs * len(block):
            os.pwrite(descriptor, block * syncs, 0)
            os.fsync(descriptor)
        taken = []
        for number in range(syncs):
            os.pwrite(descriptor, block, number * len(block))
            began = time.perf_counter()
            os.fdatasync(descriptor)
            taken.append(time.perf_counter() - began)
    finally:
        os.close(descriptor)
    return statistics.median(taken) * 1e6


# --- load ------------------------------------------------------------------------------------------------------------

def field(number, value):
    return bytes([number << 3 | 2, len(value) & 127 | 128, len(value) >> 7]) + value


class Bench:
    def __init__(self, binaries, load_client, settings, scratch):
        self.binaries = binaries
        self.sides = tuple(binaries)
        self.our_sides = [side for side in binaries if side != ETCD]
        self.columns = [f"etcd {version_of(binaries[side])}" if side == ETCD else side for side in binaries]
        self.third = {None: FLOOR, "apiserver": FLOOR, "store": AMPLE}.get(settings.part, "")  # A further column.
        self.keys_of = {}  # By server, where it is not the settings' number.
        self.load_client = load_client
        self.settings = settings
        self.scratch = scratch
        self.rows = []
        self.encrypted = {}  # The endpoints of servers that are called with TLS.
        self.certificates = {}  # The client's certificate and key, for servers that require them.
        self.rejected = []
        self.groups: set[str] = set()  # Those that --only can choose.
        self.sync_times = []

    def await_quiet(self):
        """Waits briefly until other work on the machine has passed, and records how long a sync takes now. On busy CPUs
        a sync may take 4 ms instead of 50 µs, and a put would measure that."""
        until = time.monotonic() + (0 if self.settings.smoke else 3)
        while True:
            took = sync_us(os.path.join(self.scratch, "syncs"))
            if took < QUIET_SYNC_US or time.monotonic() > until:
                break
            time.sleep(0.1)
        self.sync_times.append(took)

    def server(self, side, parent=None, **more):
        directory = tempfile.mkdtemp(prefix=side + "-", dir=parent or self.scratch)
        if side == FLOOR:
            return FloorServer(os.path.join(os.path.dirname(self.load_client), "floor_server"), directory=directory,
                               **more)
        return Server(self.binaries[side], directory=directory, **more)

    @contextlib.contextmanager
    def servers(self, has_floor: bool = False, **more: Any) -> Iterator[dict[str, Server]]:
        """One server for each side, not yet started."""
        sides = (*self.sides, FLOOR) if has_floor else self.sides
        servers = {side: self.server(side, **more) for side in sides}
        try:
            yield servers
        finally:
            for server in servers.values():
                server.kill()
                remove_directory(server.directory)

    def filled(self, servers: dict[str, Server], **numbers: int) -> dict[str, Server | str]:
        """Starts and fills the servers."""
        def fill(server: Server) -> Server:
            self.client(server.start(), "fill", **numbers)
            return server
        return attempt_each(servers, fill)

    def slow_disk(self, seconds: float) -> list[str]:
        """The wrapper of a server whose syncs take so much longer."""
        return [os.path.join(os.path.dirname(self.load_client), "slow_disk"), f"{seconds * 1e6:.0f}"] if seconds else []

    @staticmethod
    def listen_with_tls(server: Server, encrypted: str, is_http_apart: bool) -> None:
        """Its own endpoint stays without TLS, for health checks."""
        plain = f"http://{server.endpoint}"
        server.arguments += ([f"--listen-client-urls={encrypted}", f"--listen-client-http-urls={plain}"]
                             if is_http_apart else [f"--listen-client-urls={encrypted},{plain}"])

    def has_http_port(self, side: str) -> bool:
        """etcd serves gRPC faster on a port without HTTP. Release 3.4 lacks the flag for that."""
        return self.has_flag(side, "--listen-client-http-urls")

    def has_range_stream(self, side: str) -> bool:
        return side != ETCD or [*map(int, version_of(self.binaries[side]).split(".")[:2])] >= [3, 7]

    def has_flag(self, side: str, flag: str) -> bool:
        usage = subprocess.run([self.binaries[side], "--help"], capture_output=True, text=True, check=False)
        return flag in usage.stdout + usage.stderr

    def client(self, server, workload, **numbers):
        numbers = {"keys": self.keys_of.get(server, self.settings.keys), "value": VALUE_BYTES, **numbers}
        words = [f"{name}={number}" for name, number in numbers.items()]
        return self.seen_by(self.load(server, workload, *words))

    def load(self, server, workload, *words):
        endpoint = self.encrypted.get(server, server.endpoint)
        own = {"CLIENT_CERTIFICATE": self.certificates[server]} if server in self.certificates else {}
        return subprocess.Popen([self.load_client, endpoint, workload, *words], stdout=subprocess.PIPE,
                                stderr=subprocess.PIPE, text=True, env=os.environ | own)

    def seen_by(self, load):
        try:
            out, err = load.communicate(timeout=900)
        finally:
            load.kill()
        if load.returncode != 0:
            raise Failed(err.strip() or f"the load client ended with {load.returncode}")
        seen = json.loads(out)
        if seen["errors"]:
            raise Failed(f"{seen['errors']} of {seen['done']} calls failed: {seen['first_error']}")
        return seen

    def measured(self, server, puts, load):
        """Runs load() and adds the server's CPU time to its result. Rejects a round that made other than `puts`
        puts."""
        pid = server.process.pid
        written = {one.process.pid: bytes_to_disk(one.process.pid) for one in server.members}
        before = cpu_seconds(pid), children_cpu_seconds(), time.monotonic()
        seen = load()
        seen["cpu_us"] = (cpu_seconds(pid) - before[0]) * 1e6 / seen["done"]
        if seen["revisions"] != puts:
            raise Failed(f"{puts} puts raised the revision by {seen['revisions']}")
        # Two followers can commit what their leader has not written yet.
        if max(bytes_to_disk(one) - former for one, former in written.items()) < puts * VALUE_BYTES:
            raise Failed("fewer bytes went to the disk than were put")
        seen["rate"] = seen["done"] / seen["seconds"]
        seen["client_busy"] = (children_cpu_seconds() - before[1]) / (time.monotonic() - before[2])
        return seen

    def revision_rise(self, server, load):
        """Runs load(), which does not use our own client, and adds how much the revision rose."""
        probe = subprocess.run(["etcdctl", f"--endpoints={server.endpoint}", "get", "/none", "-w", "json"],
                               capture_output=True, text=True, check=True, env={**os.environ, "ETCDCTL_API": "3"})
        before = json.loads(probe.stdout)["header"].get("revision", 0)
        seen = load()
        probe = subprocess.run(["etcdctl", f"--endpoints={server.endpoint}", "get", "/none", "-w", "json"],
                               capture_output=True, text=True, check=True, env={**os.environ, "ETCDCTL_API": "3"})
        seen["revisions"] = json.loads(probe.stdout)["header"].get("revision", 0) - before
        return seen

    def h2load(self, server, kind, in_flight, requests):
        key = b"/bench/h2load"
        message = field(1, key) + (field(2, b"v" * VALUE_BYTES) if kind == "Put" else b"")
        body = os.path.join(self.scratch, "body")
        with open(body, "wb") as file:
            file.write(b"\0" + len(message).to_bytes(4, "big") + message)
        done = subprocess.run(
            ["h2load", f"-n{requests}", "-c1", f"-m{in_flight}", "-d", body, "-H", "content-type: application/grpc",
             "-H", "te: trailers", f"http://{server.endpoint}/etcdserverpb.KV/{kind}"],
            capture_output=True, text=True, timeout=600, check=False)
        finished = re.search(r"finished in ([\d.]+)(us|ms|s),", done.stdout)
        counted = re.search(r"(\d+) succeeded, (\d+) failed, (\d+) errored", done.stdout)
        data = re.search(r"\((\d+)\) data$", done.stdout, re.M)
        if not (finished and counted and data) or int(counted[1]) != requests:
            raise Failed("h2load: " + (done.stdout + done.stderr)[-300:])
        # A failed call has no message, so the total would be too small.
        least = requests * (5 + 4 + (VALUE_BYTES if kind == "Range" else 0))
        if int(data[1]) < least:
            raise Failed(f"h2load got {data[1]} bytes of data, {least} are the least that all answers have")
        seconds = float(finished[1]) * {"us": 1e-6, "ms": 1e-3, "s": 1}[finished[2]]
        return {"done": requests, "seconds": seconds}

    # --- rows --------------------------------------------------------------------------------------------------------

    def add(self, metric, values, unit, target=None, smaller_is_better=False, limit=None, error=None, note="",
            minimum=None):
        """`values` by server: a number, or why there is none. `target` is a ratio, `limit` and `minimum` are for
        ours alone. `error` is two standard errors of the ratio."""
        one, other = self.sides
        row = {"metric": metric, "unit": unit, **values, "note": note}
        good = are_numbers(values[one], values[other]) and values[other] > 0
        ratio = values[one] / values[other] if good else None
        row["ratio"] = ratio
        if error is not None:
            row["error"] = error
        if self.settings.against:
            row["note"] = verdict(values[one], values[other], unit)
        elif target is not None:
            row["target"] = f"{'<=' if smaller_is_better else '>='} {target:g}x"
            row["met"] = ratio is not None and (ratio <= target if smaller_is_better else ratio >= target)
        elif limit is not None:
            row["target"] = f"<= {limit:g} {unit}"
            row["met"] = isinstance(values[one], (int, float)) and values[one] <= limit
        elif minimum is not None:
            row["target"] = f">= {minimum:g}"
            row["met"] = are_numbers(values[one]) and values[one] >= minimum
        self.rows.append(row)
        print_row(row, self.sides, self.third)

    def add_rate_and_cpu(self, load: str, found: dict[str, Any], rate: float | None, cpu: float | None) -> None:
        """`rate` and `cpu` are the targets."""
        ours, floor = found["cpu_us"][self.sides[0]], found["cpu_us"].get(FLOOR)
        busy = found["client_busy"][self.sides[0]]
        note = ""
        if are_numbers(ours, floor) and floor > 0:
            note = f"{ours / floor:.1f}x the floor" + (", which counts as met" if ours <= NEAR_FLOOR * floor else "")
            if ours < floor:
                note = "FAULT of the benchmark: the floor is dearer"
        self.add(load, found["rate"], "/s", rate,
                 note="the client limits it" if are_numbers(busy) and busy > BUSY_CLIENT else "")
        self.add(load + ": CPU", found["cpu_us"], "µs", cpu, smaller_is_better=True, note=note)

    def wanted(self, name):
        self.groups.add(name)
        return self.settings.only in name

    def in_turns(self, sides: Iterable[str], measure: Callable[[str], Any], rounds: int = 0) -> dict[str, list[Any]]:
        """The results of each side's rounds, or their failures. The order alternates, so that a drift of the machine
        favours no side."""
        found: dict[str, list[Any]] = {side: [] for side in sides}
        for number in range(rounds or self.settings.rounds):
            self.await_quiet()
            for side in sorted(found, reverse=number % 2 == 1):
                found[side].append(attempt(measure, side))
        return found

    def on_servers(self, servers: dict[str, Any], measure: Callable[[Any], Any]) -> dict[str, list[Any]]:
        """The same, where a server may have failed already."""
        return self.in_turns(servers, lambda side: one if isinstance(one := servers[side], str) else measure(one))

    def rounds(self, name, servers, load, figures):
        """Runs interleaved rounds. `load(server, requests)` runs one. Returns the medians of `figures`, by figure and
        server."""
        def calibrate(server: Server) -> Callable[[], Any]:
            once = functools.partial(load, server)
            return functools.partial(once, requests_for(self.settings.seconds, once))
        found = self.on_servers(attempt_each(servers, calibrate), lambda run: run())
        for side, results in found.items():
            counted = [one for one in results if not isinstance(one, str)]
            if len(counted) >= (self.settings.rounds + 1) // 2:
                self.rejected += [f"{name}, {side}: {one}" for one in results if isinstance(one, str)]
                found[side] = counted
        return {figure: medians(found, figure) for figure in figures}

    def calls(self, servers, workload, in_flight, writes=False, **numbers):
        def load(server, requests):
            return self.measured(server, requests if writes else 0, lambda: self.client(
                server, workload, requests=requests, in_flight=in_flight, seed=time.monotonic_ns(), **numbers))
        return self.rounds(workload, servers, load, [*COSTS, "p50_us", "p99_us"])

    def one_key(self, servers, kind, in_flight):
        def load(server, requests):
            return self.measured(server, requests if kind == "Put" else 0, lambda: self.revision_rise(
                server, lambda: self.h2load(server, kind, in_flight, requests)))
        return self.rounds("h2load " + kind, servers, load, COSTS)

    def unary_rows(self, servers):
        if self.wanted("h2load") and shutil.which("h2load"):
            for kind, target, cpu_target in (("Put", 5, 0.08), ("Range", 5, 0.06)):
                what = "put" if kind == "Put" else "linearizable range"
                for in_flight in (1, 64):
                    found = self.one_key(servers, kind, in_flight)
                    targets = (target, cpu_target) if in_flight == 64 else (None, None)
                    self.add_rate_and_cpu(f"{what}, {in_flight} in flight, h2load, one key", found, *targets)
        for workload, what, cpu_target in (("put", "put", 0.08), ("range", "linearizable range", 0.06)):
            if not self.wanted(workload):
                continue
            keys = f"{self.settings.keys} random keys"
            alone = self.calls(servers, workload, 1, writes=workload == "put")
            self.add(f"{what}, 1 in flight, {keys}: median", alone["p50_us"], "µs",
                     0.35 if workload == "put" else None, smaller_is_better=True)
            found = self.calls(servers, workload, 64, writes=workload == "put")
            self.add_rate_and_cpu(f"{what}, 64 in flight, {keys}", found, 5, cpu_target)
            self.add(f"{what}, 64 in flight, {keys}: p99", found["p99_us"], "µs")
            many = 20 if self.settings.smoke else 500
            found = self.calls(servers, workload, many, writes=workload == "put", connections=many)
            self.add_rate_and_cpu(f"{what}, one in flight on each of {many} connections", found, 4, 0.2)
        for workload, what, targets in (("txn_read", "txn, read-only, 64 in flight", (5, 0.06)),
                                        ("txn_write", "txn, read-write, 64 in flight", (5, 0.08)),
                                        ("list", f"list of 500 of {self.settings.keys}, 8 in flight", (20, 0.03))):
            if self.wanted(workload):
                found = self.calls(servers, workload, 8 if workload == "list" else 64, writes=workload == "txn_write")
                self.add_rate_and_cpu(what, found, *targets)

    def slow_disk_rows(self) -> None:
        if not self.wanted("slow_disk"):
            return
        with self.servers(has_floor=True, wrapper=self.slow_disk(0.002)) as servers:
            found = self.calls(self.filled(servers), "put", 64, writes=True)
            self.add_rate_and_cpu("put, 64 in flight, a sync takes 2 ms", found, 3, 0.1)

    def stream_rows(self, servers):
        for watchers, streams in (100, 10), (1_000, 10), (1_000, 1_000):
            if not self.wanted("watch"):
                continue
            name = f"watch fan-out to {watchers}" + (" streams" if streams == watchers else "")

            def load(server, events, watchers=watchers, streams=streams):
                seen = self.measured(server, events, lambda: self.client(
                    server, "watch", watchers=watchers, streams=streams, connections=10, requests=events,
                    in_flight=64 if watchers == 100 else 16))
                if seen["done"] != events * watchers:
                    raise Failed(f"{seen['done']} events of {events * watchers}")
                return seen | {"batch": seen["done"] / seen["responses"]}
            found = self.rounds(name, servers, load, [*COSTS, "p99_us", "batch"])
            self.add_rate_and_cpu(name + ", events", found, 5, 0.1)
            self.add(name + ": in a response", found["batch"], "events")
            self.add(name + ": p99", found["p99_us"], "µs", 0.3, smaller_is_better=True)
        for workload, what, targets in (("grant", "lease grant", (5, 0.08)),
                                        ("keep_alive", "lease keep-alive", (3, 0.2))):
            if self.wanted(workload):
                self.add_rate_and_cpu(f"{what}, 64 in flight", self.calls(servers, workload, 64), *targets)

    def memory_rows(self):
        """Loads one server at a time with many keys, then restarts them in turns."""
        if not self.wanted("memory"):
            return

        def fill(server: Server) -> dict[str, Any]:
            self.client(server.start(), "fill", keys=self.settings.many_keys, in_flight=8)
            fresh = resident_megabytes(server.process.pid)
            server.terminate(seconds=120)
            return {"server": server, "fresh": fresh, "disk": megabytes_on_disk(server.data_directory)}

        def restart(server: Server) -> dict[str, float]:
            began = time.monotonic()
            server.start(wait=False).wait_ready()
            seconds = time.monotonic() - began
            self.client(server, "range", requests=1, in_flight=1, keys=self.settings.many_keys)
            restarted = resident_megabytes(server.process.pid)
            server.terminate(seconds=120)
            return {"seconds": seconds, "restarted": restarted}
        with self.servers() as servers:
            filled = attempt_each(servers, fill)
            restarts = self.on_servers(cells(filled, "server"), restart)
        found = ({name: cells(filled, name) for name in ("fresh", "disk")}
                 | {name: medians(restarts, name) for name in ("restarted", "seconds")})
        keys = f"{self.settings.many_keys} keys"
        self.add(f"resident memory, {keys}, fresh", found["fresh"], "MiB", 0.5, smaller_is_better=True)
        self.add(f"resident memory, {keys}, restarted", found["restarted"], "MiB", 0.5, smaller_is_better=True)
        self.add(f"restart to first answer, {keys}", found["seconds"], "s", 0.25, smaller_is_better=True)
        self.add(f"on disk, {keys}", found["disk"], "MiB")

    def see_fsync(self, side):
        """Checks that each of some puts, one at a time, has its own fdatasync."""
        puts = 100
        summary = os.path.join(self.scratch, "strace-" + side)
        server = self.server(side, wrapper=["strace", "-f", "-c", "-e", "trace=fdatasync,fsync", "-o", summary])
        with server:
            self.client(server, "put", requests=puts, in_flight=1)
            server.terminate()
        with open(summary, encoding="utf-8") as lines:
            syncs = sum(int(count) for count in re.findall(r"^\s*\S+\s+\S+\s+\S+\s+(\d+)\s.*f(?:data)?sync$",
                                                           lines.read(), re.M))
        remove_directory(server.directory)
        if syncs < puts:
            raise SystemExit(f"bench: {side} acknowledged {puts} puts after {syncs} syncs: nothing to compare")
        return syncs

    def run(self):
        if not self.settings.smoke:
            os.sync()  # Else the disk would write the build's files during a round.
        syncs = {side: attempt(self.see_fsync, side) for side in self.binaries}
        print(f"{machine()}; {'first in line for a CPU (nice -15)' if first_in_line() else 'at the usual priority'}")
        print("100 puts, one at a time: " + ", ".join(f"syncs by {side}: {syncs[side]}" for side in syncs))
        print_head(self.columns, self.third)
        usual = (Bench.one_member_rows, Bench.slow_disk_rows, add_large_value_rows, add_tls_rows,
                 lambda bench: CoreRows(bench).run(), add_login_rows, Bench.memory_rows,
                 lambda bench: ClusterRows(bench).run(), lambda bench: QuietRows(bench).run())
        for add_rows in [PARTS[self.settings.part]] if self.settings.part else usual:
            if isinstance(cause := attempt(add_rows, self), str):
                self.add("the rest of these rows", dict.fromkeys(self.sides, cause), "")

    def one_member_rows(self):
        def warm(server: Server) -> Server:
            self.client(server, "put", requests=1, in_flight=1)
            return server
        with self.servers(has_floor=True) as servers:
            ready = attempt_each(self.filled(servers), warm)
            self.unary_rows(ready)
            self.stream_rows(ready)


def main():
    metastore, etcd, load_client = map(os.path.abspath, sys.argv[1:4])
    settings = Settings(sys.argv[4:])
    os.makedirs(os.path.dirname(os.path.abspath(settings.json)), exist_ok=True)
    # Next to the JSON file: the system's temporary directory may be in memory, where a sync costs nothing.
    with temporary_directory(prefix="bench-", dir=os.path.dirname(os.path.abspath(settings.json))) as scratch:
        binaries = {OURS: metastore, settings.against or ETCD: etcd}
        if settings.part == "recorder":
            binaries = dict.fromkeys(SIDES, metastore)
        bench = Bench(binaries, load_client, settings, scratch)
        before = machine()
        bench.run()
    if settings.only and not bench.rows:
        raise SystemExit(f"bench: --only={settings.only} matches none of: {'; '.join(sorted(bench.groups))}")
    syncs = sorted(bench.sync_times)
    if syncs:
        print(f"a sync of 16 KiB when a round began: {syncs[len(syncs) // 2]:.0f} µs in the median, "
              f"{syncs[0]:.0f} to {syncs[-1]:.0f}")
    if settings.against:
        worse = sum(bool(row["note"]) for row in bench.rows)
        print(f"{worse} of {len(bench.rows)} rows are worse than with {settings.against}")
    for line in bench.rejected:
        print("does not count: " + line)
    with open(settings.json, "w", encoding="utf-8") as file:
        json.dump({"at": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()), "machine": before,
                   "columns": bench.columns, "rounds": settings.rounds, "sync_us": syncs,
                   "rows": bench.rows, "rejected": bench.rejected}, file, indent=1)
    if settings.smoke:
        # These times are too short to be measured; only their presence is checked.
        missing = [row["metric"] for row in bench.rows
                   if any(isinstance(row.get(side), str) for side in (*bench.sides, bench.third))]
        if missing or not bench.rows or bench.rejected:
            raise SystemExit(f"bench: no figures for {missing}")


if __name__ == "__main__":
    main()
