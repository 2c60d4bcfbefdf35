"""The benchmark's rows for a store that is larger than memory: one member under Kubernetes' load, through a restart, a
backup, a joining member, a compaction and a defragmentation. One product runs after the other."""

import contextlib
import json
import os
import re
import subprocess
import time
import urllib.request
from collections.abc import Callable, Iterator
from typing import Any

from tests.bench.kubernetes_rows import FIXED_RATE
from tests.bench.process_figures import AnonymousPeak, bytes_to_device, cpu_seconds, megabytes_on_disk
from tests.cgroup import memory_cgroup
from tests.integration.servers import Server, etcdctl
from tests.leftovers import temporary_directory
from tests.waiting import wait_until

POD_BYTES = 15_000
CACHE_SHARE = 16  # The store's size divided by --value-cache-bytes.
CAP_SHARE = 4  # The store's size divided by the memory of a member, with its page cache.
CAP_BYTES_MIN = 2 << 30
PATIENCE_SECONDS = 3_600
NEVER_MS = 1_000 * PATIENCE_SECONDS
EVENTS = ("a backup", "a joining member", "a compaction", "a defragmentation")
# The name, the unit, and the largest ratio to etcd that meets the target.
ROWS = (
    ("writing the store", "s", 1),
    *((name, "ms", 1) for name in ("writes: p50", "writes: p99", "writes: p99.9", "events: p50", "events: p99",
                                   "pages of 500 pods: p50")),
    ("CPU", "cores", 1),
    ("bytes written for a byte of values", "", 1),
    ("list of all pods", "s", 1),
    ("disk without the recorder", "MiB", 1),
    ("disk for the recorder", "MiB", None),
    ("restart to first answer", "s", 1),
    *((event, "s", 1) for event in EVENTS),
    *((f"writes: p99.9 beside {event}", "ms", 1) for event in EVENTS),
    ("disk at the end", "MiB", 1),
    ("anonymous memory, the most", "MiB", None),
    ("anonymous memory of the joining member, the most", "MiB", None),
    ("anonymous memory at the end", "MiB", None),
)


class Failed(Exception):
    """Why a step has no figure."""


