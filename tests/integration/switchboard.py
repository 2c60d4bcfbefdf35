"""A network on this machine, made of relays. It can delay all bytes and the handshake of each connection, limit their
rate, and partition members. It has a fixed window, and no slow start.

A cut drops no connection and reports no error, like a network that loses all packets. Data in flight arrives when the
cut heals."""

import asyncio
import contextlib
import os
import socket
import struct
import threading
from collections.abc import Callable, Iterator, Sequence
from typing import Self

from tests.integration.servers import HOST, Server, free_ports

CHUNK_BYTES = 256 << 10
BOTTLENECK_CHUNK_BYTES = 16 << 10
WINDOW_BYTES = 4 << 20  # Linux's largest buffer for sending, by default.
# The names of the members at the ends of a connection. Any other process has the empty name.
Pair = frozenset[str]
Address = tuple[str, int]


def socket_name(local: Address, remote: Address) -> str:
    """As in /proc/PID/fd. Reading /proc/net/tcp for it would stall all relays. Source: sock_diag(7)."""
    netlink_sock_diag, by_family, is_request = 4, 20, 1
    ends = struct.pack("!HH16s16sIq", local[1], remote[1], socket.inet_aton(local[0]), socket.inet_aton(remote[0]), 0,
                       -1)
    body = struct.pack("=BB2xi", socket.AF_INET, socket.IPPROTO_TCP, -1) + ends
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, netlink_sock_diag) as kernel:
        kernel.send(struct.pack("=IHH8x", 16 + len(body), by_family, is_request) + body)
        kind, inode = struct.unpack_from("=4xH78xI", kernel.recv(1_024))
    return f"socket:[{inode}]" if kind == by_family and inode else ""  # Otherwise its process has closed it.


def open_files(pid: int) -> Iterator[str]:
    # The process or one of its descriptors may be gone by now.
    with contextlib.suppress(OSError):
        for descriptor in os.listdir(f"/proc/{pid}/fd"):
            with contextlib.suppress(OSError):
                yield os.readlink(f"/proc/{pid}/fd/{descriptor}")


