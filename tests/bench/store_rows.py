"""The benchmark's rows for a store that is larger than memory: one member under Kubernetes' load, through a crash, a
hash, a backup, a joining member, a compaction, a defragmentation and a restore. One product runs after the other. etcd
runs a second time without the cap on its memory, because its operator would give it as much as its file takes."""

import contextlib
import functools
import json
import os
import re
import shutil
import signal
import subprocess
import time
import urllib.request
from collections.abc import Callable, Iterator
from typing import Any

from tests.bench.failures import Failed, attempt
from tests.bench.kubernetes_rows import FIXED_RATE
from tests.bench.process_figures import Peak, bytes_to_device, cpu_seconds, megabytes_on_disk
from tests.bench.table import are_numbers
from tests.cgroup import Cgroup, memory_cgroup
from tests.integration.servers import Server, etcdctl
from tests.leftovers import remove_directory, temporary_directory
from tests.waiting import wait_until

POD_BYTES = 15_000
CAP_BYTES = 2 << 30  # The memory of a member, with its page cache.
AMPLE = "no cap"
KILLED = "killed for lack of memory"
PATIENCE_SECONDS = 3_600
NEVER_MS = 1_000 * PATIENCE_SECONDS
EVENTS = ("a backup", "a joining member", "a compaction", "a defragmentation")
# By the step that measures them: the name, the unit, and the largest ratio to etcd that meets the target.
ROWS: dict[str, tuple[tuple[str, str, int | None], ...]] = {
    "writing the store": (("writing the store", "s", 1),),
    "the load alone": (
        *((name, "ms", 1) for name in ("writes: p50", "writes: p99", "writes: p99.9", "events: p50", "events: p99",
                                       "pages of 500 pods: p50")),
        ("CPU", "cores", 1),
        ("bytes written for a byte of values", "", 1),
        ("disk without the recorder", "MiB", 1),
        ("disk for the recorder", "MiB", None)),
    "list of all pods": (("list of all pods", "s", 1),),
    "a crash": (("restart after a kill, to the first answer", "s", 1),),
    "hashkv": (("hashkv", "s", 1),),
    **{event: ((event, "s", 1), (f"writes: p99.9 beside {event}", "ms", 1),
               *([("anonymous memory of the joining member, the most", "MiB", None)] if event == EVENTS[1] else []))
       for event in EVENTS},
    "the end": (("disk at the end", "MiB", 1), ("anonymous memory at the end", "MiB", None)),
    "a restore": (("restore of the compacted store", "s", 1), ("the same, to the first answer", "s", 1)),
    "peaks": (("anonymous memory, the most", "MiB", None), ("the log on disk, the most", "MiB", None)),
}


