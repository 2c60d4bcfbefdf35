"""Waits for a condition, so that no test depends on the speed of its machine."""

import time
from collections.abc import Callable

READY_SECONDS = 30


def wait_until[Found](condition: Callable[[], Found], seconds: float = READY_SECONDS, *, interval: float = 0.015,
                      describe: Callable[[], object] = lambda: "the condition did not come true") -> Found:
    """Returns the first true value of `condition`. `describe` gives the message of a timeout."""
    deadline = time.monotonic() + seconds
    while True:
        # The last attempt begins after the deadline, because this process may not have run for a while.
        is_late = time.monotonic() > deadline
        if found := condition():
            return found
        if is_late:
            raise AssertionError(f"after {seconds} s: {describe()}")
        time.sleep(interval)


def seconds_until(condition: Callable[[], object], seconds: float = READY_SECONDS) -> float:
    began = time.monotonic()
    wait_until(condition, seconds, interval=0.02)
    return time.monotonic() - began
