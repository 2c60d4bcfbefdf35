"""The deployment of the random drill. Relays carry all links, and the client libraries replace the one application."""

import base64
import contextlib
import functools
import http.client
import json
import os
import ssl
from collections.abc import Iterator
from typing import Any

from tests.drill.application import PREFIX
from tests.drill.deployment import Deployment, Setup
from tests.drill.judge import Stored
from tests.drill.tools import Tools, keys_in
from tests.integration.checker import Checker
from tests.integration.servers import HOST, Server
from tests.integration.switchboard import Switchboard


class RandomSite(Deployment):
    def __init__(self, setup: Setup, directory: str, count: int, simulator: str) -> None:
        super().__init__(setup, directory, setup.server, "https", count)
        self.simulator = simulator
        self.checkers: dict[Server, Checker] = {}
        self.loaded: list[int] = []  # The revisions of `load`.
        self.flags = ["--bcrypt-cost=4", "--auth-token-ttl=3600", *([] if setup.is_etcd else ["--io-threads=2"])]
        self.older = self.members[-1] if setup.release else None
        if self.older:
            self.older.binary = setup.release
        # The JSON gateway and grpc-proxy refuse a certificate with a common name.
        self.authority.issue("library", (f"IP:{HOST}", "DNS:server"), subject="/O=library")
        self.write("haproxy.pem", "".join((self.folder / f"library.{end}").read_text() for end in ("pem", "key")))
        self.add_switchboard()
        self.links = self.cleanup.enter_context(Switchboard())
        self.tools: Tools

    def use_jwt(self) -> None:
        self.flags.append(f"--auth-token=jwt,priv-key={self.folder}/library.key,sign-method=HS256,ttl=24h")

    def start_application(self) -> None:
        pass

    def announce_endpoints(self) -> None:
        pass

    @contextlib.contextmanager
    def measured(self) -> Iterator[None]:
        yield

    def launch(self, member: Server) -> None:
        if member.peer_listen_port == member.peer_port:
            self.network.take_over(member)
        if member.process is None:
            member.arguments += self.flags
            if not self.setup.is_etcd and member is not self.older:
                os.makedirs(member.data_directory, 0o700)
                checker = Checker(self.simulator, member.data_directory, member.directory)
                self.checkers[member] = self.cleanup.enter_context(checker)
        super().launch(member)

    def serving(self) -> list[Server]:
        return [member for member in self.members if member is not self.older]

    def client_port(self, number: int) -> int:
        members = self.serving()
        return int(members[number % len(members)].client_port)

    def open_links(self, library: str, first: int) -> list[str]:
        """Like names in the DNS, these addresses stay when a member moves or is replaced."""
        return [f"{HOST}:{self.links.before(functools.partial(self.client_port, first + number), called=library)}"
                for number in range(len(self.serving()))]

    def load(self, member: int, count: int, size: int) -> None:
        """Puts values that all watchers get. It stops at the first error, which other faults make likely."""
        context = ssl.create_default_context(cafile=self.folder / "both.pem")
        context.load_cert_chain(self.folder / "haproxy.pem")
        connection = http.client.HTTPSConnection(HOST, self.client_port(member), timeout=5, context=context)
        headers: dict[str, str] = {}

        def call(route: str, **fields: str) -> Any:
            connection.request("POST", f"/v3/{route}", json.dumps(fields), headers)
            if (response := connection.getresponse()).status != 200:
                raise http.client.HTTPException(response.status)
            return json.load(response)

        key, value = (base64.b64encode(one).decode() for one in (f"{PREFIX}load".encode(), b"v" * size))
        with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
            headers["Authorization"] = call("auth/authenticate", name="app", password="first")["token"]
            for _ in range(count):
                self.loaded.append(int(call("kv/put", key=key, value=value)["header"]["revision"]))

    def stored(self, member: Server, revision: int) -> Stored:
        return keys_in(self.ctl("get", PREFIX, "--prefix", f"--rev={revision}", "-w", "json", at=member))
