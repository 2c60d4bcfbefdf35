"""The benchmark's rows for a client beside slow neighbours. The neighbours share one slow link, and the measured client
connects directly. Each round has a fresh server, and a row has the median of its rounds."""

import concurrent.futures
import contextlib
import functools
import http.client
import json
import subprocess
import time
from collections.abc import Callable
from typing import Any

from tests.bench.failures import medians
from tests.integration.frames import Connection, exchange, field, prefixed
from tests.integration.http_client import b64
from tests.integration.servers import HOST, Server
from tests.integration.switchboard import Switchboard

MEGABYTE = 10**6
KEYS, VALUE_BYTES = 50, 20_000
# The timeouts of the load client, in seconds. That of a call is etcdctl's default.
CALL_TIMEOUT, EVENT_TIMEOUT = 5, 30
# Starts so many neighbours, which reach the server through the port and end with the stack.
Neighbours = Callable[[Server, int, int, contextlib.ExitStack], None]
# The workloads of the load client and their arguments, by the endings of the rows' names.
Calls = dict[str, list[str]]


def put_megabytes(server: Server, keys: list[bytes]) -> None:
    writer = Connection(server.client_port)
    with writer.socket:
        for key in keys:
            writer.call(b"KV/Put", prefixed(field(1, key) + field(2, bytes(MEGABYTE))))
            exchange([writer], lambda one: one.ended == len(one.calls), 60)


def start_watchers(server: Server, port: int, count: int, stack: contextlib.ExitStack) -> None:
    """Neither these nor the readers need to read their megabyte, because the relay reads it for them."""
    for _ in range(count):
        watcher = stack.enter_context(contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=60)))
        watcher.request("POST", "/v3/watch", json.dumps({"create_request": {"key": b64("large")}}))
        watcher.getresponse().readline()
    put_megabytes(server, [b"large"])


def start_readers(server: Server, port: int, count: int, stack: contextlib.ExitStack) -> None:
    keys = [b"large/%d" % number for number in range(count)]
    put_megabytes(server, keys)
    for key in keys:
        reader = Connection(port)
        stack.enter_context(reader.socket)
        reader.call(b"KV/Range", prefixed(field(1, key)))
        reader.write()


class SlowClientRows:
    def __init__(self, bench: Any) -> None:
        self.bench = bench
        self.scale = 10 if bench.settings.smoke else 1

    def run(self) -> None:
        stored = [f"keys={KEYS}", f"value={VALUE_BYTES}"]
        self.add("HTTP watchers of 1 MB", 80, 50, start_watchers,
                 {"get of 20 KB": ["range", *stored], "small event": ["watch", "watchers=1", "value=10"]})
        self.add("readers of 1 MB", 100, 50, start_readers, {"list of 1 MB": ["list_all", *stored]})
        self.add("uploads of 1 MB", 40, 10, self.start_uploads, {"put of 100 KB": ["put", "value=100000"]})

    def start_uploads(self, _: Server, port: int, count: int, stack: contextlib.ExitStack) -> None:
        numbers = [f"{name}={count}" for name in ("connections", "in_flight", "requests")]
        command = [self.bench.load_client, f"{HOST}:{port}", "put", f"value={MEGABYTE}", *numbers]
        stack.callback(stack.enter_context(subprocess.Popen(command, stdout=subprocess.DEVNULL)).kill)

    def add(self, what: str, count: int, megabits: int, start: Neighbours, calls: Calls) -> None:
        count //= self.scale
        if not self.bench.wanted(name := f"{count} slow {what} share {megabits} Mbit/s"):
            return
        found = self.bench.in_turns(self.bench.sides, functools.partial(self.measure, count, megabits, start, calls))
        for ending in calls:
            self.bench.add(f"{name}: {ending}", medians(found, ending), "ms", 1, smaller_is_better=True)

    def measure(self, count: int, megabits: int, start: Neighbours, calls: Calls, side: str) -> dict[str, float | str]:
        with contextlib.ExitStack() as stack:
            server = stack.enter_context(self.bench.servers())[side].start()
            self.bench.client(server, "fill", keys=KEYS, value=VALUE_BYTES)
            link = stack.enter_context(Switchboard(bytes_per_second=megabits * 10**6 // 8, is_bottleneck=True))
            try:
                start(server, link.before(server.client_port), count, stack)
            except (AssertionError, OSError, http.client.HTTPException) as error:
                return dict.fromkeys(calls, f"the neighbours cannot start: {error}")
            time.sleep(1 / self.scale)  # Their transfers are then under way, and last for more than ten seconds.
            with concurrent.futures.ThreadPoolExecutor() as pool:
                return dict(zip(calls, pool.map(functools.partial(self.call, server), calls.values()), strict=True))

    def call(self, server: Server, words: list[str]) -> float | str:
        """The milliseconds of one call or event, or why it has failed."""
        timeout = EVENT_TIMEOUT if words[0] == "watch" else CALL_TIMEOUT
        try:
            done = subprocess.run([self.bench.load_client, server.endpoint, *words, "requests=1"], capture_output=True,
                                  text=True, timeout=timeout, check=False)
        except subprocess.TimeoutExpired:
            return f"no response in {timeout} s"
        if done.returncode != 0:
            return done.stderr.strip() or f"the load client ended with {done.returncode}"
        seen = json.loads(done.stdout)
        return str(seen["first_error"]) if seen["errors"] else float(seen["max_us"]) / 1e3
