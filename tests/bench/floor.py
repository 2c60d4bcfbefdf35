"""Starts the floor, a server that does no work (floor_server.cc), as it would start a member."""

import socket

from tests.integration.servers import HOST, Server
from tests.waiting import READY_SECONDS, wait_until

FLOOR = "floor"


class FloorServer(Server):
    def wait_ready(self, health: str = "", seconds: float = READY_SECONDS) -> None:
        """It has no pages. It is ready when it listens."""
        def is_listening() -> bool:
            assert self.process.poll() is None, f"the floor has exited:\n{self.log()}"
            with socket.socket() as probe:
                return probe.connect_ex((HOST, self.client_port)) == 0

        wait_until(is_listening, seconds, describe=self.log)
