"""Draws the chart of README.md and performance.md from the results of `./dev bench`.

Usage: chart.py build/bench.json >docs/throughput.svg"""

import json
import re
import sys
from pathlib import Path
from typing import Any

# A pattern for each row's metric, and its label.
LOADS = {
    r"linearizable range, 64 in flight, \d+ random keys": "linearizable reads",
    r"put, 64 in flight, \d+ random keys": "puts",
    r"three members: put at the leader, 64 in flight": "puts, three members",
    r"put, 64 in flight, a sync takes 2 ms": "puts, slow disk",
    r"watch fan-out to 1000, events": "events to 1,000 watchers",
    r"put of 12 KB, 64 in flight on 8 connections": "puts of 12 KB",
    r"12 KB: list of 500, 8 in flight": "lists of 500 × 12 KB",
}
WIDTH, LEFT, BAR_MAX, TOP, STEP = 760, 190, 380, 44, 26


def text(x: float, y: int, words: str, attributes: str = "") -> str:
    return f'<text x="{x:.0f}" y="{y}" {attributes}>{words}</text>'


def draw(results: dict[str, Any]) -> str:
    rows = {label: row for pattern, label in LOADS.items() for row in results["rows"]
            if re.fullmatch(pattern, row["metric"]) and row["ratio"]}
    if missing := [label for label in LOADS.values() if label not in rows]:
        sys.exit(f"chart.py: the results lack {'; '.join(missing)}")
    unit = BAR_MAX / max(1, *(row["ratio"] for row in rows.values()))
    bottom = TOP + STEP * len(rows)
    title = f"MetaStore's throughput as a multiple of {results['columns'][1]}, on {results['machine'].split(',')[0]}"
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{bottom + 28}" role="img"',
             ' font-family="sans-serif" font-size="13" fill="#1f2328">', f"<title>{title}</title>",
             '<rect width="100%" height="100%" rx="6" fill="#fff"/>', text(16, 26, title, 'font-weight="bold"')]
    for number, (label, row) in enumerate(sorted(rows.items(), key=lambda item: -item[1]["ratio"])):
        y, length = TOP + STEP * number, unit * row["ratio"]
        parts += [text(LEFT - 8, y + 14, label, 'text-anchor="end"'),
                  f'<rect x="{LEFT}" y="{y}" width="{length:.0f}" height="18" fill="#5b9bd5"/>',
                  text(LEFT + length + 6, y + 14, f"{row['ratio']:.1f}× ({row['ours']:,.0f}/s)")]
    parts += [f'<path d="M{LEFT + unit:.0f} {TOP - 4}V{bottom}" stroke="#1f2328" stroke-dasharray="3"/>',
              text(LEFT + unit, bottom + 16, "etcd = 1", 'text-anchor="middle"'), "</svg>"]
    return "\n".join(parts)


if __name__ == "__main__":
    print(draw(json.loads(Path(sys.argv[1]).read_text())))
