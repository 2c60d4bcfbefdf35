"""Starts real servers for the integration tests: MetaStore and Debian's etcd, on ports chosen by the kernel, each in
its own directory. No server outlives its `with` block."""

import atexit
import collections
import contextlib
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import unittest
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from tests.integration.checker import Checker
from tests.leftovers import remove_directory, temporary_directory
from tests.waiting import READY_SECONDS, wait_until

# Both engines behave the same, so tests that need no storage run on both.
ENGINE = os.environ.get("METASTORE_TEST_ENGINE", "lmdb")
KEEPS_STATE = ENGINE != "memory"


def needs_storage(test):
    """The test exists only for the engine that stores data. That is no skip, because the other engine's run has it."""
    return test if KEEPS_STATE else None


def needs_no_storage(test):
    return None if KEEPS_STATE else test


# Each test process has its own loopback address, so no other process can take a port before the server listens on it.
HOST = f"127.{1 + (os.getpid() >> 16) % 254}.{(os.getpid() >> 8) % 256}.{1 + os.getpid() % 254}"
# Python, curl and gRPC would send their requests for these addresses to the user's proxy.
os.environ["no_proxy"] = ",".join([HOST, "127.0.0.1", "localhost", urllib.request.getproxies().get("no", "::1")])


# The kernel may choose a port again while its server has not started yet, or is down.
_recent_ports: collections.deque[int] = collections.deque(maxlen=1_000)


def free_ports(count):
    """Ports chosen by the kernel, and not by a recent call."""
    ports: list[int] = []
    while len(ports) < count:
        with socket.socket() as one:
            one.bind((HOST, 0))
            if (port := one.getsockname()[1]) not in _recent_ports:
                _recent_ports.append(port)
                ports.append(port)
    return ports


