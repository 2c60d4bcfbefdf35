"""What the drill's operator works on: three members with mutual TLS and users, and the application that uses them."""

import contextlib
import dataclasses
import json
import os
import random
import re
import signal
import ssl
import subprocess
import tempfile
import time
import urllib.request
from collections import Counter
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, Self

from tests.integration.authority import Authority
from tests.integration.servers import HOST, Cluster, Server, etcdctl, free_ports
from tests.integration.switchboard import Switchboard
from tests.waiting import wait_until

PATIENCE_SECONDS = 90
# The operator waits so long after each member. A gRPC client redials only after a second.
SETTLE_SECONDS = 2


class Stuck(Exception):
    """A procedure cannot be finished."""


@dataclasses.dataclass
class Setup:
    server: str
    is_etcd: bool
    release: str | None  # The program that an upgrade begins with.
    draw: random.Random | None  # Draws the order of members.
    client: str = ""
    lease_seconds: int = 0


@dataclasses.dataclass
class Outcome:
    errors: dict[str, int]
    pause_ms: int
    paused: str
    elections: int
    lost: Counter[str] = dataclasses.field(default_factory=Counter)


def wait_for(what: str, condition: Callable[[], object], interval: float = 0.1) -> None:
    wait_until(condition, PATIENCE_SECONDS, interval=interval, describe=lambda: f"gave up waiting for {what}")