class Switchboard:
    def __init__(self, members: Sequence[Server] = (), round_trip_seconds: float = 0,
                 bytes_per_second: int | None = None, is_bottleneck: bool = False) -> None:
        """Takes over the peer ports of the members, which must not be running. The rate applies to each connection
        and direction. At a bottleneck all of them share the rate, and the relays read little ahead, so unsent bytes
        stay with the server."""
        self.members = members
        self.cuts: set[Pair] = set()
        self.delays: dict[str, float] = {}  # In further seconds each way, by the name of the member.
        self.dropping: set[str] = set()  # At these members, a large packet is lost, and blocks its connection.
        self.breaking: dict[str, int] = {}  # A connection of these names breaks after so many bytes.
        self.owners: dict[str, str] = {}  # The names of the members, by those of their sockets.
        self.bytes_per_second = bytes_per_second
        self.is_bottleneck = is_bottleneck
        self.chunk_bytes = BOTTLENECK_CHUNK_BYTES if is_bottleneck else CHUNK_BYTES
        self.busy_until = 0.0  # When the link has carried the chunks that wait for it.
        self.round_trip = round_trip_seconds
        self.loop = asyncio.new_event_loop()
        self.thread = threading.Thread(target=self.loop.run_forever)
        self.listeners: list[asyncio.Server] = []
        self.connections: list[asyncio.Task[None]] = []  # The loop keeps only weak references to them.

    def cut(self, one: Server, other: Server) -> None:
        self.cuts.add(frozenset((one.name, other.name)))

    def isolate(self, member: Server) -> None:
        for other in self.members:
            if other is not member:
                self.cut(member, other)

    def heal(self) -> None:
        self.cuts.clear()
        self.delays.clear()
        self.dropping.clear()
        self.breaking.clear()

    def caller(self, accepted: asyncio.StreamWriter) -> str:
        """The member whose process owns the other end of the connection.

        Listing the members' sockets stalls all relays, so one list serves all waiting connections. Otherwise, on a
        busy machine, the members would time out and dial again faster than the relays could answer."""
        wanted = socket_name(accepted.get_extra_info("peername"), accepted.get_extra_info("sockname"))
        if wanted and wanted not in self.owners:
            self.owners = {name: member.name for member in self.members if member.process
                           for name in open_files(member.process.pid)}
        return self.owners.get(wanted, "")

    def arrival(self, pair: Pair) -> float:
        return self.loop.time() + self.round_trip / 2 + max(self.delays.get(name, 0) for name in pair)

    def transmission_seconds(self, size: int, rate: int) -> float:
        """Takes the next turn on the link."""
        now = self.loop.time()
        self.busy_until = (max(now, self.busy_until) if self.is_bottleneck else now) + size / rate
        return self.busy_until - now

    async def dial(self, port: int) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        if not self.is_bottleneck:
            return await asyncio.open_connection(HOST, port, limit=self.chunk_bytes)
        with contextlib.ExitStack() as on_failure:
            far = on_failure.enter_context(socket.socket())
            far.setblocking(False)
            far.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, self.chunk_bytes)
            # With the loopback's segments of 64 KiB, Linux would give the server megabytes of send buffer.
            far.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1_400)
            await self.loop.sock_connect(far, (HOST, port))
            on_failure.pop_all()
        return await asyncio.open_connection(sock=far, limit=self.chunk_bytes)

    def before(self, target_port: int | Callable[[], int], port: int = 0, called: str = "") -> int:
        """Returns the port that leads to `target_port` over this network."""
        def on_accepted(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            target = target_port() if callable(target_port) else target_port
            self.connections.append(self.loop.create_task(self.connect(reader, writer, target, called)))

        listening = asyncio.start_server(on_accepted, HOST, port, limit=CHUNK_BYTES)
        self.listeners.append(asyncio.run_coroutine_threadsafe(listening, self.loop).result())
        return int(self.listeners[-1].sockets[0].getsockname()[1])

    async def connect(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, target_port: int,
                      called: str) -> None:
        try:
            due = self.loop.time() + self.round_trip
            caller = self.caller(writer) if called and self.members else ""
            pair = frozenset((called, caller))
            await asyncio.sleep(due - self.loop.time())
            far_reader, far_writer = await self.dial(target_port)
            with contextlib.closing(far_writer):
                async with asyncio.TaskGroup() as tasks:
                    self.carry(tasks, reader, far_writer, pair)
                    self.carry(tasks, far_reader, writer, pair)
        except* OSError:
            pass  # One side has refused or reset the connection. The other one sees it closed.
        finally:
            writer.close()

    def carry(self, tasks: asyncio.TaskGroup, reader: asyncio.StreamReader, writer: asyncio.StreamWriter,
              pair: Pair) -> None:
        under_way: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue()
        acknowledgements: asyncio.Queue[tuple[float, int]] = asyncio.Queue()

        async def send() -> None:
            unacknowledged, chunk = 0, b"?"
            while chunk:
                while unacknowledged >= WINDOW_BYTES:
                    due, size = await acknowledgements.get()
                    await asyncio.sleep(due - self.loop.time())
                    unacknowledged -= size
                try:
                    chunk = await reader.read(self.chunk_bytes)
                except OSError:
                    chunk = b""  # A reset must not overtake the data, or cross a cut.
                if self.bytes_per_second:
                    await asyncio.sleep(self.transmission_seconds(len(chunk), self.bytes_per_second))
                unacknowledged += len(chunk)
                under_way.put_nowait((self.arrival(pair), chunk))

        async def deliver() -> None:
            carried = 0
            while True:
                due, chunk = await under_way.get()
                await asyncio.sleep(due - self.loop.time())
                while pair in self.cuts or (len(chunk) > 9_000 and pair & self.dropping):
                    await asyncio.sleep(0.01)
                if not chunk:
                    return writer.write_eof()
                for limit in {self.breaking.get(name) for name in pair}:
                    if limit is not None and (carried := carried + len(chunk)) > limit:
                        raise ConnectionResetError
                writer.write(chunk)
                await writer.drain()
                acknowledgements.put_nowait((self.arrival(pair), len(chunk)))

        tasks.create_task(send())
        tasks.create_task(deliver())

    async def close(self) -> None:
        for listener in self.listeners:
            listener.close()
        # A connection that is just being accepted adds a task meanwhile.
        while tasks := [task for task in asyncio.all_tasks() if task is not asyncio.current_task()]:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)

    def take_over(self, member: Server) -> None:
        taken = {port for one in self.members for port in (one.client_port, one.peer_port, one.peer_listen_port)}
        member.peer_listen_port = next(port for port in free_ports(len(taken) + 1) if port not in taken)
        self.before(member.peer_listen_port, member.peer_port, member.name)

    def __enter__(self) -> Self:
        self.thread.start()
        for member in self.members:
            self.take_over(member)
        return self

    def __exit__(self, *_: object) -> None:
        asyncio.run_coroutine_threadsafe(self.close(), self.loop).result()
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join()
        self.loop.close()
