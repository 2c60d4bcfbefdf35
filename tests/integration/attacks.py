"""Shared by the tests of hostile clients and peers: their sockets, and the server's memory use meanwhile."""

import random
import socket
import threading

from tests.integration.servers import HOST

PUTS = 500


class Attack:
    """Sockets and rounds. A round returns once the server has taken its bytes, closed, or not read for a while."""

    def __init__(self, port):
        self.port = port
        self.open = []
        self.random = random.Random(7)

    def connect(self, receive_bytes=None):
        one = socket.socket()
        if receive_bytes:
            one.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, receive_bytes)
        one.settimeout(20)
        one.connect((HOST, self.port))
        one.settimeout(0.2)
        self.open.append(one)
        return one

    def send(self, one, data):
        try:
            one.sendall(data)
            return True
        except OSError:
            return False

    def close(self):
        for one in self.open:
            one.close()
        self.open = []


def attacked(server, attack, name, rounds, healthy):
    """Runs `attack.name` so many times, and `healthy` beside it. Returns the growth of the server's memory in bytes."""
    before = server.resident()
    with open(f"/proc/{server.process.pid}/clear_refs", "w") as peak:
        peak.write("5")
    attacker = threading.Thread(target=lambda: [getattr(attack, name)() for _ in range(rounds)])
    attacker.start()
    try:
        healthy()
        while attacker.is_alive():
            healthy()
    finally:
        attacker.join()
        attack.close()
    growth = server.resident("VmHWM") - before
    print(f"{name}: {growth >> 20} MiB", flush=True)
    return growth
