"""Finds how many requests fill a round of the benchmark, and the highest rate that a server sustains."""

from collections.abc import Callable

REQUESTS_MIN = 20
HALVINGS = 3
TRIALS_MAX = 3


def requests_for(seconds: float, load: Callable[[int], dict[str, float]]) -> int:
    """`load(requests)` runs a trial. A short one mostly measures how the load starts, so the trials grow until one
    takes a quarter of the time."""
    requests = REQUESTS_MIN
    while (took := load(requests)["seconds"]) < seconds / 4:
        requests = int(requests * min(20, seconds / 2 / took))
    return max(REQUESTS_MIN, int(requests * seconds / took))


def highest_rate(first: int, trial: Callable[[int], bool]) -> int:
    """Doubles the rate until it fails, then halves the gap. A failed trial is repeated, because one stall of the
    machine would otherwise end the search."""
    def holds(rate: int) -> bool:
        return any(trial(rate) for _ in range(TRIALS_MAX))

    good, bad = 0, first
    while holds(bad):
        good, bad = bad, 2 * bad
    for _ in range(HALVINGS):
        middle = (good + bad) // 2
        good, bad = (middle, bad) if holds(middle) else (good, middle)
    return good
