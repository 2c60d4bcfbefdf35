"""No slow client stops another, against the real process. The neighbours pause in the middle of large messages until
other calls have finished, and then they finish too. So no result depends on time.

Options: [--seconds N] [TEST...]

N is the timeout of each wait."""

import http.client
import json
import socket
import struct
import unittest
from collections.abc import Sequence

from tests.integration.frames import SETTINGS, WINDOW_UPDATE, Call, Connection, exchange, field, frame, prefixed
from tests.integration.http_client import HttpClient, b64
from tests.integration.servers import Server
from tests.options import METASTORE, option
from tests.waiting import wait_until

SECONDS = option("--seconds", 60, type=int)
LARGE_BYTES = 1_400_000
FIRST_WINDOW_BYTES = 65_535
# A member must not pass by closing the neighbours after a while.
NO_TIMEOUTS = "--limits=client_stall_ms=3600000,client_deadline_ms=3600000"


def put(key: bytes, value_bytes: int) -> bytes:
    return prefixed(field(1, key) + field(2, bytes(value_bytes)))


def get(key: bytes) -> bytes:
    return prefixed(field(1, key))


def open_window(connection: Connection, stream: int) -> None:
    connection.unsent += frame(WINDOW_UPDATE, 0, stream, struct.pack(">I", 1 << 30))


def begin(connection: Connection, path: bytes, body: bytes, ends: bool = True) -> Call:
    """Begins a call whose stream window is open."""
    call = connection.call(path, body, ends)
    open_window(connection, max(connection.calls))
    return call


def finish(connection: Connection, path: bytes, body: bytes) -> Call:
    call = begin(connection, path, body)
    exchange([connection], lambda _: call.has_ended, SECONDS)
    return call


def finish_all(connections: Sequence[Connection]) -> None:
    exchange(connections, lambda one: one.ended == len(one.calls), SECONDS)


def fix_buffer(client: socket.socket) -> None:
    """Linux would enlarge the buffer until it holds a whole response."""
    client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65_536)