def children_of(pid: int) -> list[int]:
    return [int(child) for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


def is_writing_log(pid: int) -> bool:
    """Whether a thread of the log is awake in the process or a descendant. Logging a line wakes those threads."""
    for task in Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(OSError):
            if re.search(rb"\(log-output\) [RDt]", (task / "stat").read_bytes()):
                return True
    return any(map(is_writing_log, children_of(pid)))


class Server:
    """One member. `binary` is metastore or etcd; both take etcd's flags."""

    def __init__(self, binary, arguments=(), directory=None, wrapper=(), environment=None, name="m1", ports=None):
        self.binary = binary
        self.name = name
        self.arguments = list(arguments)
        if os.path.basename(binary) == "metastore" and ENGINE != "lmdb":
            self.arguments.insert(0, f"--engine={ENGINE}")
        self.wrapper = list(wrapper)
        self.environment = environment or {}
        self.owns_directory = directory is None
        self.directory = directory or tempfile.mkdtemp(prefix="metastore-test-")
        self.data_directory = os.path.join(self.directory, "data")
        self.log_path = os.path.join(self.directory, "log")
        self.client_port, self.peer_port = ports or free_ports(2)
        self.peer_listen_port = self.peer_port
        self.client_scheme = self.peer_scheme = "http"
        self.initial_cluster = f"{name}={self.peer_url}"
        self.process: Any = None
        self.checker: Checker | None = None
        self.members = [self]  # Of its cluster.

    @property
    def endpoint(self):
        return f"{HOST}:{self.client_port}"

    @property
    def peer_url(self):
        return f"{self.peer_scheme}://{HOST}:{self.peer_port}"

    def command(self):
        client, peer = f"{self.client_scheme}://{self.endpoint}", self.peer_url
        return self.wrapper + [
            self.binary, f"--name={self.name}", f"--data-dir={self.data_directory}",
            f"--listen-client-urls={client}", f"--advertise-client-urls={client}",
            f"--listen-peer-urls={self.peer_scheme}://{HOST}:{self.peer_listen_port}",
            f"--initial-advertise-peer-urls={peer}", f"--initial-cluster={self.initial_cluster}",
            "--initial-cluster-token=test"] + self.arguments

    def start(self, wait=True):
        environment = {k: v for k, v in os.environ.items() if not k.startswith(("ETCD_", "ETCDCTL_"))}
        environment.update(self.environment)
        with open(self.log_path, "ab") as log:
            # In a session of its own, Linux's autogroups would cancel its nice value and its scheduling policy.
            self.process = subprocess.Popen(self.command(), stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                            env=environment, cwd=self.directory, process_group=0)
        # With this variable, the simulator that it names checks each of our members until the end of its `with` block.
        simulator = os.environ.get("METASTORE_TEST_CHECKER")
        if simulator and self.checker is None and os.path.basename(self.binary) == "metastore":
            os.makedirs(self.data_directory, 0o700, exist_ok=True)
            self.checker = Checker(simulator, os.path.abspath(self.data_directory), self.directory)
            atexit.register(self.checker.__exit__)
        if wait:
            self.wait_ready()
        return self

    def wait_ready(self, health="/health", seconds=READY_SECONDS):
        def is_ready():
            if self.process.poll() is not None:
                raise AssertionError(f"{self.binary} exited with {self.process.returncode}:\n{self.log()}")
            try:
                with urllib.request.urlopen(f"http://{self.endpoint}{health}", timeout=1) as answer:
                    return json.load(answer)["health"] == "true"
            except (OSError, ValueError):
                return False
        wait_until(is_ready, seconds, interval=0.01, describe=lambda: f"{self.binary} is not ready:\n{self.log()}")

    def await_log(self) -> None:
        """A line may be written after the response that follows it. This waits for the lines logged so far."""
        with contextlib.suppress(OSError, AssertionError):
            wait_until(lambda: not (self.process and is_writing_log(self.process.pid)), 2, interval=0.001)

    def log(self):
        self.await_log()
        with open(self.log_path, errors="replace") as log:
            return log.read()

    def resident(self, key="VmRSS"):
        """Resident memory in bytes; with VmHWM its maximum."""
        with open(f"/proc/{self.process.pid}/status", encoding="ascii", errors="replace") as status:
            return next(int(line.split()[1]) << 10 for line in status if line.startswith(key + ":"))

    @contextlib.contextmanager
    def slow_syncs(self, seconds: float) -> Iterator[None]:
        """Meanwhile, each sync of the running server takes so much longer."""
        calls = "fsync,fdatasync"
        command = ["strace", "-f", "-o", os.devnull, "-e", f"trace={calls}", "-e",
                   f"inject={calls}:delay_exit={int(seconds * 1e6)}", "-p", str(self.process.pid)]
        with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as strace:
            try:
                if "attached" not in (line := strace.stderr.readline() if strace.stderr else ""):
                    raise unittest.SkipTest(f"strace cannot attach: {line.strip()}")
                yield
            finally:
                strace.terminate()
                strace.communicate()

    def signal(self, number):
        os.killpg(self.process.pid, number)

    def kill(self):
        if self.process and self.process.poll() is None:
            self.await_log()
            self.signal(signal.SIGKILL)
            self.process.wait()

    def terminate(self, seconds=10):
        self.signal(signal.SIGTERM)
        return self.process.wait(timeout=seconds)

    def __enter__(self):
        with contextlib.ExitStack() as on_failure:
            on_failure.push(self)
            self.start()
            on_failure.pop_all()
        return self

    def __exit__(self, *_):
        self.kill()
        checker, self.checker = self.checker, None
        if checker:
            print(f"{self.name}: {checker.finish()}", flush=True)
        if self.owns_directory:
            remove_directory(self.directory)


class InitSystem:
    """The socket that systemd would listen on."""

    def __init__(self, name):
        self.name = name
        self.heard = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.heard.bind(name.replace("@", "\0", 1))
        self.heard.settimeout(READY_SECONDS)

    def environment(self):
        return {"NOTIFY_SOCKET": self.name, "WATCHDOG_USEC": "200000"}

    def wait_for(self, state):
        while state not in self.heard.recv(4096).decode().splitlines():
            pass


class Cluster:
    """Several members on this machine that start as one cluster."""

    def __init__(self, binary, count=3, arguments=(), directory=None, peer_scheme="http"):
        """`directory` gets a folder for each member and is kept. By default each member has a temporary one."""
        ports = free_ports(2 * count)
        names = [f"m{i + 1}" for i in range(count)]
        folders = {name: directory and os.path.join(directory, name) for name in names}
        for folder in filter(None, folders.values()):
            os.makedirs(folder)
        self.members = [Server(binary, arguments, name=name, directory=folders[name], ports=ports[2 * i:2 * i + 2])
                        for i, name in enumerate(names)]
        for member in self.members:
            member.peer_scheme = peer_scheme
            member.members = self.members
        for member in self.members:
            member.initial_cluster = ",".join(f"{one.name}={one.peer_url}" for one in self.members)

    def status(self, member):
        """A member's status; None if it does not answer."""
        code, out, _ = etcdctl(member.endpoint, "--command-timeout=2s", "endpoint", "status", "-w", "json")
        return json.loads(out)[0]["Status"] if code == 0 else None

    def leader(self, among=None):
        """Waits until all members in `among` follow the same leader, and returns it. By default all members must."""
        members = among or self.members

        def find():
            statuses = [self.status(member) for member in members]
            # A member without a leader has no field `leader`.
            if all(statuses) and len({status.get("leader") for status in statuses}) == 1:
                for member, status in zip(members, statuses, strict=True):
                    if status["header"]["member_id"] == status.get("leader"):
                        return member
            return None
        return wait_until(find, describe=lambda: "no leader:\n" + "\n".join(one.log()[-2000:] for one in members))

    def __enter__(self):
        with contextlib.ExitStack() as on_failure:
            on_failure.push(self)
            for member in self.members:
                member.start(wait=False)
            for member in self.members:
                member.wait_ready()
            on_failure.pop_all()
        return self

    def __exit__(self, *_):
        with contextlib.ExitStack() as exits:
            for member in self.members:
                member.kill()
                exits.push(member)


@contextlib.contextmanager
def small_disk(test, megabytes):
    """Mounts a small file system, which can be filled, enlarged and made read-only."""
    with temporary_directory() as place:
        mount = ["mount", "-t", "tmpfs", "-o", f"size={megabytes}m,mode=700", "metastore-test", place]
        mounted = subprocess.run(mount, capture_output=True, text=True, check=False)
        if mounted.returncode != 0:
            test.skipTest(f"no file system can be mounted here: {mounted.stderr.strip()}")
        try:
            yield place
        finally:
            subprocess.run(["umount", "--lazy", place], check=True)


def version_of(program: str) -> tuple[int, ...]:
    return tuple(map(int, re.findall(r"\d+", subprocess.check_output([program, "--version"], text=True))[:3]))


def etcd_programs(path):
    """The paths of etcd, etcdctl and etcdutl. `path` is a Go module that has them as tools, or a server. Debian's
    etcdctl stands in for the tools that do not lie beside that server."""
    if not os.path.isdir(path):
        beside = [os.path.join(os.path.dirname(path), name) for name in ("etcdctl", "etcdutl")]
        return path, *(tool if os.path.exists(tool) else "etcdctl" for tool in beside)
    if not shutil.which("go"):
        raise unittest.SkipTest("etcd's current tools need a Go toolchain")
    tools = [["go", "-C", path, "tool", "-n", tool] for tool in ("server", "etcdctl", "etcdutl")]
    # The first call builds a tool, and only the second one is sure to name the file in Go's cache.
    return tuple(subprocess.check_output(tool, text=True).strip() for tool in tools * 2)[3:]


def etcdctl(endpoint, *arguments, stdin="", seconds=20):
    """Runs Debian's etcdctl and returns (exit status, stdout, stderr)."""
    environment = {k: v for k, v in os.environ.items() if not k.startswith("ETCDCTL_")}
    done = subprocess.run(["etcdctl", f"--endpoints={endpoint}", *arguments], input=stdin, capture_output=True,
                          text=True, timeout=seconds, env=environment, check=False)
    return done.returncode, done.stdout, done.stderr


def ids(member):
    """Maps names to hexadecimal ids, as `member` knows them. Members that have not started have a peer URL as name."""
    code, out, err = etcdctl(member.endpoint, "member", "list", "-w", "json")
    assert code == 0, err
    return {one.get("name") or one["peerURLs"][0]: f"{one['ID']:x}" for one in json.loads(out)["members"]}


def roll_back(*members):
    """Copies the directories of the members, writes through them, and leaves them stopped on the copies."""
    for member in members:
        member.kill()
    for member in members:
        shutil.copytree(member.data_directory, member.data_directory + ".copy")
        member.start(wait=False)
    for member in members:
        member.wait_ready()
        for number in range(5):
            assert etcdctl(member.endpoint, "put", f"forgotten/{number}", "v")[0] == 0
    for member in members:
        member.kill()
    for member in members:
        shutil.rmtree(member.data_directory)
        os.rename(member.data_directory + ".copy", member.data_directory)


def eventually(command, expected=""):
    """Repeats `command` while it fails with `expected`."""
    results = []

    def is_final():
        results.append(command())
        code, _, err = results[-1]
        return code == 0 or expected not in err
    wait_until(is_final, interval=0.05, describe=lambda: results[-1])
    return results[-1]
