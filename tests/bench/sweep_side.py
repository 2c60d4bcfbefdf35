"""One side of the sweep: the members of a group, the client that loads them, and what a row costs them.
sweep/main.go describes the client's protocol."""

import contextlib
import json
import os
import re
import select
import shutil
import signal
import subprocess
import threading
import time
import urllib.request
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

from tests.bench.failures import Failed
from tests.bench.process_figures import children_cpu_seconds, cpu_seconds
from tests.integration.servers import HOST, Cluster, Server, free_ports
from tests.leftovers import temporary_directory
from tests.waiting import wait_until

SETTLE_SECONDS = 1.3  # Both servers have written their checkpoint after this time.
STEP_SECONDS = 600  # A step that takes longer has hung.
INTERRUPTED = threading.Event()

type Group = dict[str, Any]  # As the client prints it.
type Row = dict[str, Any]
type Cost = dict[str, float]  # Of one operation, in one round. `count` is how many operations were timed.


@dataclass
class Program:
    name: str
    server: str
    tool: str
    flags: list[str]
    has_pages: bool = True


def write_keys(directory: str) -> None:
    """Makes KIND.pem, KIND.key and KIND.pub. One certificate serves the CA, the members and the user root."""
    for kind, key in ("ecdsa", "ec -pkeyopt ec_paramgen_curve:P-256"), ("rsa", "rsa:2048"):
        for command in (f"req -x509 -newkey {key} -nodes -keyout {kind}.key -out {kind}.pem -subj /CN=root -days 365 "
                        f"-addext subjectAltName=IP:{HOST} -addext keyUsage=critical,keyCertSign,digitalSignature",
                        f"pkey -in {kind}.key -pubout -out {kind}.pub"):
            run("openssl", *command.split(), directory=directory)


def run(*command: str, directory: str) -> None:
    done = subprocess.run(command, cwd=directory, capture_output=True, text=True, errors="replace",
                          timeout=STEP_SECONDS, process_group=0, check=False)
    if done.returncode != 0:
        raise Failed(f"{command[0]} has exited with {done.returncode}:\n{done.stdout}{done.stderr}")


