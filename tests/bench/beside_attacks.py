"""beside_attacks.py [--build DIRECTORY] [--only=WORD]: which share of its rate a client keeps beside each attack of
hostile_test.py. A machine's speed varies, so the client runs in turns alone and beside the attack."""

import os
import resource
import statistics
import sys
import threading
import time

from tests.integration.hostile_test import Attack, Hostile

PUTS = 20_000
TURNS = 2
TURN_SECONDS = 3
# A real attacker has its own machine, and here it has its own processor. A low priority is not enough: on two
# processors, a thread that only spins at idle priority took four fifths of the client's rate.
*SERVING_PROCESSORS, ATTACKING_PROCESSOR = sorted(os.sched_getaffinity(0))


def keep_attacking(attack: Attack, name: str) -> None:
    os.sched_setaffinity(0, [ATTACKING_PROCESSOR])
    end = time.monotonic() + TURN_SECONDS
    while time.monotonic() < end:
        getattr(attack, name)()


def measure(attack: Attack, name: str) -> None:
    alone, beside = [], []
    for _ in range(TURNS):
        time.sleep(1)  # Effects of the last turn must not lower the normal rate.
        alone += [Hostile.healthy(PUTS), Hostile.healthy(PUTS)]
        attacker = threading.Thread(target=keep_attacking, args=(attack, name))
        attacker.start()
        while attacker.is_alive():
            beside.append(Hostile.healthy(PUTS))
        attack.close()
    seconds = statistics.median(alone)
    print(f"{name:<28}{PUTS / seconds:>14,.0f}{seconds / statistics.median(beside):>14.2f}", flush=True)


def main() -> None:
    if not SERVING_PROCESSORS:
        sys.exit("bench: attacks need two processors")
    os.sched_setaffinity(0, SERVING_PROCESSORS)
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    only = "".join(word.removeprefix("--only=") for word in sys.argv[1:] if word.startswith("--only="))
    print(f"{'attack':<28}{'puts/s alone':>14}{'share beside':>14}")
    try:
        Hostile.setUpClass()
        for name in vars(Hostile):
            if name.startswith("test_") and only in name:
                measure(Attack(Hostile.server.client_port), name.removeprefix("test_"))
    finally:
        Hostile.doClassCleanups()


if __name__ == "__main__":
    main()
