"""Starts the floor, a server that does no work (floor_server.cc), as it would start a member."""

import socket
import time

from tests.integration.servers import HOST, READY_SECONDS, Server

FLOOR = "floor"


class FloorServer(Server):
    def wait_ready(self, health: str = "", seconds: float = READY_SECONDS) -> None:
        """It has no pages. It is ready when it listens."""
        deadline = time.monotonic() + seconds
        while self.process and self.process.poll() is None and time.monotonic() < deadline:
            with socket.socket() as probe:
                if probe.connect_ex((HOST, self.client_port)) == 0:
                    return
            time.sleep(0.01)
        raise AssertionError(f"the floor does not listen:\n{self.log()}")