class StoreRows:
    def __init__(self, bench: Any) -> None:
        self.bench = bench
        settings = bench.settings
        self.client = os.path.join(os.path.dirname(bench.load_client), "kubernetes_client")
        self.bytes = int(float(settings.values.get("gigabytes", 0.004 if settings.smoke else 8)) * 2**30)
        self.sizes = {"pods": self.bytes // 2 // POD_BYTES, "compact_ms": NEVER_MS, "lag_ms": NEVER_MS,
                      "rate": FIXED_RATE, **({"nodes": 50, "types": 4, "list_ms": 200} if settings.smoke else {})}
        self.seconds = 0.5 if settings.smoke else 20
        self.figures: dict[str, float | str] = {}
        self.peer_disk: str | None = settings.values.get("peer-disk")
        # The files of all members stay until a product's last step, because removing them would disturb the load.
        self.directories = contextlib.ExitStack()

    def run(self) -> None:
        found = {side: self.measure(side) for side in self.bench.binaries}
        for name, unit, target in ROWS:
            self.bench.add(f"{self.bytes / 2**30:.3g} GiB: {name}", {side: found[side][name] for side in found}, unit,
                           target, smaller_is_better=True)
        for event in EVENTS:
            pairs = {side: (found[side][f"writes: p99.9 beside {event}"], found[side]["writes: p99.9"])
                     for side in found}
            self.bench.add(f"p99.9 beside {event}, against that without",
                           {side: beside if isinstance(beside, str) else beside / float(alone)
                            for side, (beside, alone) in pairs.items()}, "times", limit=2)

    def measure(self, side: str) -> dict[str, float | str]:
        self.figures = {}
        with self.directories, self.member(side, "m1") as member:
            member.start()
            with AnonymousPeak(member) as peak:
                for name, step in (("writing the store", self.fill), ("the load alone", self.run_alone),
                                   ("list of all pods", self.list), ("restart", self.restart),
                                   *zip(EVENTS, (self.back_up, lambda one: self.join(side, one), self.compact,
                                                 self.defragment), strict=True)):
                    self.beside(name, step, member) if name in EVENTS else step(member)
                    print(f"  {side}: {name}: done, with {peak.take() / 2**20:.0f} MiB of anonymous memory", flush=True)
                self.figures["anonymous memory, the most"] = peak.most / 2**20
            self.figures["anonymous memory at the end"] = member.resident("RssAnon") / 2**20
            self.figures["disk at the end"] = megabytes_on_disk(member.data_directory)
        # The other product may take an hour, or fail.
        print(f"  {side}: {json.dumps({name: self.figures[name] for name, *_ in ROWS})}", flush=True)
        return self.figures

    @contextlib.contextmanager
    def member(self, side: str, name: str, disk: str | None = None) -> Iterator[Server]:
        flags = [f"--quota-backend-bytes={4 * self.bytes + 2**30}"]
        if side == self.bench.sides[0]:
            flags.append(f"--value-cache-bytes={min(self.bytes // CACHE_SHARE, 512 << 20)}")
        parent = self.directories.enter_context(temporary_directory(dir=disk or self.bench.scratch))
        # Another disk may be in memory, and its files would count against the cap.
        with memory_cgroup(max(self.bytes // CAP_SHARE, CAP_BYTES_MIN) + (2 * self.bytes if disk else 0)) as group:
            wrapper = group.wrapper if group else []
            if not wrapper and name == "m1":
                print(f"  {side}: no cgroup caps the page cache", flush=True)
            member = self.bench.server(side, parent, arguments=flags, name=name, wrapper=wrapper)
            try:
                yield member
            finally:
                member.kill()

    def load(self, member: Server, phase: str, **numbers: int) -> subprocess.Popen[str]:
        words = [f"{name}={number}" for name, number in {**self.sizes, **numbers}.items()]
        return subprocess.Popen([self.client, member.endpoint, phase, *words], stdout=subprocess.PIPE,
                                stderr=subprocess.PIPE, text=True)

    @staticmethod
    def seen_by(load: subprocess.Popen[str]) -> dict[str, Any]:
        out, err = load.communicate(timeout=PATIENCE_SECONDS)
        seen: dict[str, Any] = json.loads(out) if load.returncode == 0 else {"errors": 1, "first_error": err.strip()}
        if seen["errors"]:
            raise Failed(seen["first_error"])
        return seen

    @staticmethod
    def control(member: Server, *words: str) -> str:
        code, out, err = etcdctl(member.endpoint, f"--command-timeout={PATIENCE_SECONDS}s", *words,
                                 seconds=PATIENCE_SECONDS)
        if code != 0:
            raise Failed(err.strip())
        return str(out)

    def status(self, member: Server) -> Any:
        return json.loads(self.control(member, "endpoint", "status", "-w", "json"))[0]["Status"]

    def fill(self, member: Server) -> None:
        began = time.monotonic()
        for _ in range(2):
            self.seen_by(self.load(member, "fill"))
        self.figures["writing the store"] = time.monotonic() - began

    def run_alone(self, member: Server) -> None:
        assert member.process
        pid = member.process.pid
        # The first run lets the work end that the fill has left.
        self.seen_by(self.load(member, "run", milliseconds=int(self.seconds * 250)))
        before = cpu_seconds(pid), bytes_to_device(member.directory, [pid])
        seen = self.seen_by(self.load(member, "run", milliseconds=int(self.seconds * 1000)))
        for name, kind in (("writes", "writes"), ("events", "events"), ("pages of 500 pods", "lists")):
            self.figures |= {f"{name}: {percentile}": value for percentile, value in seen[kind].items()}
        self.figures["CPU"] = (cpu_seconds(pid) - before[0]) / self.seconds
        written = bytes_to_device(member.directory, [pid]) - before[1]
        self.figures["bytes written for a byte of values"] = written / seen["value_bytes"]
        self.figures["disk without the recorder"] = disk = megabytes_on_disk(member.data_directory, has_recorder=False)
        self.figures["disk for the recorder"] = megabytes_on_disk(member.data_directory) - disk

    def list(self, member: Server) -> None:
        self.figures["list of all pods"] = self.seen_by(self.load(member, "list"))["lists"]["p50"] / 1e3

    def restart(self, member: Server) -> None:
        member.terminate(seconds=PATIENCE_SECONDS)
        began = time.monotonic()
        member.start(wait=False).wait_ready(seconds=PATIENCE_SECONDS)
        self.figures["restart to first answer"] = time.monotonic() - began

    def beside(self, event: str, step: Callable[[Server], None], member: Server) -> None:
        """Runs the load during the step, and for at least as long as it ran alone."""
        load = self.load(member, "run", milliseconds=NEVER_MS)
        try:
            revision = self.status(member)["header"]["revision"]
            wait_until(lambda: self.status(member)["header"]["revision"] != revision or load.poll() is not None, 3_600,
                       interval=0.05)
            began = time.monotonic()
            step(member)
            self.figures[event] = time.monotonic() - began
            time.sleep(max(0, began + self.seconds - time.monotonic()))
        finally:
            load.terminate()
        try:
            self.figures[f"writes: p99.9 beside {event}"] = self.seen_by(load)["writes"]["p99.9"]
        except Failed as reason:
            self.figures[f"writes: p99.9 beside {event}"] = str(reason)

    def back_up(self, member: Server) -> None:
        """The file would go to another machine, so it is only counted."""
        with subprocess.Popen(["curl", "-sS", "--http2-prior-knowledge", "-H", "content-type: application/grpc", "-H",
                               "te: trailers", "--data-binary", "@-", "-o", os.devnull, "-w", "%{size_download}",
                               f"http://{member.endpoint}/etcdserverpb.Maintenance/Snapshot"],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as call:
            if int(call.communicate(bytes(5))[0]) < self.bytes * 0.9:
                raise Failed("the backup is too short")

    def join(self, side: str, member: Server) -> None:
        with self.member(side, "m2", self.peer_disk) as learner:
            added = self.control(member, "member", "add", learner.name, "--learner", f"--peer-urls={learner.peer_url}",
                                 "-w", "json")
            learner.initial_cluster += "," + member.initial_cluster
            # It would have a machine of its own. Here it gets the CPU time that the member and its clients leave.
            # Beside other tests, none may be left.
            if not self.bench.settings.smoke:
                learner.wrapper = [*learner.wrapper, "chrt", "--idle", "0"]
            learner.arguments.append("--initial-cluster-state=existing")
            revision = self.status(member)["header"]["revision"]
            with AnonymousPeak(learner.start(wait=False)) as peak:
                wait_until(lambda: self.has_reached(learner, revision), 86_400, interval=0.2)
                self.figures["anonymous memory of the joining member, the most"] = peak.most / 2**20
            self.control(member, "member", "remove", f"{json.loads(added)['member']['ID']:x}")

    def has_reached(self, learner: Server, revision: int) -> bool:
        assert learner.process
        if learner.process.poll() is not None:
            raise Failed(learner.log()[-2_000:])
        # Starting etcdctl five times a second would delay the load.
        url = f"http://{learner.endpoint}/metrics"
        with contextlib.suppress(OSError), urllib.request.urlopen(url, timeout=2) as page:
            found = re.search(rb"^etcd_debugging_mvcc_current_revision (\S+)", page.read(), re.MULTILINE)
            return found is not None and float(found[1]) >= revision
        return False

    def compact(self, member: Server) -> None:
        """Keeps the last 200 revisions, so that no watcher is canceled."""
        self.control(member, "compact", "--physical", str(self.status(member)["header"]["revision"] - 200))

    def defragment(self, member: Server) -> None:
        self.control(member, "defrag")
