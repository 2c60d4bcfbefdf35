"""Times every kind of call on two servers, and prints the rows worst first. A ratio above 1 favors OURS.
CPU is the server's, with the checkpoint that follows a write. On a busy machine, trust only the CPU and the syncs.
The servers keep their files in TMPDIR. The exit status is 1 if a row fails, and does not depend on a ratio.
The rows and their load are in the client, tests/bench/sweep/*.go, which `./dev bench sweep` builds."""

import argparse
import contextlib
import json
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests import ROOT
from tests.bench.failures import attempt
from tests.bench.floor import FLOOR
from tests.bench.sweep_report import Result, label, print_table, table_of, without_empty
from tests.bench.sweep_side import INTERRUPTED, Cost, Group, Program, Row, Side, write_keys

USAGE = """sweep.py OURS ETCD [OPTION...]
       sweep.py OURS FORMER --against=NAME [OPTION...]
       sweep.py OURS FLOOR_SERVER --against=floor [OPTION...]
       sweep.py --list [--only=REGEX] [--seed=S]"""
# The rows that floor_server can serve.
FLOOR_ROWS = re.compile(r"^large keys: (list|list, old revision|pages|RangeStream|sort by value|compare values of all)$"
                        r"|^values near .*: (page|put with ignore_value)$|^http: gzip put")
# Those of sweep/sizes.go.
FACTOR_MIN, FACTOR_MAX = 0.7, 1.4


class UsageError(Exception):
    pass


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(usage=USAGE, description=__doc__, allow_abbrev=False)
    add = parser.add_argument
    add("programs", nargs="*", help=argparse.SUPPRESS)
    add("--only", metavar="REGEX", default="",
        help='run the rows whose "GROUP: ROW" matches. The sizes in brackets are not matched')
    add("--list", action="store_true", help="print the names of the rows, and run nothing")
    add("--against", metavar="NAME", default="",
        help="the second program is another MetaStore. Mark the rows that got worse beyond their noise. With `floor`, "
        "it is tests/bench/floor_server, which does the least work that a call needs. That knows only some rows with "
        "large values. All get their rounds, and none is marked")
    add("--seed", metavar="S", type=int, default=random.randrange(10**6), help="draw the sizes from this seed (random)")
    add("--factor", metavar="F", type=float, default=0,
        help=f"draw nothing, and multiply each nominal size by F, from {FACTOR_MIN} to {FACTOR_MAX}")
    add("--rounds", metavar="N", type=int, default=5,
        help="rounds for a row that is below twice etcd, or looks worse than FORMER (5). The median counts")
    add("--cpu", metavar="SECONDS", type=float, default=0.2,
        help="one server repeats a row until it has used this much CPU (0.2). The other does as many calls")
    add("--memory-limit", metavar="SIZE", help="pass this flag to each MetaStore, so also to FORMER")
    add("--flags", metavar="'FLAG...'", default="", help="pass these flags to OURS alone")
    add("--perf", metavar="DIRECTORY",
        help="record a profile of the members of OURS in each row's first round. That costs them some CPU")
    add("--json", metavar="PATH", help="also write the table, with every round, as JSON")
    add("--etcdutl", metavar="PATH", help="etcd's offline tool (beside ETCD)")
    add("--client", metavar="PATH", default=f"{ROOT}/build/sweep/client", help="the client (build/sweep/client)")
    options = parser.parse_intermixed_args()
    if len(options.programs) > 2 or (len(options.programs) < 2 and not options.list):
        raise UsageError(f"it needs two programs, not {options.programs}; see --help")
    if not 0 <= options.seed < 2**64:
        raise UsageError("--seed must be from 0 to 2^64 - 1")
    if options.rounds < 1:
        raise UsageError("--rounds must be at least 1")
    if not options.cpu > 0:
        raise UsageError("--cpu must be above 0")
    if options.factor and not FACTOR_MIN <= options.factor <= FACTOR_MAX:
        raise UsageError(f"--factor must be from {FACTOR_MIN} to {FACTOR_MAX}")
    try:
        options.only = re.compile(options.only)
    except re.PatternError as error:
        raise UsageError(f"--only: {error}") from error
    return options


def find_program(name: str, remedy: str = "") -> str:
    if path := shutil.which(name):
        return os.path.abspath(path)
    raise UsageError(f"{name} is not a program{remedy}")


def programs_of(options: argparse.Namespace) -> tuple[Program, Program]:
    first, second = map(find_program, options.programs)
    limit = [f"--memory-limit={options.memory_limit}"] if options.memory_limit else []
    ours = Program("ours", first, first, options.flags.split() + limit)
    if options.against == FLOOR:
        return ours, Program(FLOOR, second, second, ["--reads-values"], has_pages=False)
    if options.against:
        return ours, Program(options.against, second, second, limit)
    etcdutl = find_program(options.etcdutl or os.path.join(os.path.dirname(second), "etcdutl"),
                           "; give --etcdutl=PATH, or --against=NAME if both programs are MetaStore")
    return ours, Program("etcd", second, etcdutl, [])


def title_of(options: argparse.Namespace) -> str:
    """It has the settings that a reader needs to repeat the run."""
    return (f"Sweep against {options.against or 'etcd'} with "
            + (f"--factor={options.factor:.15g}" if options.factor else f"--seed={options.seed}")
            + (f" --memory-limit={options.memory_limit}" if options.memory_limit else "")
            + (f" --flags='{options.flags}'" if options.flags else ""))


