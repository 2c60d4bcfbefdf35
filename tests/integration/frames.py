"""HTTP/2 frames and protobuf fields by hand, and many gRPC connections in one thread. For tests that decide when a
client reads. Response headers are not decoded: a call has succeeded if it ends after a whole message."""

import collections
import selectors
import socket
import struct
import time

from tests.integration.servers import HOST

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
DATA, HEADERS, RESET, SETTINGS, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 7, 8
WINDOW_MAX = 0x7FFFFFFF


def frame(kind, flags, stream, payload=b""):
    return struct.pack(">I", len(payload))[1:] + bytes([kind, flags]) + struct.pack(">I", stream) + payload


def literal(name, value):
    """An HPACK header that is not indexed. Name and value are shorter than 127 bytes."""
    return b"\0" + bytes([len(name)]) + name + bytes([len(value)]) + value


def head(path):
    return (b"\x83\x86" + literal(b":path", path) + literal(b":authority", b"a") +
            literal(b"content-type", b"application/grpc") + literal(b"te", b"trailers"))


def greeting(window=65535):
    widened = frame(8, 0, 0, struct.pack(">I", WINDOW_MAX - 65535)) if window > 65535 else b""
    return PREFACE + frame(4, 0, 0, struct.pack(">HI", 4, window)) + widened


def varint(value):
    low = bytes([value & 0x7F | (0x80 if value > 0x7F else 0)])
    return low + varint(value >> 7) if value > 0x7F else low


def field(number, payload):
    return varint(number << 3 | 2) + varint(len(payload)) + payload


def prefixed(message):
    return b"\0" + struct.pack(">I", len(message)) + message


class Call:
    """Counts the messages of its answer, and keeps none."""

    def __init__(self, body, ends, window):
        self.unsent, self.ends, self.window = memoryview(body), ends, window
        self.prefix, self.lacking = b"", 0
        self.messages = self.bytes = 0
        self.has_ended = False

    def take(self, data):
        self.bytes += len(data)
        while data:
            if len(self.prefix) < 5:
                self.prefix, data = self.prefix + data[:5 - len(self.prefix)], data[5 - len(self.prefix):]
                if len(self.prefix) < 5:
                    return
                self.lacking = int.from_bytes(self.prefix[1:], "big")
            self.lacking, data = max(0, self.lacking - len(data)), data[self.lacking:]
            if self.lacking == 0:
                self.messages, self.prefix = self.messages + 1, b""


class Connection:
    """Obeys flow control, and sends its requests in turns of one frame, as grpc-go does."""

    def __init__(self, port):
        self.socket = socket.create_connection((HOST, port), timeout=60)
        self.socket.setblocking(False)
        self.unsent, self.unread = bytearray(greeting(WINDOW_MAX)), b""
        self.window = self.stream_window = 65535
        self.calls, self.sending = {}, collections.OrderedDict()
        self.messages = self.ended = 0
        self.expects_stop = False

    def call(self, path, body, ends=True):
        stream = 2 * len(self.calls) + 1
        self.calls[stream] = self.sending[stream] = Call(body, ends, self.stream_window)
        self.unsent += frame(HEADERS, 4, stream, head(b"/etcdserverpb." + path))
        return self.calls[stream]

    def write(self):
        """Returns whether the socket is full."""
        while True:
            while self.sending and self.window > 0 and len(self.unsent) < 1 << 18:
                self.send_frame()
            if not self.unsent:
                return False
            try:
                del self.unsent[:self.socket.send(self.unsent)]
            except BlockingIOError:
                return True

    def send_frame(self):
        stream, call = self.sending.popitem(last=False)
        size = min(16384, call.window, self.window, len(call.unsent))
        if size <= 0 or call.has_ended:
            return
        piece, call.unsent = call.unsent[:size], call.unsent[size:]
        self.unsent += frame(DATA, int(call.ends and not call.unsent), stream, piece)
        call.window -= size
        self.window -= size
        if call.unsent:
            self.sending[stream] = call

    def read(self):
        data = self.socket.recv(1 << 18)
        assert data, "the server has closed a connection"
        data, at = self.unread + data, 0
        while at + 9 <= len(data) and at + 9 + (size := int.from_bytes(data[at:at + 3], "big")) <= len(data):
            self.on_frame(data[at + 3], data[at + 4], int.from_bytes(data[at + 5:at + 9], "big"),
                          data[at + 9:at + 9 + size])
            at += 9 + size
        self.unread = data[at:]

    def on_frame(self, kind, flags, stream, payload):
        assert kind != GOAWAY or self.expects_stop, payload
        call = self.calls.get(stream)
        if kind == DATA:
            before = call.messages
            call.take(payload)
            self.messages += call.messages - before
            if call.bytes >> 20 != (call.bytes - len(payload)) >> 20:
                self.unsent += frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", 1 << 20))
        elif (kind == RESET or (kind == HEADERS and flags & 1)) and not call.has_ended:
            assert call.messages and not call.prefix, f"a call has failed: {payload}"
            call.has_ended = True
            self.ended += 1
        elif kind == WINDOW_UPDATE and call:
            self.widen(stream, int.from_bytes(payload, "big"))
        elif kind == WINDOW_UPDATE:
            self.window += int.from_bytes(payload, "big")
        elif kind == SETTINGS and not flags & 1:
            window = dict(struct.iter_unpack(">HI", payload)).get(4, self.stream_window)
            for each in self.calls:
                self.widen(each, window - self.stream_window)
            self.stream_window = window
            self.unsent += frame(SETTINGS, 1, 0)

    def widen(self, stream, size):
        call = self.calls[stream]
        call.window += size
        if call.unsent:
            self.sending[stream] = call


def exchange(connections, is_done, seconds=600):
    """Writes and reads until `is_done` holds for each connection."""
    deadline, left = time.monotonic() + seconds, set(connections)
    with selectors.DefaultSelector() as ready:
        for one in connections:
            ready.register(one.socket, selectors.EVENT_READ | selectors.EVENT_WRITE, one)
        while left:
            assert time.monotonic() < deadline, f"{len(left)} connections are not done"
            for key, events in ready.select(1):
                one = key.data
                if events & selectors.EVENT_READ:
                    one.read()
                ready.modify(one.socket, selectors.EVENT_READ | (selectors.EVENT_WRITE if one.write() else 0), one)
                if is_done(one):
                    left.discard(one)
