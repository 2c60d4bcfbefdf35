"""Runs real members and real client libraries under overlapping faults, drawn from a seed. The exit status is 1 if a
schedule fails on MetaStore."""

import argparse
import concurrent.futures
import contextlib
import math
import os
import random
import shutil
import signal
import subprocess
import sys
import threading
import time
import unittest
from collections import Counter, defaultdict

from tests.clients.libraries import GO, drill_command
from tests.drill import judge
from tests.drill.application import Application
from tests.drill.deployment import Setup, Stuck
from tests.drill.drill import program
from tests.drill.random_site import RandomSite
from tests.drill.schedule import LIBRARIES, Schedule, Step
from tests.drill.tools import Tools
from tests.integration.servers import etcd_programs
from tests.leftovers import temporary_directory
from tests.options import BUILD, SIMULATOR
from tests.waiting import wait_until

# gRPC's backoff grows to two minutes.
RECOVERY_SECONDS = 150
Figures = dict[str, Counter[str]]  # By library.


class Run:
    """One schedule on one kind of server."""

    def __init__(self, site: RandomSite, schedule: Schedule) -> None:
        self.site, self.schedule = site, schedule
        self.began = time.monotonic()
        self.applications = [Application(site, library, route) for library, route in schedule.routes.items()]
        self.outages: dict[str, list[tuple[float, float]]] = defaultdict(list)
        self.restarted_at = math.inf
        self.is_aborted = threading.Event()

    def now(self) -> float:
        return time.monotonic() - self.began

    def start_applications(self, commands: dict[str, list[str]], etcd: str) -> None:
        for number, one in enumerate(self.applications):
            links = self.site.open_links(one.library, number)
            one.start(commands[one.library], one.open_route(links, etcd), self.began)
        if idle := self.await_work(RECOVERY_SECONDS):
            raise Stuck(f"no work before the first fault: {idle}")

    def await_work(self, seconds: int) -> list[tuple[str, str]]:
        """Returns the libraries and activities that have no success in that time."""
        since, revision = self.now(), self.site.revision()

        def idle() -> list[tuple[str, str]]:
            return [(one.library, activity) for one in self.applications
                    for activity in judge.idle_activities(one.reports, since, revision)
                    if one.holds_lease or activity != "lease"]

        with contextlib.suppress(AssertionError):
            wait_until(lambda: not idle(), seconds, interval=0.5)
        return idle()

    def play_track(self, steps: list[Step]) -> None:
        for step in steps:
            if self.is_aborted.wait(step.pause):
                return
            began = self.now()
            if step.fault.starts_member:
                self.restarted_at = min(self.restarted_at, began)
            step.fault.run(self.site, step)
            hit = step.picked if step.libraries == LIBRARIES else step.libraries
            whose = ": " + ", ".join(hit) if hit else ""
            print(f"  {began:5.1f} to {self.now():5.1f} s  {step.fault.name}{whose}", flush=True)
            for library in self.schedule.cut_off_by(step):
                self.outages[library].append((began, self.now()))

    def play(self) -> None:
        with concurrent.futures.ThreadPoolExecutor(len(self.schedule.tracks)) as pool:
            tracks = [pool.submit(self.play_track, steps) for steps in self.schedule.tracks]
            try:
                for track in concurrent.futures.as_completed(tracks):
                    track.result()
            finally:
                self.is_aborted.set()
        self.site.await_ready(*self.site.members)

    def failures(self, figures: Figures, judges_time: bool, may_skip: bool) -> list[str]:
        idle = self.await_work(RECOVERY_SECONDS if judges_time else 15)
        late = [f"{library}: its {activity} does not work again" for library, activity in idle]
        reports = {one.library: list(one.reports) for one in self.applications}
        revision = self.site.revision()
        stored, *others = (self.site.stored(member, revision) for member in self.site.members)
        failures = [] if all(one == stored for one in others) else ["the members have different keys"]
        revisions = sorted({*self.site.loaded, *(one for pair in stored.values() for one in pair)})
        for library in LIBRARIES:
            history = judge.History(stored, revisions, self.outages[library])
            counts, found = judge.judge(reports[library], history)
            figures[library] += counts
            if counts["skipped events"] and not may_skip:
                found.append(f"skipped {counts['skipped events']} events after the header of created")
            failures += [f"{library}: {one}" for one in found]
            failures += [f"{library}: was logged out at {one.at:.0f} s, before any restart"
                         for one in judge.of_kind(reports[library], "logged_out")[:1] if one.at < self.restarted_at]
            late += [f"{library}: {one}" for one in judge.needless_expiries(reports[library], history)]
        failures += self.site.tools.failures(stored)
        print("  " + ", ".join(f"{count} {what}" for what, count in sorted(self.site.tools.counts.items())), flush=True)
        for checker in self.site.checkers.values():
            checker.finish()
        return failures + late if judges_time else failures


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev drill --random", description=__doc__, allow_abbrev=False)
    parser.add_argument("metastore", type=program, help=argparse.SUPPRESS)
    parser.add_argument("--on", action="append", choices=("MetaStore", "etcd"), help="may be given twice")
    parser.add_argument("--release", type=program, help="MetaStore 0.10. Without it, no cluster is mixed")
    parser.add_argument("--seed", type=int, default=random.randrange(10**9), help="of the first schedule")
    parser.add_argument("--runs", type=int, default=1, help="the number of schedules")
    parser.add_argument("--seconds", type=int, default=180, help="the length of a schedule")
    parser.add_argument("--sample", action="store_true", help="judge only what does not depend on time")
    parser.add_argument("--keep", metavar="DIRECTORY", help="keep the reports, logs and data directories there")
    settings = parser.parse_args()
    if settings.runs < 1 or settings.seconds < 10:
        parser.error("it takes at least one schedule of ten seconds")
    return settings