class Deployment(Cluster):
    """`members` has the members that the cluster lists. All files are in a new folder in `directory`."""

    def __init__(self, setup: Setup, directory: str, binary: str, peer_scheme: str, count: int = 3) -> None:
        self.setup = setup
        self.folder = Path(tempfile.mkdtemp(dir=directory))
        self.cleanup = contextlib.ExitStack()
        self.authority, self.next_authority = (Authority(self.folder, name) for name in ("ca1", "ca2"))
        # Go reads its CAs only once, so clients always trust both.
        self.trust(self.authority, self.next_authority, file="both.pem")
        self.trust(self.authority)
        self.issue_certificates()
        super().__init__(binary, count, self.tls_flags("--"), self.folder, peer_scheme)
        for member in self.members:
            member.client_scheme = "https"
            member.arguments += self.tls_flags("--peer-") if peer_scheme == "https" else []
        self.machines = len(self.members)
        self.outcome: Outcome

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as on_failure:
            on_failure.push(self)
            self.start(*self.members)
            self.write("password", "first")
            for command in ("user add root --no-password", "role add root", "user grant-role root root",
                            "user add app:first", "role add app", "user grant-role app app",
                            "role grant-permission app --prefix readwrite /app/", "auth enable"):
                self.ctl(*command.split(), done="already exists")
            self.start_application()
            on_failure.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self.cleanup.close()

    def start_application(self) -> None:
        with open(self.folder / "client.log", "w", encoding="utf-8") as log:
            self.client = self.cleanup.enter_context(subprocess.Popen(
                [self.setup.client, str(self.setup.lease_seconds), *self.endpoints()], cwd=self.folder, text=True,
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log))
        self.cleanup.callback(self.client.kill)

    def add_switchboard(self) -> None:
        """Requires: no member has been started."""
        self.network = self.cleanup.enter_context(Switchboard(self.members))

    def write(self, file: str, text: str) -> None:
        (self.folder / "next").write_text(text)
        os.replace(self.folder / "next", self.folder / file)

    def trust(self, *authorities: Authority, file: str = "trusted.pem") -> None:
        self.write(file, "".join((self.folder / f"{one.name}.pem").read_text() for one in authorities))

    def issue_certificates(self, seconds: int = 86_400) -> None:
        for name in ("member", "client", "root"):
            self.authority.issue(name, (f"IP:{HOST}", "IP:127.0.0.1", "DNS:server"), seconds)

    def tls_flags(self, prefix: str) -> list[str]:
        return [*self.authority.flags("member", prefix), f"{prefix}trusted-ca-file={self.folder}/trusted.pem",
                f"{prefix}client-cert-auth"]

    def endpoints(self) -> list[str]:
        return [f"https://{member.endpoint}" for member in self.members]

    def ask_client(self, *words: str) -> Any:
        assert self.client.stdin and self.client.stdout
        print(*words, file=self.client.stdin, flush=True)
        if not (line := self.client.stdout.readline()):
            raise Stuck("the client has exited: " + (self.folder / "client.log").read_text()[-1_500:])
        return json.loads(line)

    def announce_endpoints(self) -> None:
        self.ask_client("endpoints", *self.endpoints())

    def announce_members(self) -> None:
        """Updates the application's endpoints, and the flags for each member's next start."""
        self.announce_endpoints()
        for member in self.members:
            member.initial_cluster = self.initial_cluster()

    def initial_cluster(self) -> str:
        return ",".join(f"{member.name}={member.peer_url}" for member in self.members)

    def ctl(self, *words: str, at: Server | None = None, done: str | None = None, stdin: str = "") -> str:
        """Repeats etcdctl until it succeeds, as the runbooks do. `done` matches the error of a needless repetition."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        while True:
            status, output, error = etcdctl(f"https://{(at or self.members[0]).endpoint}",
                                            *self.authority.client_flags("root"), "--command-timeout=30s", *words,
                                            stdin=stdin, seconds=PATIENCE_SECONDS)
            if status == 0 or (done and re.search(done, error)):
                return str(output)
            if time.monotonic() > deadline:
                raise Stuck(f"etcdctl {' '.join(words)}: {error}")
            time.sleep(0.5)

    def status(self, member: Server) -> Any:
        return json.loads(self.ctl("endpoint", "status", "-w", "json", at=member))[0]["Status"]

    def revision(self) -> int:
        return int(json.loads(self.ctl("get", "/", "-w", "json"))["header"]["revision"])

    def id_of(self, member: Server) -> str:
        return f"{self.status(member)['header']['member_id']:x}"

    def in_order(self) -> list[Server]:
        """The order in which the operator takes the members: the leader last, unless a seed draws it."""
        if self.setup.draw:
            return self.setup.draw.sample(self.members, len(self.members))
        leader = self.leader()
        return sorted(self.members, key=lambda member: member is leader)

    def require_running(self, member: Server) -> None:
        if member.process.poll() is not None:
            raise Stuck(f"{member.name} has exited: {member.log()[-1_500:]}")

    def is_ready(self, member: Server) -> bool:
        self.require_running(member)
        context = ssl.create_default_context(cafile=self.folder / "both.pem")
        context.load_cert_chain(self.folder / "root.pem", self.folder / "root.key")
        try:
            with urllib.request.urlopen(f"https://{member.endpoint}/readyz", timeout=2, context=context):
                return True
        except OSError:
            return False

    def launch(self, member: Server) -> None:
        self.cleanup.push(member.start(wait=False))

    def start(self, *members: Server) -> None:
        for member in members:
            self.launch(member)
        self.await_ready(*members)

    def await_ready(self, *members: Server) -> None:
        wait_for(", ".join(member.name for member in members), lambda: all(map(self.is_ready, members)))

    def stop(self, member: Server) -> None:
        self.require_running(member)
        member.signal(signal.SIGTERM)
        self.await_exit(member)

    def kill(self, member: Server) -> None:
        self.require_running(member)
        member.kill()

    def await_exit(self, member: Server) -> None:
        if (status := member.process.wait(PATIENCE_SECONDS)) < 0 and status != -signal.SIGTERM:
            raise Stuck(f"{member.name} has crashed: {member.log()[-1_500:]}")

    def restart(self, member: Server) -> None:
        self.stop(member)
        self.start(member)
        self.announce_members()
        time.sleep(SETTLE_SECONDS)

    def add_member(self) -> None:
        self.machines += 1
        name = f"m{self.machines}"
        (self.folder / name).mkdir()
        flags = [*self.tls_flags("--"), *self.tls_flags("--peer-"), "--initial-cluster-state=existing"]
        member = Server(self.setup.server, flags, self.folder / name, name=name, ports=free_ports(2))
        member.client_scheme = member.peer_scheme = "https"
        self.ctl("member", "add", name, "--learner", f"--peer-urls={member.peer_url}", done="already exists")
        wait_for(f"all members to list {name}",
                 lambda: all(member.peer_url in self.ctl("member", "list", at=one) for one in self.members))
        self.members.append(member)
        member.initial_cluster = self.initial_cluster()
        self.launch(member)
        # A follower of etcd does not pass a certificate's user on to the leader.
        self.ctl("member", "promote", self.id_of(member), at=self.leader(), done="promote a learner member$")
        wait_for(name, lambda: self.is_ready(member))
        self.announce_members()
        time.sleep(SETTLE_SECONDS)

    def remove_member(self, member: Server) -> None:
        """The member is still running, and the application still uses it."""
        self.members.remove(member)
        self.ctl("member", "remove", self.id_of(member), done="member not found")
        self.await_exit(member)
        self.announce_members()

    @contextlib.contextmanager
    def measured(self) -> Iterator[None]:
        """Sets `outcome` to what the application notices meanwhile."""
        running = [member for member in self.members if member.process.poll() is None]
        term = self.status(self.leader(running))["raftTerm"]
        self.ask_client("begin")
        yield
        time.sleep(SETTLE_SECONDS)
        self.outcome = Outcome(**self.ask_client("end"), elections=self.status(self.leader())["raftTerm"] - term)

    def losses(self) -> Counter[str]:
        """The application checks one member. Equal hashes extend that to the others."""
        lost = Counter(self.ask_client("check"))
        command = ("endpoint", "hashkv", f"--rev={self.ask_client('watched')}")
        hashes = {self.ctl(*command, at=member).split(",")[1] for member in self.members}
        return lost + Counter({"diverged members": len(hashes) - 1})
