"""A program of tests/clients in the random drill, and its route to the members.

Its arguments are TTL URL..., and its working directory has the certificates. It puts two new keys a second under
PREFIX, watches PREFIX, and holds a lease unless TTL is 0. It judges nothing, and prints what it sees:

    put KEY REVISION        a put was acknowledged
    listed REVISION         it knows that it has no watch, and starts one after this revision
    created REVISION        the header of a watch's first response, if the library may resume from it
    event REVISION
    renewed LEASE
    logged_out              a program that logs in once has lost its token
    failed ACTIVITY TEXT    ACTIVITY is put, watch or lease
"""

import subprocess
import threading
import time
from collections.abc import Sequence
from typing import Any, NamedTuple

from tests.drill.deployment import Deployment
from tests.integration.servers import HOST, free_ports

PREFIX = "/app/random/"
LEASE_SECONDS = 15
ROUTES = ("all endpoints", "one endpoint", "HAProxy", "grpc-proxy")
HAPROXY = """global
  maxconn 200
listen members
  bind {address}
  mode tcp
  balance roundrobin
  timeout connect 5s
  timeout client 1h
  timeout server 1h
  option httpchk GET /readyz
  default-server check check-ssl ca-file both.pem crt haproxy.pem
"""


class Report(NamedTuple):
    at: float
    kind: str
    words: Sequence[str]


class Application:
    def __init__(self, site: Deployment, library: str, route: str) -> None:
        self.site, self.library, self.route = site, library, route
        # The proxy renews leases without a token. With users, etcd refuses that too.
        self.holds_lease = route != "grpc-proxy" and library != "websocket"
        self.reports: list[Report] = []

    def spawn(self, *command: str, stdout: int | None = None) -> Any:
        with open(self.site.folder / f"{self.library}.log", "ab") as log:
            process = subprocess.Popen(command, cwd=self.site.folder, stdin=subprocess.DEVNULL, stdout=stdout or log,
                                       stderr=log, text=True, errors="replace")
        self.site.cleanup.callback(process.wait)
        self.site.cleanup.callback(process.kill)
        return process

    def open_route(self, members: list[str], etcd: str) -> list[str]:
        """Returns the addresses that the program gets."""
        address = f"{HOST}:{free_ports(1)[0]}"
        if self.route == "HAProxy":
            servers = "".join(f"  server m{number} {one}\n" for number, one in enumerate(members))
            self.site.write(f"{self.library}.cfg", HAPROXY.format(address=address) + servers)
            self.spawn("haproxy", "-db", "-f", f"{self.library}.cfg")
        elif self.route == "grpc-proxy":
            self.spawn(etcd, "grpc-proxy", "start", f"--listen-addr={address}", f"--advertise-client-url={address}",
                       "--endpoints=" + ",".join(f"https://{one}" for one in members), "--cacert=both.pem",
                       "--cert=library.pem", "--key=library.key", "--cert-file=library.pem", "--key-file=library.key",
                       "--trusted-ca-file=both.pem")
        else:
            return members[:1] if self.route == "one endpoint" else members
        return [address]

    def start(self, command: list[str], addresses: list[str], began: float) -> None:
        ttl = LEASE_SECONDS if self.holds_lease else 0
        process = self.spawn(*command, str(ttl), *(f"https://{one}" for one in addresses), stdout=subprocess.PIPE)

        def read() -> None:
            with process.stdout, open(self.site.folder / f"{self.library}.reports", "w", 1, "utf-8") as copy:
                for line in filter(lambda one: one.endswith("\n"), process.stdout):
                    kind, *words = line.split()
                    self.reports.append(Report(time.monotonic() - began, kind, words))
                    copy.write(f"{self.reports[-1].at:.2f} {line}")

        threading.Thread(target=read, daemon=True).start()
