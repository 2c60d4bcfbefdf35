"""Random load for real members, over JSON: the guarded updates of Kubernetes, lists, transactions, leases, watches,
compactions and a limited user. It checks no response, because a replay of the trace does. Each key, value and name
contains SECRET."""

import base64
import contextlib
import http.client
import json
import random
import socket
import threading
from typing import Any

SECRET = "s3cret"
USER = f"{SECRET}-user"
FOLDERS = [f"/{SECRET}/{kind}/" for kind in ("events", "nodes", "pods")]
KEYS_A_FOLDER = 30
Json = dict[str, Any]


def encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def prefix(folder: str) -> Json:
    return {"key": encoded(folder), "range_end": encoded(folder[:-1] + "0")}


def read_all(stream: socket.socket) -> None:
    with stream, contextlib.suppress(ConnectionError):
        while stream.recv(1 << 20):
            pass


class Load:
    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.connection = http.client.HTTPConnection("")
        self.tokens: dict[str, str] = {}
        self.user = "root"
        self.revision = self.compacted = 1
        self.known: dict[str, int] = {}
        self.leases = [0]
        self.streams: list[socket.socket] = []

    def close(self) -> None:
        self.connection.close()

    def connect(self, endpoint: str) -> None:
        self.close()
        self.connection = http.client.HTTPConnection(endpoint, timeout=60)
        self.tokens = {}
        for name in ("root", USER):
            self.tokens[name] = self.call("auth/authenticate", name=name, password=SECRET).get("token", "")

    def send(self, connection: http.client.HTTPConnection, route: str, fields: Json) -> None:
        connection.request("POST", f"/v3/{route}", json.dumps(fields).encode(),
                           {"Authorization": self.tokens.get(self.user, "")})

    def call(self, route: str, **fields: Any) -> Json:
        self.send(self.connection, route, fields)
        return self.receive(self.connection)

    def receive(self, connection: http.client.HTTPConnection) -> Json:
        response: Json = json.loads(connection.getresponse().read())
        self.revision = max(self.revision, int(response.get("header", {}).get("revision", 0)))
        return response

    def enable_auth(self) -> None:
        for name in ("root", USER):
            self.call("auth/user/add", name=name, password=SECRET)
            self.call("auth/role/add", name=name)
            self.call("auth/user/grant", user=name, role=name)
        for access, folder in zip(("READWRITE", "WRITE"), FOLDERS, strict=False):
            self.call("auth/role/grant", name=USER, perm={"permType": access} | prefix(folder))
        self.call("auth/enable")

    def maybe(self, **fields: Any) -> Json:
        return {name: value for name, value in fields.items() if self.random.random() < 0.3}

    def key(self) -> str:
        return encoded(f"{self.random.choice(FOLDERS)}{self.random.randrange(KEYS_A_FOLDER)}")

    def keys(self) -> Json:
        return self.random.choice([{"key": self.key()}, prefix(self.random.choice(FOLDERS)),
                                   {"key": self.key(), "range_end": encoded("\0")}])

    def value(self, size: int = 200) -> str:
        return encoded(SECRET + self.random.randbytes(self.random.randrange(size)).hex())

    def past(self) -> int:
        return self.random.choice([self.compacted - 1, self.compacted, self.revision + 3,
                                   self.random.randint(self.compacted, self.revision)])

    def guarded_put(self, key: str, size: int = 200) -> Json:
        return {"compare": [{"key": key, "target": "MOD", "mod_revision": self.known.get(key, 0)}],
                "success": [{"request_put": {"key": key, "value": self.value(size)}}],
                "failure": [{"request_range": {"key": key}}]}

    def update(self, size: int = 200) -> None:
        key = self.key()
        self.learn(key, self.call("kv/txn", **self.guarded_put(key, size)))

    def crowd(self, requests: int, clients: int = 100) -> None:
        """Many clients update and get keys at once, so some updates conflict."""
        connections = [http.client.HTTPConnection(self.connection.host, self.connection.port) for _ in range(clients)]
        for _ in range(requests // clients):
            keys = {connection: self.key() for connection in connections}
            for connection, key in keys.items():
                request = ("kv/txn", self.guarded_put(key)) if self.random.randrange(2) else ("kv/range", {"key": key})
                self.send(connection, *request)
            for connection, key in keys.items():
                self.learn(key, self.receive(connection))
        for connection in connections:
            connection.close()

    def learn(self, key: str, response: Json) -> None:
        if response.get("succeeded"):
            self.known[key] = response["header"]["revision"]
        elif "responses" in response:
            self.known[key] = response["responses"][0]["response_range"].get("kvs", [{}])[0].get("mod_revision", 0)

    def get(self) -> None:
        self.call("kv/range", key=self.key())

    def put(self) -> None:
        lease = self.maybe(ignore_lease=True) or {"lease": self.random.choice(self.leases[-4:])}
        self.call("kv/put", key=self.key(), value=self.value(), **lease, **self.maybe(prev_kv=True))

    def delete(self) -> None:
        keys = self.keys() if self.random.random() < 0.05 else {"key": self.key()}
        self.call("kv/deleterange", **keys, **self.maybe(prev_kv=True))

    def read(self) -> None:
        self.call("kv/range", **self.keys(), **self.maybe(
            limit=self.random.randint(1, 20), revision=self.past(), sort_order="DESCEND", keys_only=True,
            serializable=True, sort_target=self.random.choice(["VERSION", "CREATE", "MOD", "VALUE"])))

    def transaction(self, depth: int = 0) -> Json:
        def branch() -> list[Json]:
            operations: list[Json] = [
                {"request_put": {"key": self.key(), "value": self.value()}}, {"request_range": self.keys()},
                {"request_delete_range": {"key": self.key()}}, {"request_txn": {} if depth else self.transaction(1)}]
            return self.random.sample(operations, self.random.randrange(4))

        operands: list[Json] = [{"target": "VERSION", "version": 2}, {"target": "VALUE", "value": self.value()},
                                {"target": "CREATE", "create_revision": self.past()}]
        result = {"result": self.random.choice(["EQUAL", "GREATER", "LESS", "NOT_EQUAL"])}
        return {"compare": [self.keys() | self.random.choice(operands) | result], "success": branch(),
                "failure": branch()}

    def transact(self) -> None:
        self.call("kv/txn", **self.transaction())

    def grant(self) -> None:
        self.leases.append(self.call("lease/grant", TTL=self.random.choice([3, 600])).get("ID", 0))

    def use_lease(self) -> None:
        route = self.random.choice(["keepalive", "keepalive", "timetolive", "timetolive", "revoke"])
        self.call(f"lease/{route}", ID=self.random.choice(self.leases[-6:]), keys=True)

    def compact(self, revision: int = 0) -> None:
        revision = revision or self.random.randint(self.compacted, (self.compacted * 3 + self.revision) // 4)
        if "header" in self.call("kv/compaction", revision=revision):
            self.compacted = revision

    def open_watch(self, *requests: Json) -> socket.socket:
        stream = socket.create_connection((self.connection.host, self.connection.port))
        body = "\n".join(map(json.dumps, requests))
        stream.sendall(f"POST /v3/watch HTTP/1.1\r\nHost: {self.connection.host}\r\nContent-Length: {len(body)}\r\n"
                       f"Authorization: {self.tokens[self.user]}\r\n\r\n{body}".encode())
        stream.recv(1)
        return stream

    def follow(self, stream: socket.socket) -> None:
        threading.Thread(target=read_all, args=[stream], daemon=True).start()
        self.streams.append(stream)
        if len(self.streams) > 4:
            # The member may have closed it.
            with contextlib.suppress(OSError):
                self.streams.pop(0).shutdown(socket.SHUT_RDWR)

    def watch(self) -> None:
        create = self.keys() | self.maybe(start_revision=self.past(), prev_kv=True, filters=["NOPUT"])
        self.follow(self.open_watch({"create_request": create}, {"progress_request": {}}))

    def stall(self, compacts: bool) -> None:
        """A watcher does not read until more events are due than sockets and its credit hold."""
        stream = self.open_watch({"create_request": prefix(f"/{SECRET}/") | {"prev_kv": True}})
        for _ in range(200):
            self.update(40_000)
        if compacts:
            self.compact(self.revision)
        self.follow(stream)
        for _ in range(200):
            self.update()

    def run(self, requests: int) -> None:
        weights = {self.update: 80, self.get: 10, self.put: 30, self.delete: 14, self.read: 24, self.transact: 24,
                   self.grant: 3, self.use_lease: 8, self.watch: 8, self.compact: 1}
        for request in self.random.choices(list(weights), list(weights.values()), k=requests):
            self.user = USER if self.random.random() < 0.3 else "root"
            request()
        self.user = "root"
