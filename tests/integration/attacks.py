"""Shared by the tests of hostile clients and peers: their sockets, and the server's memory use meanwhile.

With `--seconds SECONDS` after the first two arguments, each attack lasts that long. Without it, an attack is a number
of rounds, and nothing depends on time."""

import os
import random
import socket
import statistics
import sys
import threading
import time

from servers import HOST

SECONDS = float(sys.argv[4]) if sys.argv[3:4] == ["--seconds"] else 0
# The arguments that are left for unittest.
ARGUMENTS = sys.argv[:1] + sys.argv[5 if SECONDS else 3:]
PUTS = 20000 if SECONDS else 500
TURN_SECONDS = 5
# A real attacker has its own machine, and here it has its own processor. A low priority is not enough: on two
# processors, a thread that only spins at idle priority took four fifths of the client's rate.
*SERVING_PROCESSORS, ATTACKING_PROCESSOR = sorted(os.sched_getaffinity(0))
if SECONDS:
    os.sched_setaffinity(0, SERVING_PROCESSORS)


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
    """Runs `attack.name`. Returns the growth of the server's memory in bytes, and which share of its normal rate a
    client keeps. `healthy` makes PUTS puts as that client and returns their duration. A machine's speed varies over
    time. So with SECONDS the client runs in turns alone and during the attack, and the medians are compared.
    Without SECONDS the share is None."""
    before = server.resident()
    with open(f"/proc/{server.process.pid}/clear_refs", "w") as peak:
        peak.write("5")
    stop = threading.Event()
    done = [0]

    def run():
        if SECONDS:
            os.sched_setaffinity(0, [ATTACKING_PROCESSOR])
        while not stop.is_set() and (SECONDS or done[0] < rounds):
            getattr(attack, name)()
            done[0] += 1

    alone, beside = [], []
    for _ in range(max(1, round(SECONDS / TURN_SECONDS))):
        if SECONDS:
            time.sleep(1)  # Effects of the last turn must not lower the normal rate.
            alone += [healthy(), healthy()]
        stop.clear()
        attacker = threading.Thread(target=run)
        attacker.start()
        end = time.monotonic() + TURN_SECONDS
        measured = len(beside)
        try:
            while len(beside) == measured or (time.monotonic() < end if SECONDS else attacker.is_alive()):
                beside.append(healthy())
        finally:
            stop.set()
            attacker.join()
            attack.close()
    growth = server.resident("VmHWM") - before
    share = statistics.median(alone) / statistics.median(beside) if alone else None
    rates = f", {PUTS / statistics.median(alone):.0f} puts/s alone, {share:.2f} of it beside" if alone else ""
    print(f"{name}: {growth >> 20} MiB, {done[0]} rounds{rates}", flush=True)
    return growth, share