def selected_groups(options: argparse.Namespace, client: list[str]) -> list[Group]:
    def is_selected(row: Row) -> bool:
        return bool(options.only.search(row["name"]) and (options.against != FLOOR or FLOOR_ROWS.search(row["name"])))

    groups = [group | {"rows": rows} for group in json.loads(subprocess.check_output(client))
              if (rows := list(filter(is_selected, group["rows"])))]
    if not groups:
        raise UsageError(f"--only={options.only.pattern} matches no row; --list names the rows")
    return groups


class Sweep:
    def __init__(self, options: argparse.Namespace, client: list[str], groups: list[Group]) -> None:
        self.options, self.client, self.groups = options, client, groups
        self.programs = programs_of(options)
        self.keys = tempfile.mkdtemp()
        self.rows_total = sum(len(group["rows"]) for group in groups)
        self.results: list[Result] = []  # Of the rows that have had their first round.

    def run(self) -> None:
        """Runs each row once, and then repeats the doubtful rows. Each round has fresh servers, because some rows
        cannot be repeated, such as a first login."""
        print(f"{title_of(self.options)}; {self.rows_total} rows", file=sys.stderr)
        write_keys(self.keys)
        for group in self.groups:
            results = [Result(row) for row in group["rows"]]
            for number in range(1, self.options.rounds + 1):
                pending = [result for result in results if not result.failure]
                while pending and not INTERRUPTED.is_set():
                    print(f"{group['name']}: round {number}, starting the servers for {len(pending)} of "
                          f"{len(group['rows'])} rows", file=sys.stderr)
                    pending = self.run_until_failure(group, pending, number)
                if number == 1:
                    results = [one for one in results if one.ours and one.needs_more_rounds(self.options.against)]

    def run_until_failure(self, group: Group, pending: list[Result], number: int) -> list[Result]:
        """Returns the rows that it has not run. They get new servers, so that the failure does not spread."""
        with Side(self.programs[0]) as ours, Side(self.programs[1]) as other:
            with ThreadPoolExecutor() as threads:
                causes = threads.map(lambda side: attempt(side.set_up, group, self.client, self.keys), (ours, other))
            if cause := "; ".join(filter(None, causes)):
                for result in pending:
                    self.record(result, number, cause)
                return []
            for done, result in enumerate(pending, 1):
                costs = attempt(self.measure, ours, other, result.row, number)
                self.record(result, number, costs)
                if isinstance(costs, str):
                    return pending[done:]
        return []

    def measure(self, ours: Side, other: Side, row: Row, number: int) -> tuple[Cost, Cost]:
        """Loads one server until it has used the CPU budget. The second server then gets as many operations, while the
        first one waits for its checkpoint. etcd is always first. Two builds of MetaStore take turns."""
        first, second = (ours, other) if self.options.against and number % 2 == 0 else (other, ours)
        first.prepare(row)
        count, first_cost = first.load(row, 1_000_000, self.options.cpu)
        with ThreadPoolExecutor() as threads, contextlib.ExitStack() as profiling:
            settling = threads.submit(first_cost)
            second.prepare(row)
            if self.options.perf and number == 1:
                name = re.sub(r"\W+", "-", row["name"]) + ".perf"
                profiling.enter_context(ours.profile(os.path.join(self.options.perf, name)))
            _, second_cost = second.load(row, count, 5 * self.options.cpu)
            costs = {second: second_cost(), first: settling.result()}
        return costs[ours], costs[other]

    def record(self, result: Result, number: int, costs: tuple[Cost, Cost] | str) -> None:
        """Adds a round or the cause of its failure, unless a signal has interrupted the round."""
        if INTERRUPTED.is_set():
            return
        if number == 1:
            self.results.append(result)
        if isinstance(costs, str):
            result.failure = costs
            text = f"FAILED {result.row['name']}: {costs}"
        else:
            result.ours.append(costs[0])
            result.other.append(costs[1])
            ours, other = (cost["cpu_us"] for cost in costs)
            text = f"{other / ours:7.2f} {ours:10.1f} µs {other:10.1f} µs  {label(result.row)}"
        print(f"[{len(self.results)}/{self.rows_total}]".rjust(9), text, file=sys.stderr)


def main() -> int:
    options = parse_options()
    client = [find_program(options.client, "; `./dev bench sweep --list` builds it"), str(options.seed),
              str(options.factor)]
    groups = selected_groups(options, client)
    if options.list:
        print(title_of(options), *(label(row) for group in groups for row in group["rows"]), sep="\n")
        return 0
    sweep = Sweep(options, client, groups)
    if options.perf:
        find_program("perf")
        Path(options.perf).mkdir(parents=True, exist_ok=True)
    if options.json:
        Path(options.json).parent.mkdir(parents=True, exist_ok=True)
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, lambda *_: INTERRUPTED.set())
    try:
        sweep.run()
    finally:
        report = {"title": title_of(options), "at": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()),
                  "seed": options.seed,
                  **without_empty(factor=options.factor, against=options.against, memory_limit=options.memory_limit,
                                  interrupted=INTERRUPTED.is_set()),
                  **table_of(sweep.results, options.against)}
        if sweep.results:
            if options.json:
                Path(options.json).write_text(json.dumps(report, indent=1, ensure_ascii=False) + "\n", encoding="utf-8")
            print_table(report, options.against)
    if INTERRUPTED.is_set():
        print("sweep: interrupted", file=sys.stderr)
        return 130
    return 1 if report["summary"]["failed"] else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except UsageError as mistake:
        print("sweep:", mistake, file=sys.stderr)
        sys.exit(2)
