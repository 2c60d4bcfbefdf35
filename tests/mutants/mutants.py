#!/usr/bin/env python3
"""Builds the product with one wrong variant at a time, and checks that the tests notice it. See README.md."""

import argparse
import concurrent.futures
import dataclasses
import os
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from relink import relink
from variants import ROOT, SCENARIOS, DoesNotApply, Variant, all_variants, changed_sources, product_sources

BUILD = ROOT / "build" / "gcc"
SIMULATOR = "src/sim/metastore-sim"
PRODUCT = "src/metastore"
RAFT_TEST = "src/core/raft/raft_test"
CALM_SEEDS = 20
SEEDS_MAX = 3000
# How far a rotation searches if the recorded seed has changed its meaning.
ROTATION_SEEDS = 100
# A variant that one of so few seeds has killed is common. ROTATION_SEEDS must kill it again.
COMMON_SEED_MAX = 4
# How many variants with a scenario, and how many with a story, a rotation takes.
ROTATION_SCRIPTS = 3


class Survived(Exception):
    pass


class Stale(Exception):
    pass


@dataclasses.dataclass(frozen=True)
class Kill:
    oracle: str
    seed: int


def first_failure(simulator: Path, first: int, last: int, *options: str) -> Kill | None:
    with subprocess.Popen([simulator, "swarm", "--jobs", "1", "--seeds", f"{first}..{last}", *options], text=True,
                          errors="replace", stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as swarm:
        for line in swarm.stdout or ():
            if found := re.match(r"FAIL seed=(\d+) oracle=(.*) at=", line):
                swarm.kill()
                return Kill(found[2], int(found[1]))
    return None


def correct_run(variant: Variant, seed: int) -> str:
    """The start of the seed's hash without the variant. While it stays the same, so does the meaning of the seed."""
    done = subprocess.run([BUILD / SIMULATOR, "run", "--seed", str(seed), *variant.options], capture_output=True,
                          text=True, errors="replace")
    found = re.search(r"^PASS .* hash=(\w{8})", done.stdout, re.MULTILINE)
    if not found:
        raise Survived(f"seed {seed} fails without the variant, too")
    return found[1]


def kill_by_story(variant: Variant, raft_test: Path) -> str:
    done = subprocess.run([raft_test, "--test-case=the stories *"], capture_output=True,
                          env=os.environ | {"METASTORE_SCRIPT": Path(variant.story).stem})
    if done.returncode == 0:
        raise Survived(f"the story {variant.story} passes")
    return f"story {variant.story}"


def kill_by_scenario(variant: Variant, simulator: Path) -> str:
    done = subprocess.run([simulator, "run", "--plan", SCENARIOS / variant.scenario], capture_output=True, text=True,
                          errors="replace")
    if done.returncode != 1 or "\nFAIL " not in done.stdout:
        raise Survived(f"the scenario {variant.scenario} does not fail")
    found = re.search(r"oracle=(.*) at=", done.stdout)
    oracle = found[1] if found else "an answer"
    if not variant.needs_seed and oracle != variant.oracle:
        raise Survived(f"the scenario {variant.scenario} fails by {oracle}, not by {variant.oracle}")
    return f"{oracle} in {variant.scenario}"


def kill_by_seed(variant: Variant, simulator: Path, is_rotation: bool, is_recorded: bool) -> str:
    kill = first_failure(simulator, variant.seed, variant.seed, *variant.options) if variant.seed else None
    if not kill and variant.run and correct_run(variant, variant.seed) == variant.run and is_rotation:
        raise Survived(f"seed {variant.seed} is the same run as before, but {variant.oracle} no longer fails it")
    last = ROTATION_SEEDS if is_rotation else SEEDS_MAX
    kill = kill or first_failure(simulator, 1, last, *variant.options)
    if not kill and is_rotation and variant.seed > COMMON_SEED_MAX:
        raise Stale(f"seed {variant.seed} has changed its meaning; ./dev mutants --record {variant.name} finds another")
    if not kill:
        raise Survived(f"seeds 1..{last} pass")
    run = correct_run(variant, kill.seed)
    if is_recorded:
        variant.record(oracle=kill.oracle, seed=kill.seed, run=run)
    return f"{kill.oracle} at seed {kill.seed}"


def kill(variant: Variant, folder: Path, options: argparse.Namespace) -> list[str]:
    """How the variant dies. Everything that its file names must notice it."""
    is_rotation = options.rotation is not None
    wanted = {SIMULATOR: variant.needs_seed or variant.scenario, RAFT_TEST: variant.story, PRODUCT: variant.shown_by}
    relink(BUILD, [target for target in wanted if wanted[target]], changed_sources(variant.change, product_sources()),
           folder)
    simulator = folder / Path(SIMULATOR).name
    deaths = []
    if variant.story:
        deaths.append(kill_by_story(variant, folder / Path(RAFT_TEST).name))
    if variant.scenario:
        deaths.append(kill_by_scenario(variant, simulator))
    if variant.needs_faults and not is_rotation and (noise := first_failure(simulator, 1, CALM_SEEDS, "--calm")):
        raise Survived(f"it needs no fault: seed {noise.seed} fails with --calm")
    if variant.needs_seed:
        deaths.append(kill_by_seed(variant, simulator, is_rotation, options.record))
    if variant.shown_by:
        done = subprocess.run([sys.executable, ROOT / variant.shown_by, folder / Path(PRODUCT).name],
                              capture_output=True, text=True)
        if done.returncode != 0:
            raise Survived(f"{variant.shown_by} does not show it:\n{done.stderr}")
        deaths.append(variant.shown_by)
    return deaths


def verdict(variant: Variant, options: argparse.Namespace) -> str:
    began = time.monotonic()
    kept = ROOT / "build" / "mutants" / variant.name
    with tempfile.TemporaryDirectory(prefix="metastore-variant-") as folder:
        try:
            deaths = kill(variant, kept if options.keep else Path(folder), options)
        except Stale as reason:
            return f"SKIPPED {variant.name}: {reason}"
        except (Survived, DoesNotApply, subprocess.CalledProcessError) as reason:
            return f"FAILED {variant.name}: {reason}"
    return f"PASSED {variant.name}: killed by {', '.join(deaths)} ({time.monotonic() - began:.0f} s)"


def rotation(variants: list[Variant], turn: int) -> list[Variant]:
    """One variant for each oracle, some with a scenario and some with a story. In time, each variant has its turn."""
    groups = [([one for one in variants if one.oracle == oracle], 1)
              for oracle in sorted({one.oracle for one in variants if one.oracle})]
    groups.append(([one for one in variants if one.scenario], ROTATION_SCRIPTS))
    groups.append(([one for one in variants if one.story], ROTATION_SCRIPTS))
    names = {group[(turn + i) % len(group)].name for group, count in groups for i in range(count)}
    return [one for one in variants if one.name in names]


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev mutants", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help="a variant, or the part of its name before a dash")
    parser.add_argument("--record", action="store_true", help="write the oracle and the seed into the variant's file")
    parser.add_argument("--keep", action="store_true", help="keep the variant's programs in build/mutants/NAME")
    parser.add_argument("--rotation", type=int, metavar="TURN", help="the sample of ./dev test --deep")
    options = parser.parse_args()
    variants = all_variants()
    if options.names:
        named = {name: [one for one in variants if f"{one.name}-".startswith(f"{name}-")] for name in options.names}
        if unknown := [name for name in named if not named[name]]:
            parser.error(f"there is no variant {unknown[0]}")
        variants = [one for group in named.values() for one in group]
    if options.rotation is not None:
        variants = rotation(variants, options.rotation)
    failed = 0
    with concurrent.futures.ThreadPoolExecutor(int(os.environ.get("JOBS", os.cpu_count() or 1))) as pool:
        for future in concurrent.futures.as_completed([pool.submit(verdict, one, options) for one in variants]):
            print(future.result(), flush=True)
            failed += future.result().startswith("FAILED")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
