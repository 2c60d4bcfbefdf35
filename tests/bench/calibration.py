"""Finds how many requests fill a round of the benchmark."""

from collections.abc import Callable

REQUESTS_MIN = 20


def requests_for(seconds: float, load: Callable[[int], dict[str, float]]) -> int:
    """`load(requests)` runs a trial. A short one mostly measures how the load starts, so the trials grow until one
    takes a quarter of the time."""
    requests = REQUESTS_MIN
    while (took := load(requests)["seconds"]) < seconds / 4:
        requests = int(requests * min(20, seconds / 2 / took))
    return max(REQUESTS_MIN, int(requests * seconds / took))
