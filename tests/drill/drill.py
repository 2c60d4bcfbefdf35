"""Runs an operator's procedures on real members, and reports what an application notices. The exit status is 1 if
MetaStore loses anything or cannot finish a procedure. Failed calls and pauses depend on the machine, so they are only
reported."""

import argparse
import contextlib
import dataclasses
import os
import random
import shutil
import signal
import statistics
import subprocess
import sys
import time
import unittest
import zlib
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

from tests.drill.deployment import Deployment, Outcome, Setup, Stuck
from tests.drill.procedures import PROCEDURES, Procedure
from tests.leftovers import temporary_directory

HERE = Path(__file__).resolve().parent

# The sample begins no procedure after this time. The longest one takes about 40 s.
SAMPLE_SECONDS = 60
COLUMNS = ("failed calls", "pause in ms", "elections", "lost")
# By server and procedure. None stands for a procedure that was not finished.
Outcomes = dict[str, dict[str, list[Outcome | None]]]


def program(path: str) -> str:
    if not (found := shutil.which(path)):
        raise argparse.ArgumentTypeError(f"{path} is not a program")
    return os.path.abspath(found)


def parse_arguments() -> tuple[argparse.Namespace, list[Procedure]]:
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False)
    parser.add_argument("metastore", type=program)
    parser.add_argument("--etcd", type=program, help="also run the procedures on this etcd")
    parser.add_argument("--release", type=program, help="MetaStore 0.10. Without it, there is no upgrade")
    parser.add_argument("--only", action="append", metavar="WORD", help="only procedures with this word in their name")
    parser.add_argument("--runs", type=int, default=1, help="show the medians of so many runs")
    parser.add_argument("--seed", type=int, help="draws the order of procedures and of members")
    parser.add_argument("--sample", action="store_true", help="two minutes at most; the program decides the seed")
    parser.add_argument("--keep", metavar="DIRECTORY", help="keep the logs and data directories there")
    settings = parser.parse_args()
    if settings.runs < 1:
        parser.error("--runs must be at least 1")
    procedures = [one for one in PROCEDURES if settings.release or not one.begins_with_release]
    # A busy machine could cost their short leases. tests/integration/sick_member_test.py is their sample.
    procedures = [one for one in procedures if not (settings.sample and one.is_fault)]
    for word in settings.only or []:
        if not any(word in one.name for one in procedures):
            parser.error(f"--only={word} matches none of: {'; '.join(one.name for one in procedures)}")
    if settings.sample and settings.seed is None:
        settings.seed = zlib.crc32(Path(settings.metastore).read_bytes())
    if settings.seed is not None:
        print(f"The order is that of --seed={settings.seed}.")
        procedures = [one for one in random.Random(settings.seed).sample(PROCEDURES, len(PROCEDURES))
                      if one in procedures]
    return settings, [one for one in procedures if any(word in one.name for word in settings.only or [""])]


def build_client(directory: str) -> str:
    if not shutil.which("go"):
        raise unittest.SkipTest("the drill's client needs a Go toolchain")
    path = os.path.join(directory, "client")
    subprocess.run(["go", "-C", HERE.parent / "bench" / "etcd", "build", "-o", path, HERE / "client.go"], check=True)
    return path


def figures(outcome: Outcome) -> tuple[int, ...]:
    return sum(outcome.errors.values()), outcome.pause_ms, outcome.elections, outcome.lost.total()


def describe(outcome: Outcome) -> str:
    summary = ", ".join(f"{column}: {value}" for column, value in zip(COLUMNS, figures(outcome), strict=True))
    return "\n".join([f"{summary}; longest pause: {outcome.paused}",
                      *(f"    failed {count}: {error}" for error, count in outcome.errors.items()),
                      *(f"    LOST {count}: {kind}" for kind, count in outcome.lost.items())])


def run(setup: Setup, procedures: list[Procedure], directory: str,
        deadline: float) -> Iterator[tuple[str, Outcome | None]]:
    """The procedures share a cluster, so that each meets what the others have left."""
    site = None
    with contextlib.ExitStack() as running:
        for procedure in procedures:
            binary = setup.release if procedure.begins_with_release else setup.server
            if binary is None or time.monotonic() > deadline:
                continue
            print(f"  {procedure.name:<32}", end="", flush=True)
            try:
                if site is None or procedure.needs_new_cluster:
                    running.close()
                    scheme = "http" if procedure.begins_without_peer_tls else "https"
                    leases = procedure.lease_seconds or setup.lease_seconds
                    fresh = Deployment(dataclasses.replace(setup, lease_seconds=leases), directory, binary, scheme)
                    if procedure.is_fault:
                        fresh.add_switchboard()
                    site = running.enter_context(fresh)
                procedure.run(site)
                site.outcome.lost = site.losses()
                print(describe(site.outcome), flush=True)
                yield procedure.name, site.outcome
                if procedure.is_fault:
                    site = None
            except (Stuck, AssertionError, subprocess.TimeoutExpired) as error:
                print(f"STUCK: {error}", flush=True)
                for member in site.members if site else []:
                    print(f"The log of {member.name} ends with:\n{member.log()[-1_500:]}")
                site = None
                yield procedure.name, None


def cells(runs: list[Outcome | None]) -> list[str]:
    """Losses are summed, because a median would hide one."""
    if not runs or None in runs:
        return ["stuck" if runs else "-"] * len(COLUMNS)
    *others, lost = zip(*(figures(one) for one in runs if one), strict=True)
    return [f"{value:,}" for value in (*map(statistics.median_high, others), sum(lost))]


def print_table(outcomes: Outcomes) -> None:
    layout = "| {:<30} |" + " {:>13} |" * len(COLUMNS)
    print(f"\nEach cell shows {' / '.join(outcomes)}.\n")
    print(layout.format("procedure", *COLUMNS))
    print(layout.format("-" * 30, *["-" * 13] * len(COLUMNS)))
    for name in outcomes["MetaStore"]:
        by_server = [cells(rows.get(name, [])) for rows in outcomes.values()]
        print(layout.format(name, *map(" / ".join, zip(*by_server, strict=True))))


def main() -> int:
    settings, procedures = parse_arguments()
    # Members have process groups of their own, so they would outlive a drill that does not unwind.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("drill: terminated"))
    servers = {"MetaStore": settings.metastore} | ({"etcd": settings.etcd} if settings.etcd else {})
    outcomes: Outcomes = {name: defaultdict(list) for name in servers}
    if settings.keep:
        os.makedirs(settings.keep, exist_ok=True)
    with temporary_directory(prefix="metastore-drill-") as scratch:
        client = build_client(scratch)
        for number in range(settings.runs):
            for name, server in servers.items():
                print(f"{name}, run {number + 1} of {settings.runs}", flush=True)
                is_etcd = name == "etcd"
                # In the sample, a busy machine must not cost the lease.
                setup = Setup(server, is_etcd, release=None if is_etcd else settings.release, client=client,
                              lease_seconds=60 if settings.sample else 15,
                              draw=None if settings.seed is None else random.Random(settings.seed))
                deadline = time.monotonic() + (SAMPLE_SECONDS if settings.sample else float("inf"))
                with temporary_directory(dir=scratch) as files:
                    for procedure, outcome in run(setup, procedures, os.path.abspath(settings.keep or files), deadline):
                        outcomes[name][procedure].append(outcome)
    print_table(outcomes)
    return int(any(one is None or one.lost for runs in outcomes["MetaStore"].values() for one in runs))


if __name__ == "__main__":
    sys.exit(main())