def print_table(figures: dict[str, Figures]) -> None:
    layout = "| {:<10} |" + " {:>15} |" * len(judge.COLUMNS)
    print(f"\nOn {' / '.join(figures)}:\n")
    print(layout.format("library", *judge.COLUMNS))
    print(layout.format("-" * 10, *["-" * 15] * len(judge.COLUMNS)))
    for library in LIBRARIES:
        print(layout.format(library, *(" / ".join(f"{one[library][column]:,}" for one in figures.values())
                                       for column in judge.COLUMNS)))


def run_schedule(settings: argparse.Namespace, schedule: Schedule, server: str, figures: Figures) -> list[str]:
    commands = {library: drill_command(library, BUILD) for library in LIBRARIES}
    etcd, is_etcd = etcd_programs(GO[-1])[0], server == "etcd"
    release = settings.release if schedule.is_mixed and not is_etcd else None
    setup = Setup(etcd if is_etcd else settings.metastore, is_etcd, release, random.Random(schedule.seed))
    print(f"--seed={schedule.seed} on {server}: {schedule.members} members{', one of 0.10' if release else ''}\n  "
          + "; ".join(f"{library}: {route}" for library, route in schedule.routes.items()), flush=True)
    with temporary_directory(prefix="metastore-drill-") as directory:
        if settings.keep:
            os.makedirs(directory := os.path.abspath(f"{settings.keep}/{schedule.seed}-{server}"), exist_ok=True)
        site = RandomSite(setup, directory, schedule.members, SIMULATOR)
        # A simple token can end with a restart. The proxy then loses its watches, and does not tell its clients.
        if "grpc-proxy" in schedule.routes.values():
            site.use_jwt()
        if schedule.has_short_log:
            site.flags += ["--snapshot-count=20", "--snapshot-catchup-entries=10"]
        try:
            with site:
                run = Run(site, schedule)
                print(f"  Times count from {time.strftime('%T')}.", flush=True)
                run.start_applications(commands, etcd)
                # The faults of that library's links also hit the tools.
                site.tools = Tools(site, settings.metastore, site.open_links(LIBRARIES[0], 0))
                run.play()
                return run.failures(figures, judges_time=not settings.sample, may_skip=is_etcd or release is not None)
        except (Stuck, AssertionError, subprocess.TimeoutExpired) as error:
            return [str(error)]


def main() -> int:
    settings = parse_arguments()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("drill: terminated"))
    if not shutil.which("haproxy"):
        raise unittest.SkipTest("it needs haproxy on the path")
    print("Preparing the libraries. The first time takes some minutes.", flush=True)
    figures: dict[str, Figures] = {server: defaultdict(Counter) for server in settings.on or ["MetaStore"]}
    has_failed = False
    for seed in range(settings.seed, settings.seed + settings.runs):
        for server, counts in figures.items():
            failures = run_schedule(settings, Schedule(seed, settings.seconds), server, counts)
            for verdict in [f"FAILS: {one}" for one in failures] or ["passes"]:
                print(f"  {seed} on {server} {verdict}", flush=True)
            has_failed |= bool(failures) and server == "MetaStore"
    print_table(figures)
    return int(has_failed)


if __name__ == "__main__":
    sys.exit(main())