class StoreRows:
    def __init__(self, bench: Any) -> None:
        self.bench = bench
        settings = bench.settings
        self.client = os.path.join(os.path.dirname(bench.load_client), "kubernetes_client")
        self.bytes = int(float(settings.values.get("gigabytes", 0.004 if settings.smoke else 8)) * 2**30)
        self.sizes = {"pods": self.bytes // 2 // POD_BYTES, "compact_ms": NEVER_MS, "lag_ms": NEVER_MS,
                      "rate": FIXED_RATE, **({"nodes": 50, "types": 4, "list_ms": 200} if settings.smoke else {})}
        self.seconds = 0.5 if settings.smoke else 20
        self.figures: dict[str, Any] = {}
        self.peer_disk: str | None = settings.values.get("peer-disk")
        self.side = ""  # The one that runs.
        self.groups: list[Cgroup] = []
        # The files of a member stay until its step is over, because removing them would disturb the load.
        self.directories = contextlib.ExitStack()

    @property
    def is_ours(self) -> bool:
        return self.side in self.bench.our_sides

    def run(self) -> None:
        sides = (*self.bench.sides, AMPLE)
        found: dict[str, Any] = {side: self.measure(side) if self.bench.wanted(side) else {} for side in sides}
        for name, unit, target in (row for rows in ROWS.values() for row in rows):
            self.bench.add(f"{self.bytes / 2**30:.3g} GiB: {name}", {side: found[side].get(name) for side in found},
                           unit, target, smaller_is_better=True)
        for event in EVENTS:
            pairs = {side: (found[side].get(f"writes: p99.9 beside {event}"), found[side].get("writes: p99.9"))
                     for side in found}
            self.bench.add(f"p99.9 beside {event}, against that without",
                           {side: beside / alone if are_numbers(beside, alone) else None
                            for side, (beside, alone) in pairs.items()}, "times", limit=2)

    def measure(self, side: str) -> dict[str, Any]:
        self.side, self.figures = side, {}
        events = zip(EVENTS, (self.back_up, self.join, self.compact, self.defragment), strict=True)
        steps: dict[str, Callable[[Server], None]] = {
            "writing the store": self.fill, "the load alone": self.run_alone, "list of all pods": self.list,
            "a crash": self.restart, "hashkv": self.hash_keys,
            **{event: functools.partial(self.beside, event, step) for event, step in events},
            "the end": self.note_end, "a restore": self.restore}
        with temporary_directory(dir=self.bench.scratch) as parent, self.member("m1", parent) as member:
            wal = os.path.join(member.data_directory, "member", "wal")
            with (Peak(lambda: member.resident("RssAnon") / 2**20 if member.process else 0) as memory,
                  Peak(lambda: megabytes_on_disk(wal, has_recorder=False)) as log):
                for name, step in steps.items():
                    outcome = self.take(name, step, member)
                    print(f"  {side}: {name}: {outcome}, with {memory.take():.0f} MiB of anonymous memory and "
                          f"{log.take():.0f} MiB of log", flush=True)
            self.figures |= {"anonymous memory, the most": memory.most, "the log on disk, the most": log.most}
        # The other product may take an hour.
        print(f"  {side}: {json.dumps(self.figures)}", flush=True)
        return self.figures

    def take(self, name: str, step: Callable[[Server], None], member: Server) -> str:
        """A member that has died is started again for the next step."""
        def run() -> None:
            if not are_numbers(self.figures.get("writing the store", 0)):
                raise Failed("the store was not written")
            if not member.process or member.process.poll() is not None:
                member.start(wait=False).wait_ready(seconds=PATIENCE_SECONDS)
            self.await_idle_disk()
            with self.directories:
                step(member)
        kills = self.kills()
        if (cause := attempt(run)) is None:
            return "done"
        cause = KILLED if self.kills() > kills else cause
        for row, *_ in ROWS[name]:
            self.figures.setdefault(row, cause)
        return cause

    def await_idle_disk(self) -> None:
        """A disk may stall for a while after large files were written or removed."""
        if self.bench.settings.smoke:
            return
        os.sync()
        quiet_since = began = time.monotonic()
        while (now := time.monotonic()) < min(quiet_since + 2, began + 60):
            self.bench.await_quiet()
            quiet_since = time.monotonic() if time.monotonic() > now + 0.1 else quiet_since

    def kills(self) -> int:
        return sum(group.kills() for group in self.groups)

    @contextlib.contextmanager
    def member(self, name: str, parent: str, cap_bytes: int = CAP_BYTES) -> Iterator[Server]:
        side = self.bench.sides[0 if self.is_ours else 1]
        with contextlib.nullcontext() if self.side == AMPLE else memory_cgroup(cap_bytes) as group:
            if not group and self.side != AMPLE and name == "m1":
                print(f"  {side}: no cgroup caps the page cache", flush=True)
            member = self.bench.server(side, parent, arguments=[f"--quota-backend-bytes={4 * self.bytes + 2**30}"],
                                       name=name, wrapper=group.wrapper if group else [])
            self.groups += [group] if group else []
            try:
                yield member
            finally:
                member.kill()
                if group:
                    self.groups.remove(group)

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
        member.kill()
        logged = len(member.log())
        began = time.monotonic()
        member.start(wait=False).wait_ready(seconds=PATIENCE_SECONDS)
        self.figures["restart after a kill, to the first answer"] = time.monotonic() - began
        # MetaStore checks all values after its start, which would slow the next step.
        if self.is_ours and not self.bench.settings.smoke:
            wait_until(lambda: "checked all values on disk" in member.log()[logged:], PATIENCE_SECONDS, interval=0.5)
            print(f"  {self.side}: has checked its values after {time.monotonic() - began:.0f} s", flush=True)

    def hash_keys(self, member: Server) -> None:
        began = time.monotonic()
        self.control(member, "endpoint", "hashkv")
        self.figures["hashkv"] = time.monotonic() - began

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
        self.figures[f"writes: p99.9 beside {event}"] = self.seen_by(load)["writes"]["p99.9"]

    def back_up(self, member: Server) -> None:
        """The file would go to another machine, so it is only counted."""
        with subprocess.Popen(["curl", "-sS", "--http2-prior-knowledge", "-H", "content-type: application/grpc", "-H",
                               "te: trailers", "--data-binary", "@-", "-o", os.devnull, "-w", "%{size_download}",
                               f"http://{member.endpoint}/etcdserverpb.Maintenance/Snapshot"],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as call:
            if int(call.communicate(bytes(5))[0]) < self.bytes * 0.9:
                raise Failed("the backup is too short")

    def join(self, member: Server) -> None:
        parent = self.directories.enter_context(temporary_directory(dir=self.peer_disk or self.bench.scratch))
        # Another disk may be in memory, and its files would count against the cap.
        with self.member("m2", parent, CAP_BYTES + (2 * self.bytes if self.peer_disk else 0)) as learner:
            added = self.control(member, "member", "add", learner.name, "--learner", f"--peer-urls={learner.peer_url}",
                                 "-w", "json")
            learner.initial_cluster += "," + member.initial_cluster
            # It would have a machine of its own. Here it gets the CPU time that the member and its clients leave.
            # Beside other tests, none may be left.
            if not self.bench.settings.smoke:
                learner.wrapper = [*learner.wrapper, "chrt", "--idle", "0"]
            learner.arguments.append("--initial-cluster-state=existing")
            revision = self.status(member)["header"]["revision"]
            learner.start(wait=False)
            try:
                with Peak(lambda: learner.resident("RssAnon") / 2**20) as peak:
                    wait_until(lambda: self.has_reached(learner, revision), PATIENCE_SECONDS, interval=0.2)
            finally:
                self.control(member, "member", "remove", f"{json.loads(added)['member']['ID']:x}")
            self.figures["anonymous memory of the joining member, the most"] = peak.most

    def has_reached(self, learner: Server, revision: int) -> bool:
        assert learner.process
        if learner.process.poll() is not None:
            is_killed = learner.process.returncode == -signal.SIGKILL
            raise Failed(KILLED if is_killed else f"the joining member has exited:\n{learner.log()}")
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

    def note_end(self, member: Server) -> None:
        self.figures["anonymous memory at the end"] = member.resident("RssAnon") / 2**20
        self.figures["disk at the end"] = megabytes_on_disk(member.data_directory)

    def restore(self, member: Server) -> None:
        """From a file that is not in the page cache, and within the member's cap."""
        file = os.path.join(member.directory, "backup")
        self.control(member, "snapshot", "save", file)
        member.kill()
        remove_directory(member.data_directory)
        self.await_idle_disk()
        with open(file, "rb") as saved:
            os.posix_fadvise(saved.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        etcdutl = shutil.which("etcdutl", path=os.path.dirname(member.binary)) or shutil.which("etcdutl")
        flags = [flag for flag in member.command() if flag.startswith(("--name=", "--data-dir=", "--initial-"))]
        began = time.monotonic()
        done = subprocess.run([*member.wrapper, member.binary if self.is_ours else etcdutl or "etcdctl", "snapshot",
                               "restore", file, *flags], capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise Failed(f"the restore ends with {done.returncode}:\n{done.stderr}")
        self.figures["restore of the compacted store"] = time.monotonic() - began
        member.start(wait=False).wait_ready(seconds=PATIENCE_SECONDS)
        self.figures["the same, to the first answer"] = time.monotonic() - began
