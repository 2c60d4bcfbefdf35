"""The benchmark's rows for Kubernetes' load: three members with mutual TLS, one product after the other."""

import contextlib
import functools
import json
import os
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from tests.bench.calibration import highest_rate
from tests.bench.cluster_rows import end
from tests.bench.failures import Failed, attempt, cells, medians
from tests.bench.process_figures import Peak, bytes_to_device, cpu_seconds, megabytes_on_disk
from tests.integration.authority import Authority
from tests.integration.servers import HOST, Cluster, free_ports

FIXED_RATE = 650  # Writes a second of a cluster of 5,000 nodes.
P99_MAX_MS = 100
COMPACTION_MS = 300_000  # Kubernetes' interval.
OnBegin = Callable[[], None] | None  # It is called when all apiservers are connected and watch.
# The name, the unit, and the largest ratio to etcd that meets the target.
ROWS = (
    *((f"{kind}: {percentile}", "ms", 1) for kind, percentiles in (
        ("writes", ("p50", "p99", "p99.9")), ("events", ("p50", "p99")), ("pages of 500 pods", ("p50",)))
      for percentile in percentiles),
    ("CPU of all members", "cores", 0.5),
    ("anonymous memory of a member", "MiB", 1),
    ("bytes written for a byte of values", "", 1),
    ("disk of a member without the recorder", "MiB", 1),
    ("disk of a member for the recorder", "MiB", None),
    ("list of all pods", "ms", 1),
    ("as 1.38: writes: p99", "ms", 1),
    ("as 1.38: consistent gets: p50", "ms", 1),
    ("as 1.38: CPU of all members", "cores", 0.5),
)
# Further conditions: the rate, the delay of each sync, and the target for the CPU. A third of the rate leaves etcd
# idle CPU on two cores. A saturated server batches its writes, which makes each one cheaper.
CONDITIONS = ((FIXED_RATE, 0.002, 0.4), (FIXED_RATE // 3, 0, 0.5), (FIXED_RATE // 3, 0.002, 0.4))


class KubernetesRows:
    def __init__(self, bench: Any) -> None:
        self.bench = bench
        settings = bench.settings
        self.client = os.path.join(os.path.dirname(bench.load_client), "kubernetes_client")
        self.sizes = ({"nodes": 50, "pods": 50, "types": 4, "list_ms": 200, "status_ms": 200, "compact_ms": 200}
                      if settings.smoke else {"pods": 2_000 if settings.quick else 10_000})
        self.fixed_seconds = 0.5 if settings.smoke else 10 if settings.quick else 30
        self.trial_seconds = 2 if settings.quick else 6
        self.authority = Authority(bench.scratch)
        for name in ("member", "apiserver"):
            self.authority.issue(name, (f"IP:{HOST}", "IP:127.0.0.1"))  # Members call from the second one.
        self.certificate = Path(bench.scratch, "apiserver.both")
        self.certificate.write_bytes(b"".join(Path(self.authority.path(f"apiserver.{kind}")).read_bytes()
                                              for kind in ("pem", "key")))

    def run(self) -> None:
        if self.bench.wanted("fast disk"):
            self.add_main_rows()
        for rate, delay, target in CONDITIONS[:1 if self.bench.settings.smoke else None]:
            if not self.bench.wanted(title := f"{rate} writes/s" + (f", syncs of {delay * 1e3:g} ms" if delay else "")):
                continue
            found = self.bench.in_turns(self.bench.sides, functools.partial(self.under_condition, rate, delay),
                                        min(3, self.bench.settings.rounds))
            for name, unit, most in (("writes: p50", "ms", 1), ("CPU of all members", "cores", target)):
                self.bench.add(f"{title}: {name}", medians(found, name), unit, most, smaller_is_better=True)

    def add_history_row(self) -> None:
        found = {side: attempt(self.most_memory, side) for side in self.bench.sides}
        self.bench.add("compaction every 5 minutes: anonymous memory of a member, the most", found, "MiB", 1,
                       smaller_is_better=True)

    def most_memory(self, side: str) -> float:
        """A compaction keeps the last interval, so the history is longest just before the second one."""
        interval = 200 if self.bench.settings.smoke else COMPACTION_MS
        with (self.filled_cluster(side) as (cluster, endpoints),
              Peak(lambda: max(member.resident("RssAnon") for member in cluster.members) / 2**20) as memory):
            self.say(f"{side}: {FIXED_RATE} writes a second for {2.1 * interval / 1e3:g} s")
            self.succeeding(endpoints, "run", rate=FIXED_RATE, milliseconds=int(2.1 * interval), lag_ms=600_000,
                            compact_ms=interval)
        return memory.most

    def add_main_rows(self) -> None:
        found = {side: attempt(self.measure, side) for side in self.bench.binaries}
        for name, unit, target in ROWS:
            self.bench.add(f"{FIXED_RATE} writes/s: {name}", cells(found, name), unit, target, smaller_is_better=True)
        if not self.bench.settings.smoke:
            self.bench.add(f"highest rate with p99 under {P99_MAX_MS} ms", cells(found, "rate"), "/s", 4)

    @contextlib.contextmanager
    def filled_cluster(self, side: str, delay: float = 0) -> Iterator[tuple[Cluster, str]]:
        cluster, endpoints = self.cluster(side)
        for member in cluster.members:
            member.wrapper = self.bench.slow_disk(delay)
        try:
            cluster.__enter__()
            self.say(f"{side}: filling the store")
            self.succeeding(endpoints, "fill")
            yield cluster, endpoints
        finally:
            end(cluster)

    def under_condition(self, rate: int, delay: float, side: str) -> dict[str, float]:
        with self.filled_cluster(side, delay) as (cluster, endpoints):
            return self.at_fixed_rate(cluster, endpoints, rate=rate)

    def measure(self, side: str) -> dict[str, Any]:
        figures: dict[str, Any] = {}
        with self.filled_cluster(side) as (cluster, endpoints):
            for prefix, minor in (("", 34), ("as 1.38: ", 38)):
                self.say(f"{side}: {prefix}{FIXED_RATE} writes a second for {self.fixed_seconds} s")
                found = attempt(self.at_fixed_rate, cluster, endpoints, minor)
                figures |= ({name: found for name, *_ in ROWS if name.startswith(prefix)} if isinstance(found, str)
                            else {prefix + name: one for name, one in found.items()})
            figures["list of all pods"] = attempt(lambda: self.succeeding(endpoints, "list")["lists"]["p50"])
            if not self.bench.settings.smoke:
                figures["rate"] = attempt(self.highest_rate, side, endpoints)
            return figures

    def cluster(self, side: str, members: int = 3) -> tuple[Cluster, str]:
        binary, authority = self.bench.binaries[side], self.authority
        has_http_port = self.bench.has_http_port(side)
        flags = [f"--quota-backend-bytes={8 << 30}"]
        for prefix in ("--", "--peer-"):
            flags += [*authority.flags("member", prefix), f"{prefix}client-cert-auth",
                      f"{prefix}trusted-ca-file={authority.path('ca.pem')}"]
        cluster = Cluster(binary, members, flags, peer_scheme="https",
                          directory=tempfile.mkdtemp(prefix=side + "-kubernetes-", dir=self.bench.scratch))
        endpoints = [f"https://{HOST}:{port}" for port in free_ports(len(cluster.members))]
        for member, encrypted in zip(cluster.members, endpoints, strict=True):
            self.bench.listen_with_tls(member, encrypted, has_http_port)
            member.arguments.append(f"--advertise-client-urls={encrypted}")
        return cluster, ",".join(endpoints)

    def say(self, text: str) -> None:
        print(f"  {text}", flush=True)

    def load(self, endpoints: str, phase: str, on_begin: OnBegin = None, /, **numbers: int) -> dict[str, Any]:
        words = [f"{name}={number}" for name, number in {**self.sizes, **numbers}.items()]
        with subprocess.Popen(["timeout", "--foreground", "-sKILL", "900", self.client, endpoints, phase, *words],
                              bufsize=0, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                              env={**os.environ, "CLIENT_CERTIFICATE": str(self.certificate)}) as client:
            if on_begin and client.stdout and client.stdout.readline():
                on_begin()
            out, error = client.communicate()
        return json.loads(out) if client.returncode == 0 else {"errors": 1, "first_error": error.decode().strip()}

    def succeeding(self, endpoints: str, phase: str, on_begin: OnBegin = None, /, **numbers: int) -> dict[str, Any]:
        seen = self.load(endpoints, phase, on_begin, **numbers)
        if seen["errors"]:
            raise Failed(f"{phase}: {seen['first_error']}")
        return seen

    def at_fixed_rate(self, cluster: Cluster, endpoints: str, minor: int = 34,
                      rate: int = FIXED_RATE) -> dict[str, float]:
        members = cluster.members
        pids = [member.process.pid for member in members if member.process]
        before: list[float] = []

        def begin() -> None:
            before.extend((sum(map(cpu_seconds, pids)), bytes_to_device(self.bench.scratch, pids)))

        # Only a trial of a rate gives up when it is far behind.
        seen = self.succeeding(endpoints, "run", begin, rate=rate, milliseconds=int(self.fixed_seconds * 1000),
                               lag_ms=600_000, minor=minor)
        figures = {f"{name}: {percentile}": milliseconds
                   for name, kind in (("writes", "writes"), ("events", "events"), ("pages of 500 pods", "lists"),
                                      ("consistent gets", "gets"))
                   for percentile, milliseconds in seen[kind].items()}
        written = (bytes_to_device(self.bench.scratch, pids) - before[1]) / len(members)
        disks = [megabytes_on_disk(member.data_directory, has_recorder=False) for member in members]
        return figures | {
            "CPU of all members": (sum(map(cpu_seconds, pids)) - before[0]) / self.fixed_seconds,
            "anonymous memory of a member": max(member.resident("RssAnon") for member in members) / 2**20,
            "bytes written for a byte of values": written / seen["value_bytes"],
            "disk of a member without the recorder": max(disks),
            "disk of a member for the recorder": max(
                megabytes_on_disk(member.data_directory) - disk for member, disk in zip(members, disks, strict=True))}

    def highest_rate(self, side: str, endpoints: str) -> int:
        def holds(rate: int) -> bool:
            seen = self.load(endpoints, "run", rate=rate, milliseconds=self.trial_seconds * 1000)
            worst = 0 if seen["errors"] else max(seen[kind]["p99"] for kind in ("writes", "events"))
            self.say(f"{side}: {rate} writes a second: {seen['first_error'] or f'p99 {worst:.0f} ms'}")
            return not seen["errors"] and worst < P99_MAX_MS

        return highest_rate(FIXED_RATE, holds)