class Side(contextlib.ExitStack):
    """Its processes and files end with its `with` block."""

    def __init__(self, program: Program) -> None:
        super().__init__()
        self.program = program
        self.running: list[Server] = []
        self.exited_cpu = 0.0  # The CPU seconds of tools, and of members that have exited.
        self.idle_cpu = 0.0  # The CPU seconds of an idle second.

    def set_up(self, group: Group, client: list[str], keys: str) -> None:
        """Then waits for the work that the setup has left, and measures an idle second."""
        self.directory = self.enter_context(temporary_directory())
        flags = ["--log-level=error", *(flag.replace("$KEYS", keys) for flag in group["flags"]), *self.program.flags]
        cluster = self.push(Cluster(self.program.server, group["members"], flags, self.directory))
        self.members = cluster.members
        for member in self.members:
            metrics_url, http_url = (f"http://{HOST}:{port}" for port in free_ports(2))
            member.arguments.append(f"--listen-metrics-urls={metrics_url}")
            if group["tls"]:
                # With TLS, a separate port for HTTP doubles etcd's rate.
                stem, http_url = os.path.join(keys, group["tls"]), http_url.replace("http", "https")
                member.client_scheme = "https"
                member.arguments += [f"--cert-file={stem}.pem", f"--key-file={stem}.key", "--client-cert-auth",
                                     f"--trusted-ca-file={stem}.pem", f"--listen-client-http-urls={http_url}"]
        grpc_url = f"{member.client_scheme}://{member.endpoint}"
        self.metrics_url = metrics_url if self.program.has_pages else ""
        # With its own process group, the client does not get a Ctrl-C, which would look like a failed row.
        self.client: Any = self.enter_context(subprocess.Popen(
            [*client, group["name"], grpc_url, http_url if group["tls"] else grpc_url, self.metrics_url, keys],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8", cwd=self.directory, process_group=0))
        self.callback(self.client.kill)
        self.step(kind="setup")
        self.sleep(2 * SETTLE_SECONDS)
        before = self.cpu()
        self.sleep(1)
        self.idle_cpu = min(self.cpu() - before, 0.005)

    def sleep(self, seconds: float) -> None:
        """Fails after a signal, or if a member has exited by itself."""
        if INTERRUPTED.wait(seconds):
            raise Failed("interrupted")
        for member in self.running:
            if (status := member.process.poll()) is not None:
                raise Failed(f"{self.program.name}: a member has exited with {status}:\n{member.log()}")

    def step(self, **fields: Any) -> float:
        """Has the client take a step, and fulfills its requests. Returns the seconds that the client took."""
        def has_response() -> bool:
            self.sleep(0)
            return bool(select.select([self.client.stdout], [], [], 0.1)[0])

        while True:
            os.write(self.client.stdin.fileno(), json.dumps(fields).encode() + b"\n")
            wait_until(has_response, STEP_SECONDS, interval=0, describe=lambda: f"{self.program.name}: no result")
            match json.loads(self.client.stdout.readline() or '["failed", "the client has exited"]'):
                case ["done", seconds]:
                    return seconds
                case ["failed", cause]:
                    self.sleep(0.1)  # A call can fail just before the member's exit is noticed.
                    raise Failed(f"{self.program.name}: {cause}")
                case request:
                    # One side at a time has a load, so no child of the other side ends meanwhile.
                    before = children_cpu_seconds()
                    self.fulfill(request)
                    self.exited_cpu += children_cpu_seconds() - before
                    fields = {}

    def fulfill(self, request: list[str]) -> None:
        match request:
            case ["start"]:
                self.running = [member.start(wait=False) for member in self.members]
            case ["stop", name]:
                for member in self.running:
                    member.signal(signal.Signals[name])
                    member.process.wait(STEP_SECONDS)
                self.running = []
            case ["erase"]:
                for member in self.members:
                    shutil.rmtree(member.data_directory)
            case ["restore", backup]:
                flags = filter(re.compile("--(name=|data-dir=|initial-)").match, self.members[0].command())
                run(self.program.tool, "snapshot", "restore", backup, *flags, directory=self.directory)
            case ["tool", *arguments]:
                run(self.program.tool, *arguments, directory=self.directory)
            case _:
                raise Failed(f"the client's request {request} is unknown")

    def cpu(self) -> float:
        return self.exited_cpu + sum(cpu_seconds(member.process.pid) for member in self.running)

    def syncs(self) -> float:
        """How often the last member has synced its log."""
        if not self.metrics_url:
            return 0
        with urllib.request.urlopen(self.metrics_url + "/metrics", timeout=STEP_SECONDS) as page:
            if found := re.search(rb"\netcd_disk_wal_fsync_duration_seconds_count (\S+)", page.read()):
                return float(found[1])
        raise Failed(f"{self.program.name}: the metrics have no count of syncs")

    def prepare(self, row: Row) -> None:
        if row["has_preparation"]:
            self.step(kind="prepare", row=row["name"])
            self.sleep(SETTLE_SECONDS)

    def load(self, row: Row, count_max: int, cpu_budget: float) -> tuple[int, Callable[[], Cost]]:
        """The limits end a row that has no fixed count. Returns the count of operations, and a function that waits for
        the checkpoint of a write and then returns the cost."""
        syncs, cpu = self.syncs(), self.cpu()
        count, wall, count_max = 0, 0.0, row["count"] or count_max
        # A row that mostly waits would take too long to use its CPU.
        while count == 0 or (count < count_max and self.cpu() - cpu < cpu_budget and wall < 20 * cpu_budget):
            batch = min(row["count"] or max(count // 2, 4 * row["in_flight"], 1), count_max - count)
            wall += self.step(kind="load", row=row["name"], first=count, count=batch)
            count += batch

        def cost() -> Cost:
            settling = SETTLE_SECONDS if row["is_write"] else 0
            self.sleep(settling)
            used = self.cpu() - cpu - self.idle_cpu * settling
            return {"cpu_us": max(used * 1e6, 1) / count, "wall_us": wall * 1e6 / count,
                    "syncs": max(self.syncs() - syncs, 0) / count, "count": count}
        return count, cost

    @contextlib.contextmanager
    def profile(self, path: str) -> Iterator[None]:
        pids = ",".join(str(member.process.pid) for member in self.running)
        with subprocess.Popen(["perf", "record", "-qg", "-F2000", "-o", path, "-p", pids], stderr=subprocess.PIPE,
                              text=True, process_group=0) as perf:
            try:
                time.sleep(1)
                yield
            finally:
                # perf has exited by itself if the row has restarted the members.
                perf.send_signal(signal.SIGINT)
                _, said = perf.communicate()
        if perf.returncode > 0:
            raise Failed(f"perf has exited with {perf.returncode}:\n{said}")