class SlowClients(unittest.TestCase):
    def start(self, *arguments: str, large_values: int = 0) -> None:
        self.server = self.enterContext(Server(METASTORE, arguments))
        self.large_keys = [b"large/%d" % number for number in range(large_values)]
        sizes = {b"list/%d" % number: 100_000 for number in range(10)} | {b"small": 20_000}
        sizes |= dict.fromkeys(self.large_keys, LARGE_BYTES)
        self.stored_bytes = sum(sizes.values())
        writer = self.connect()
        for key, size in sizes.items():
            finish(writer, b"KV/Put", put(key, size))

    def connect(self, window_bytes: int = FIRST_WINDOW_BYTES) -> Connection:
        """Each stream begins with this window. The connection's window is open."""
        connection = Connection(self.server.client_port)
        self.addCleanup(connection.socket.close)
        connection.unsent += frame(SETTINGS, 0, 0, struct.pack(">HI", 4, window_bytes))
        return connection

    def paused_reader(self, path: bytes, body: bytes) -> Connection:
        """Reads only the first bytes of its response."""
        connection = self.connect()
        fix_buffer(connection.socket)
        call = begin(connection, path, body)
        exchange([connection], lambda _: call.bytes > 0, SECONDS)
        return connection

    def json_watcher(self, key: str) -> http.client.HTTPResponse:
        request = {"create_request": {"key": b64(key)}}
        connection = HttpClient(self, self.server.endpoint).send("POST", "/v3/watch", request)
        connection.sock.settimeout(SECONDS)
        fix_buffer(connection.sock)
        response: http.client.HTTPResponse = connection.getresponse()
        self.assertTrue(json.loads(response.readline())["result"]["created"])
        return response

    def assert_is_served(self, connection: Connection) -> None:
        """A get, a list, a put and its event."""
        self.assertGreater(finish(connection, b"KV/Range", get(b"small")).bytes, 20_000)
        listed = finish(connection, b"KV/Range", prefixed(field(1, b"list/") + field(2, b"list0")))
        self.assertGreater(listed.bytes, 1_000_000)
        watch = begin(connection, b"Watch/Watch", prefixed(field(1, field(1, b"other"))), ends=False)
        exchange([connection], lambda _: watch.messages == 1, SECONDS)
        finish(connection, b"KV/Put", put(b"other", 100_000))
        exchange([connection], lambda _: watch.messages == 2, SECONDS)
        self.assertGreater(watch.bytes, 100_000)

    def assert_another_client_is_served(self) -> None:
        other = self.connect()
        self.assert_is_served(other)
        self.assertGreater(finish(other, b"Maintenance/Snapshot", prefixed(b"")).bytes, self.stored_bytes)

    def assert_no_limit_was_reached(self) -> None:
        self.assertNotIn("a limit was reached", self.server.log())

    def test_paused_json_watchers_stop_no_other_client(self) -> None:
        self.start(NO_TIMEOUTS)
        watchers = [self.json_watcher("watched") for _ in range(80)]
        finish(self.connect(), b"KV/Put", put(b"watched", LARGE_BYTES))
        beginnings = [one.read(1) for one in watchers]
        self.assert_another_client_is_served()
        value = b64(bytes(LARGE_BYTES))
        for beginning, one in zip(beginnings, watchers, strict=True):
            event = json.loads(beginning + one.readline())["result"]["events"][0]
            self.assertTrue(event["kv"]["value"] == value)
        self.assert_no_limit_was_reached()

    def test_paused_readers_stop_no_other_client(self) -> None:
        self.start(NO_TIMEOUTS, large_values=120)
        readers = [self.paused_reader(b"KV/Range", get(key)) for key in self.large_keys]
        self.assert_another_client_is_served()
        finish_all(readers)
        self.assertGreater(min(one.calls[1].bytes for one in readers), LARGE_BYTES)
        self.assert_no_limit_was_reached()

    def test_unfinished_uploads_stop_no_other_client(self) -> None:
        self.start(NO_TIMEOUTS)
        writers = [self.connect() for _ in range(45)]
        body = put(b"upload", 1_000_000)
        calls = [begin(one, b"KV/Put", body[:-1], ends=False) for one in writers]
        exchange(writers, lambda one: not one.calls[1].unsent and not one.unsent, SECONDS)
        self.assert_another_client_is_served()
        for one, call in zip(writers, calls, strict=True):
            call.unsent, call.ends = memoryview(body[-1:]), True
            one.sending[1] = call
        finish_all(writers)
        self.assert_no_limit_was_reached()

    def has_whole_backup(self, connection: Connection) -> bool:
        """Reads until the backup is complete or has failed. A timeout fails the test."""
        try:
            finish_all([connection])
        except (AssertionError, ConnectionError) as error:
            self.assertNotIn("not done", str(error))
            return False
        return bool(connection.calls[1].bytes > self.stored_bytes)

    def test_a_new_backup_ends_only_one_of_the_hung_backups(self) -> None:
        self.start(large_values=5)
        hung = [self.paused_reader(b"Maintenance/Snapshot", prefixed(b"")) for _ in range(20)]
        self.assert_is_served(self.connect())

        def backs_up() -> bool:
            connection = self.connect()
            begin(connection, b"Maintenance/Snapshot", prefixed(b""))
            return self.has_whole_backup(connection)
        # The member may refuse a new backup until the others have been stalled for client_stall_ms.
        wait_until(backs_up, SECONDS, interval=0.25, describe=lambda: "each new backup is refused")
        self.assertGreaterEqual(sum(map(self.has_whole_backup, hung)), len(hung) - 1)

    def check_paused_streams(self, window_bytes: int) -> None:
        self.start(NO_TIMEOUTS, large_values=100)
        shared = self.connect(window_bytes)
        calls = [shared.call(b"KV/Range", get(key)) for key in self.large_keys]
        paused = list(shared.calls)
        self.assert_is_served(shared)
        self.assert_another_client_is_served()
        for stream in paused:
            open_window(shared, stream)
        exchange([shared], lambda _: all(call.has_ended for call in calls), SECONDS)
        self.assertGreater(min(call.bytes for call in calls), LARGE_BYTES)
        self.assert_no_limit_was_reached()

    def test_streams_without_a_window_stop_no_call_of_their_connection(self) -> None:
        self.check_paused_streams(0)

    def test_streams_that_use_up_their_window_stop_no_call_of_their_connection(self) -> None:
        self.check_paused_streams(FIRST_WINDOW_BYTES)
