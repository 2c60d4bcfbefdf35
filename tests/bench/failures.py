"""A server that fails must not end the benchmark. The cause takes the place of its figures, as a text."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from tests.bench.noise import Median

CAUSE_LENGTH_MAX = 300


class Failed(Exception):
    """Why a step has no figure."""


def attempt[Result](step: Callable[..., Result], *arguments: Any) -> Result | str:
    """The step's result, or the cause of its failure."""
    try:
        return step(*arguments)
    except Exception as error:
        # The helpers that start a server add its log, which ends with the cause.
        lines = str(error).strip().splitlines() or [type(error).__name__]
        return " ... ".join(line[:CAUSE_LENGTH_MAX] for line in dict.fromkeys((lines[0], lines[-1])))


def attempt_each[Result](subjects: Mapping[str, Any], step: Callable[[Any], Result]) -> dict[str, Result | str]:
    """Takes the step for each side that has not failed yet."""
    return {side: one if isinstance(one, str) else attempt(step, one) for side, one in subjects.items()}


def cells(found: Mapping[str, Any], name: Any) -> dict[str, Any]:
    """One figure of each side."""
    return {side: figures if isinstance(figures, str) else figures[name] for side, figures in found.items()}


def medians(found: Mapping[str, Sequence[Any]], name: Any = None) -> dict[str, Median | str]:
    """The median of each side's rounds. `name` picks one figure of a round."""
    def median(rounds: Sequence[Any]) -> Median | str:
        figures = [one if name is None or isinstance(one, str) else one[name] for one in rounds]
        causes = [one for one in figures if isinstance(one, str)]
        return f"fails in {len(causes)} of {len(figures)} rounds: {causes[0]}" if causes else Median(figures)
    return {side: median(rounds) for side, rounds in found.items()}
