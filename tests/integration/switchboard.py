"""A network between members on this machine in which a test can cause partitions. Every connection to a member's peer
port is relayed here. A cut drops no connection and reports no error, like a network that loses all packets. Data in
flight arrives when the cut heals."""

import asyncio
import contextlib
import os
import threading

from tests.integration.servers import HOST, free_ports


class Switchboard:
    def __init__(self, members):
        """Takes over the members' peer ports. Requires: no member has been started."""
        self.members = members
        self.cuts = set()
        self.delays = {}  # In seconds each way, by the name of the member.
        self.dropping = set()  # At these members, a large packet is lost, and blocks its connection.
        self.servers = []
        self.loop = asyncio.new_event_loop()
        self.thread = threading.Thread(target=self.loop.run_forever)
        for member, port in zip(members, free_ports(len(members)), strict=True):
            member.peer_listen_port = port

    def cut(self, one, other):
        self.cuts.add(frozenset((one.name, other.name)))

    def isolate(self, member):
        for other in self.members:
            if other is not member:
                self.cut(member, other)

    def heal(self):
        self.cuts.clear()
        self.delays.clear()
        self.dropping.clear()

    def caller(self, port):
        """The member whose process owns the socket at this local port."""
        local = f":{port:04X}"
        with open("/proc/net/tcp", encoding="ascii") as table:
            rows = [line.split() for line in table.readlines()[1:]]
        sockets = {f"socket:[{row[9]}]" for row in rows if row[1].endswith(local)}
        for member in filter(lambda one: one.process, self.members):
            folder = f"/proc/{member.process.pid}/fd"
            try:
                if any(os.readlink(os.path.join(folder, name)) in sockets for name in os.listdir(folder)):
                    return member.name
            except FileNotFoundError:
                continue  # The member or its descriptor is gone by now.
        return None

    async def relay(self, reader, writer, pair):
        under_way = asyncio.Queue(1_000)

        async def read():
            with contextlib.suppress(OSError):
                while data := await reader.read(65536):
                    await under_way.put((self.loop.time() + max(self.delays.get(name, 0) for name in pair), data))
            await under_way.put(None)

        reading = asyncio.create_task(read())
        try:
            while piece := await under_way.get():
                due, data = piece
                while pair in self.cuts or self.loop.time() < due or (len(data) > 9_000 and pair & self.dropping):
                    await asyncio.sleep(0.01)
                writer.write(data)
                await writer.drain()
        except OSError:
            pass
        finally:
            reading.cancel()
            writer.close()

    async def connect(self, called, reader, writer):
        pair = frozenset((called.name, self.caller(writer.get_extra_info("peername")[1])))
        try:
            there = await asyncio.open_connection(HOST, called.peer_listen_port)
        except (OSError, asyncio.CancelledError):
            writer.close()
            return
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.gather(self.relay(reader, there[1], pair), self.relay(there[0], writer, pair))

    async def listen(self):
        for member in self.members:
            self.servers.append(
                await asyncio.start_server(lambda r, w, m=member: self.connect(m, r, w), HOST, member.peer_port))

    async def close(self):
        for server in self.servers:
            server.close()
        tasks = [task for task in asyncio.all_tasks() if task is not asyncio.current_task()]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    def __enter__(self):
        self.thread.start()
        asyncio.run_coroutine_threadsafe(self.listen(), self.loop).result()
        return self

    def __exit__(self, *_):
        asyncio.run_coroutine_threadsafe(self.close(), self.loop).result()
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join()
        self.loop.close()
