"""Decides whether a row is worse than that of another build, beyond the noise of its rounds."""

import statistics
from collections.abc import Iterable

SMALLEST_LOSS = 1.05
# The Mann-Whitney test. With five rounds a side, chance alone reaches this share in 4 of 252 runs.
LOST_PAIRS_MIN = 0.9


class Median(float):
    """The median of some rounds. It keeps them."""

    rounds: tuple[float, ...]

    def __new__(cls, values: Iterable[float]) -> Median:
        rounds = tuple(values)
        median = super().__new__(cls, statistics.median(rounds))
        median.rounds = rounds
        return median


def rounds_of(figure: float) -> tuple[float, ...]:
    return figure.rounds if isinstance(figure, Median) else (figure,)


def verdict(ours: float | str, former: float | str, unit: str) -> str:
    """Empty unless ours is worse. A text in place of a figure is the reason why it is missing."""
    if isinstance(former, str):
        return ""
    if isinstance(ours, str):
        return "WORSE"
    high, low = (former, ours) if unit in ("/s", "%") else (ours, former)
    lost = [one > other for one in rounds_of(high) for other in rounds_of(low)]
    if high <= low * SMALLEST_LOSS or sum(lost) < LOST_PAIRS_MIN * len(lost):
        return ""
    return "WORSE" if len(lost) > 1 else "WORSE in its only round"
