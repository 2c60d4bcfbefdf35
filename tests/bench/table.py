"""Prints the benchmark's table."""

from collections.abc import Sequence
from typing import Any

LAYOUT = "{:<62} {:>14} {:>12} {:>10} {:>5} {:>12} {:>10} {:<3} {}"


def are_numbers(*values: object) -> bool:
    return all(isinstance(value, (int, float)) for value in values)


def shown(value: Any) -> str:
    if are_numbers(value):
        return f"{value:,.0f}" if value >= 100 else f"{value:.2f}"
    return "failed" if isinstance(value, str) else "-"


def print_head(columns: Sequence[str], third: str) -> None:
    print(LAYOUT.format("metric", *columns, third, "", "ratio", "target", "met", ""))


def print_row(row: dict[str, Any], sides: Sequence[str], third: str) -> None:
    ratio = "-" if row["ratio"] is None else f"{row['ratio']:.2f}"
    if "error" in row and row["ratio"] is not None:
        ratio = f"{row['ratio']:.3f} ±{row['error']:.3f}"
    met = "" if "met" not in row else "yes" if row["met"] else "NO"
    print(LAYOUT.format(row["metric"], *(shown(row[side]) for side in sides), shown(row[third]) if third in row else "",
                        row["unit"], ratio, row.get("target", ""), met, row["note"]).rstrip(), flush=True)
    for side in (*sides, third):
        if isinstance(row.get(side), str):
            print(f"    {side}: {row[side]}", flush=True)
