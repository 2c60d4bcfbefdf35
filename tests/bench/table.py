"""Prints the benchmark's table."""

from collections.abc import Sequence
from typing import Any

from tests.bench.floor import FLOOR

LAYOUT = "{:<62} {:>14} {:>12} {:>10} {:>5} {:>12} {:>10} {:<3} {}"


def are_numbers(*values: object) -> bool:
    return all(isinstance(value, (int, float)) for value in values)


def shown(value: Any) -> str:
    if are_numbers(value):
        return f"{value:,.0f}" if value >= 100 else f"{value:.2f}"
    return "-"


def print_head(columns: Sequence[str], has_floor: bool) -> None:
    print(LAYOUT.format("metric", *columns, FLOOR if has_floor else "", "", "ratio", "target", "met", ""))


def print_row(row: dict[str, Any], sides: Sequence[str]) -> None:
    ratio = "-" if row["ratio"] is None else f"{row['ratio']:.2f}"
    if "error" in row:
        ratio = f"{row['ratio']:.3f} ±{row['error']:.3f}"
    met = "" if "met" not in row else "yes" if row["met"] else "NO"
    print(LAYOUT.format(row["metric"], *(shown(row[side]) for side in sides), shown(row[FLOOR]) if FLOOR in row else "",
                        row["unit"], ratio, row.get("target", ""), met, row["note"]).rstrip(), flush=True)
    for side in (*sides, FLOOR):
        if isinstance(row.get(side), str):
            print(f"    {side}: {row[side]}", flush=True)
