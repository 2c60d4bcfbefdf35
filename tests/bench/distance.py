"""A long link on this machine: a relay that delays all bytes, and the handshake of each connection. It has a fixed
window, and neither losses nor TCP's slow start."""

import asyncio
import contextlib
import threading
from collections.abc import Sequence

from tests.integration.servers import HOST, Server, free_ports

CHUNK_BYTES = 256 << 10
WINDOW_BYTES = 4 << 20  # Linux's largest buffer for sending, by default.


class Distance:
    def __init__(self, round_trip_seconds: float, bytes_per_second: int | None = None) -> None:
        """The rate applies to each connection and direction."""
        self.bytes_per_second = bytes_per_second
        self.round_trip = round_trip_seconds
        self.loop = asyncio.new_event_loop()
        self.thread = threading.Thread(target=self.loop.run_forever)
        self.listeners: list[asyncio.Server] = []
        self.connections: list[asyncio.Task[None]] = []  # The loop keeps only weak references to them.

    def before(self, target_port: int, port: int = 0) -> int:
        """Returns the port that leads to `target_port` over this link."""
        def on_accepted(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            self.connections.append(self.loop.create_task(self.connect(reader, writer, target_port)))

        listening = asyncio.start_server(on_accepted, HOST, port, limit=CHUNK_BYTES)
        self.listeners.append(asyncio.run_coroutine_threadsafe(listening, self.loop).result())
        return int(self.listeners[-1].sockets[0].getsockname()[1])

    def between(self, members: Sequence[Server]) -> None:
        """Takes over the members' peer ports. Requires: no member has been started."""
        taken = {port for member in members for port in (member.client_port, member.peer_port)}
        ports = [port for port in free_ports(3 * len(members)) if port not in taken]
        for member, port in zip(members, ports, strict=False):
            member.peer_listen_port = port
            self.before(port, member.peer_port)

    async def connect(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, target_port: int) -> None:
        try:
            await asyncio.sleep(self.round_trip)
            far_reader, far_writer = await asyncio.open_connection(HOST, target_port, limit=CHUNK_BYTES)
            with contextlib.closing(far_writer):
                async with asyncio.TaskGroup() as tasks:
                    self.carry(tasks, reader, far_writer)
                    self.carry(tasks, far_reader, writer)
        except* OSError:
            pass  # One side has refused or reset the connection. The other one sees it closed.
        finally:
            writer.close()

    def carry(self, tasks: asyncio.TaskGroup, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        under_way: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue()
        acknowledgements: asyncio.Queue[tuple[float, int]] = asyncio.Queue()

        async def send() -> None:
            unacknowledged, chunk = 0, b"?"
            while chunk:
                while unacknowledged >= WINDOW_BYTES:
                    due, size = await acknowledgements.get()
                    await asyncio.sleep(due - self.loop.time())
                    unacknowledged -= size
                chunk = await reader.read(CHUNK_BYTES)
                if self.bytes_per_second:
                    await asyncio.sleep(len(chunk) / self.bytes_per_second)
                unacknowledged += len(chunk)
                under_way.put_nowait((self.loop.time() + self.round_trip / 2, chunk))

        async def deliver() -> None:
            while True:
                due, chunk = await under_way.get()
                await asyncio.sleep(due - self.loop.time())
                if not chunk:
                    return writer.write_eof()
                writer.write(chunk)
                await writer.drain()
                acknowledgements.put_nowait((self.loop.time() + self.round_trip / 2, len(chunk)))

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

    def __enter__(self) -> "Distance":
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        asyncio.run_coroutine_threadsafe(self.close(), self.loop).result()
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join()
        self.loop.close()
