"""Builds the product with mutants, and checks that the tests notice each. See README.md."""

import argparse
import collections
import concurrent.futures
import functools
import random
import re
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from tests import RUN
from tests.mutants.generated import generate
from tests.mutants.relink import BUILD, JOBS, PRODUCT, SHARED, SIMULATOR, build_mutants
from tests.mutants.switches import turned_on
from tests.mutants.variants import IN_REAL_MEMBERS, ROOT, SCENARIOS, Variant, all_variants

RAFT_TEST = "src/core/raft/raft_test"
SEEDS = 400
CALM_SEEDS = 20
# How many mutants with a scenario, and how many with a story or a test, a rotation takes.
ROTATION_SCRIPTS = 5


class Survived(Exception):
    pass


def run(variant: Variant, *words: str | Path, **variables: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(words, capture_output=True, text=True, errors="replace",
                          env=turned_on(variant.name) | variables)


def failures(variant: Variant, simulator: Path, seeds: range, *options: str) -> Iterator[tuple[int, str]]:
    """The seeds that fail, with their oracles."""
    for seed in seeds:
        done = run(variant, simulator, "run", "--seed", str(seed), "--cpu-seconds", "30", *options)
        if done.returncode not in (0, 1):
            raise Survived(f"the simulator does not take {' '.join(options)}")
        if found := re.search(r"^FAIL seed=\d+ oracle=.* name=(\S+)", done.stdout, re.MULTILINE):
            yield seed, found[1]


@functools.cache
def passes_unchanged(seed: int, *options: str) -> bool:
    done = subprocess.run([BUILD / SIMULATOR, "run", "--seed", str(seed), *options], capture_output=True)
    return done.returncode == 0


def kill_by_story(variant: Variant, raft_test: Path) -> str:
    if run(variant, raft_test, "--test-case=the stories *", METASTORE_SCRIPT=Path(variant.story).stem).returncode == 0:
        raise Survived(f"the story {variant.story} passes")
    return f"story {variant.story}"


def kill_by_scenario(variant: Variant, simulator: Path) -> str:
    done = run(variant, simulator, "run", "--plan", SCENARIOS / variant.scenario)
    if done.returncode != 1 or not re.search(r"(?m)^FAIL ", done.stdout):
        raise Survived(f"the scenario {variant.scenario} does not fail")
    found = re.search(r"oracle=.* name=(\S+)", done.stdout)
    oracle = found[1] if found else "an answer"
    if not variant.profile and oracle != variant.oracle:
        raise Survived(f"the scenario {variant.scenario} fails by {oracle}, not by {variant.oracle}")
    return f"{oracle} in {variant.scenario}"


def kill_by_seed(variant: Variant, simulator: Path, last: int) -> str:
    options = ["--profile", variant.profile, *variant.options]
    others: collections.Counter[str] = collections.Counter()
    for seed, oracle in failures(variant, simulator, range(1, last + 1), *options):
        if oracle != variant.oracle:
            others[oracle] += 1
        elif not passes_unchanged(seed, *options):
            raise Survived(f"seed {seed} of {variant.profile} fails without the mutant, too")
        else:
            return f"{oracle} at seed {seed} of {variant.profile}"
    raise Survived(f"{variant.oracle} passes seeds 1..{last} of {variant.profile}; other failures: {dict(others)}")


def kill_by_test(variant: Variant, product: Path) -> str:
    script, *words = variant.test
    done = run(variant, RUN, ROOT / script, "--metastore", product, *words)
    if not (found := re.search(r"^FAIL: (\w+)", done.stderr, re.MULTILINE)):
        raise Survived(f"no assertion of {script} fails:\n{done.stderr}")
    return found[1]


def kill_by_program(variant: Variant) -> str:
    target, *words = variant.program
    if run(variant, SHARED / Path(target).name, *words).returncode != 1:
        raise Survived(f"{target} reports no failure")
    return target


def deaths(variant: Variant, options: argparse.Namespace) -> Iterator[str]:
    """Everything that the mutant's file names must notice it."""
    simulator = SHARED / Path(SIMULATOR).name
    if variant.story:
        yield kill_by_story(variant, SHARED / Path(RAFT_TEST).name)
    if variant.scenario:
        yield kill_by_scenario(variant, simulator)
    if variant.needs_faults and options.calm:
        for seed, _ in failures(variant, simulator, range(1, CALM_SEEDS + 1), "--calm", "--set", "checkup=0"):
            raise Survived(f"it needs no fault: seed {seed} fails with --calm")
    if variant.profile:
        yield kill_by_seed(variant, simulator, options.seeds)
    if variant.shown_by:
        done = run(variant, RUN, ROOT / variant.shown_by, "--metastore", SHARED / Path(PRODUCT).name)
        if done.returncode != 0:
            raise Survived(f"{variant.shown_by} does not show it:\n{done.stderr}")
        yield variant.shown_by
    if variant.test:
        yield kill_by_test(variant, SHARED / Path(PRODUCT).name)
    if variant.program:
        yield kill_by_program(variant)


def check(variants: list[Variant], options: argparse.Namespace) -> int:
    def verdict(variant: Variant) -> str:
        began = time.monotonic()
        try:
            killers = ", ".join(deaths(variant, options))
        except Survived as reason:
            return f"FAILED {variant.name}: {reason}"
        return f"PASSED {variant.name}: killed by {killers} ({time.monotonic() - began:.0f} s)"

    programs = {SIMULATOR, PRODUCT, RAFT_TEST, *(one.program[0] for one in variants if one.program)}
    # The stage after a rotation, production_bug, uses the same build.
    extra = [] if options.rotation is None else IN_REAL_MEMBERS
    build_mutants([one.name for one in variants] + extra, sorted(programs))
    failed = 0
    with concurrent.futures.ThreadPoolExecutor(JOBS) as pool:
        for line in pool.map(verdict, variants):
            print(line, flush=True)
            failed += line.startswith("FAILED")
    return 1 if failed else 0


def rotation(variants: list[Variant], turn: int) -> list[Variant]:
    """One mutant for two oracles in three, some with a scenario and some with a story. Each has its turn in time."""
    turn, third = divmod(turn, 3)
    oracles = sorted({one.oracle for one in variants if one.oracle})
    del oracles[third::3]
    groups = [([one for one in variants if one.oracle == oracle], 1) for oracle in oracles]
    groups.append(([one for one in variants if one.scenario], ROTATION_SCRIPTS))
    groups.append(([one for one in variants if one.story], ROTATION_SCRIPTS - 1))
    groups.append(([one for one in variants if one.test or one.program], 2))
    names = {group[(turn + i) % len(group)].name for group, count in groups for i in range(count)}
    return [one for one in variants if one.name in names]


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev mutants", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help="a mutant, or the part of its name before a dash")
    parser.add_argument("--seeds", type=int, default=SEEDS, help="how many seeds a mutant may survive")
    parser.add_argument("--calm", action="store_true", help="also check that mutants with needs_faults need them")
    parser.add_argument("--generate", type=int, metavar="N", help="draw N mutants in place of the written ones")
    parser.add_argument("--draw", type=int, default=random.randrange(10**6), help="the number that decides which")
    parser.add_argument("--since", metavar="COMMIT", help="draw them only in lines that have changed since COMMIT")
    parser.add_argument("--rotation", type=int, metavar="TURN", help="the sample of ./dev test --deep")
    options = parser.parse_args()
    if options.generate:
        return generate(options.generate, options.draw, options.since, options.names)
    if options.since is not None:
        parser.error("--since needs --generate")
    variants = all_variants()
    if options.names:
        named = {name: [one for one in variants if f"{one.name}-".startswith(f"{name}-")] for name in options.names}
        if unknown := [name for name in named if not named[name]]:
            parser.error(f"there is no mutant {unknown[0]}")
        variants = [one for group in named.values() for one in group]
    if options.rotation is not None:
        variants = rotation(variants, options.rotation)
    return check(variants, options)


if __name__ == "__main__":
    sys.exit(main())
