"""What follows from the rounds of the sweep: its table, and the same as JSON."""

from dataclasses import dataclass, field
from typing import Any

from tests.bench.floor import FLOOR
from tests.bench.noise import SMALLEST_LOSS, Median, verdict
from tests.bench.sweep_side import Cost, Row

TARGET_RATIO = 2  # Our CPU should be at most half of etcd's.
NEAR_FLOOR = 4 / 3  # Or at most this many times the floor's.


def label(row: Row) -> str:
    return f"{row['name']} [{row['sizes']}]" if row["sizes"] else row["name"]


def median_cost(rounds: list[Cost]) -> Cost:
    """The median of each figure separately."""
    cost = {figure: Median(one[figure] for one in rounds) for figure in rounds[0]}
    return {**cost, "count": int(cost["count"])}


def without_empty(**fields: Any) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if value}


@dataclass
class Result:
    row: Row
    ours: list[Cost] = field(default_factory=list)
    other: list[Cost] = field(default_factory=list)
    failure: str = ""

    def ratio(self) -> float:
        """The other server's CPU divided by ours, or 0 if the row has failed."""
        return 0 if self.failure else median_cost(self.other)["cpu_us"] / median_cost(self.ours)["cpu_us"]

    def needs_more_rounds(self, against: str) -> bool:
        return against == FLOOR or self.ratio() < (1 / SMALLEST_LOSS if against else TARGET_RATIO)

    def line(self, against: str) -> dict[str, Any]:
        ours, other = ({}, {}) if self.failure else (median_cost(self.ours), median_cost(self.other))
        is_judged = not self.failure and against not in ("", FLOOR)
        return {"name": self.row["name"], "sizes": self.row["sizes"], "ratio": self.ratio()} | without_empty(
            ours=ours, other=other, our_rounds=self.ours, other_rounds=self.other, failure=self.failure,
            verdict=is_judged and verdict(ours["cpu_us"], other["cpu_us"], "µs"))


def table_of(results: list[Result], against: str) -> dict[str, Any]:
    """The summary, and the rows worst first."""
    lines = [result.line(against) for result in sorted(results, key=Result.ratio)]
    ratios = [line["ratio"] for line in lines if "failure" not in line]
    summary = {"rows": len(lines), "twice": sum(ratio >= TARGET_RATIO for ratio in ratios),
               "worse": sum("verdict" in line for line in lines),
               **without_empty(near_floor=against == FLOOR and sum(ratio * NEAR_FLOOR >= 1 for ratio in ratios)),
               "failed": len(lines) - len(ratios), "median_ratio": Median(ratios or [0])}
    return {"summary": summary, "rows": lines}


def print_table(report: dict[str, Any], against: str) -> None:
    summary = report["summary"]
    if against == FLOOR:
        name, count, outcome = FLOOR, summary.get("near_floor", 0), "are within a third of the floor"
    elif against:
        name, count, outcome = "former", summary["worse"], f"are worse than with {against}"
    else:
        name, count, outcome = "etcd", summary["twice"], "reach twice etcd"
    print(f"{report['title']}. A ratio is {name} / ours.")
    print(f"{'CPU in µs for one operation':>29} {'wall time in µs':>29} {'log syncs':>13}")
    print(f"  ratio       ours {name:>10}   ratio       ours {name:>10}   ours {name:>6}  count rounds  row")
    for line in report["rows"]:
        if "failure" in line:
            print(f" FAILED {label(line)}: {line['failure']}")
            continue
        ours, other = line["ours"], line["other"]
        times = "".join(f"{other[time] / ours[time]:7.2f} {ours[time]:10.1f} {other[time]:10.1f} "
                        for time in ("cpu_us", "wall_us"))
        print(f"{times}{ours['syncs']:6.2f} {other['syncs']:6.2f} {ours['count']:6} {len(line['our_rounds']):6}  "
              f"{label(line)}  {line.get('verdict', '')}".rstrip())
    print(f"{count} of {summary['rows']} rows {outcome}, and {summary['failed']} failed. "
          f"The median ratio of CPU is {summary['median_ratio']:.2f}.")
