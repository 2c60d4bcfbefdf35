"""Searches seeds for failures, and shrinks what it finds. A failure that tests/sim/known lists is accepted."""

import argparse
import dataclasses
import os
import re
import secrets
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# A shard that searches for a time has so many seeds before those of the next one begin.
SHARD_SEEDS = 10**9
# A round of the fuzzers takes up to so many seeds. There is one for so many seeds or seconds of the simulator.
ROUND_SEEDS, ROUND_SECONDS = 400, 100


@dataclasses.dataclass(frozen=True)
class Failure:
    seed: int
    oracle: str  # Empty if the run was undecided.


def shard_of(text: str) -> tuple[int, int]:
    found = re.fullmatch(r"(\d+)/(\d+)", text)
    if not found or not 1 <= int(found[1]) <= int(found[2]):
        raise argparse.ArgumentTypeError("write I/N, with I from 1 to N")
    return int(found[1]), int(found[2])


def positive(text: str) -> int:
    if not text.isdecimal() or int(text) == 0:
        raise argparse.ArgumentTypeError("write a number above 0")
    return int(text)


def seeds_of(first: int, count: int | None, shard: tuple[int, int]) -> range:
    """The shards share no seed, and together they have all."""
    number, shards = shard
    count = count or SHARD_SEEDS * shards
    return range(first + count * (number - 1) // shards, first + count * number // shards)


def file_name(seed: int, members: int | None) -> str:
    return f"seed_{seed}_members_{members}.txt" if members else f"seed_{seed}.txt"


def oracle_of(output: str) -> str:
    found = re.search(r"^FAIL .*oracle=(.*) at=", output, re.MULTILINE)
    return found[1] if found else ""


def swarm(simulator: Path, words: list[str], hashes: Path | None) -> tuple[list[Failure], str]:
    """Prints each failure when it happens. Also returns how many seeds ran, and which."""
    failures, lines = [], []
    with subprocess.Popen([simulator, "swarm", "--hashes", *words], stdout=subprocess.PIPE, text=True,
                          errors="replace") as process:
        for line in process.stdout or ():
            lines.append(line)
            if found := re.match(r"(?:FAIL|UNDECIDED) seed=(\d+)", line):
                failures.append(Failure(int(found[1]), oracle_of(line)))
            if re.match(r"(FAIL|UNDECIDED) seed=|GAVE UP |  [^ ]", line):
                print(line, end="", flush=True)
    if hashes:
        hashes.write_text("".join(line for line in lines if line.startswith("seed=")))
    total = re.search(r"^(?:PASS|FAIL) seeds=([1-9]\d*) range=(\S+)", "".join(lines), re.MULTILINE)
    if not total and not failures and process.returncode != 0:
        sys.exit(f"no seed has ended; the simulator's exit status is {process.returncode}")
    return failures, f"{total[1]} seeds of {total[2]}" if total else "1 seed"


def is_known(simulator: Path, failure: Failure, scenario: Path) -> bool:
    if not scenario.is_file() or not failure.oracle:
        return False
    done = subprocess.run([simulator, "run", "--plan", scenario], capture_output=True, text=True, errors="replace")
    return oracle_of(done.stdout) == failure.oracle


def fuzz(programs: list[Path], firsts: range) -> bool:
    """Gives fresh seeds to the randomized unit tests. Returns whether all have passed."""
    for number, first in enumerate(firsts, 1):
        for program in programs:
            done = subprocess.run([program, "--test-suite=fuzzers"], capture_output=True, text=True, errors="replace",
                                  env=os.environ | {"METASTORE_FIRST_SEED": str(first)})
            if done.returncode != 0:
                print(f"{done.stdout}{done.stderr}FAILED METASTORE_FIRST_SEED={first} {program} --test-suite=fuzzers")
                return False
        print(f"PASSED fuzzers, round {number} of {len(firsts)}", flush=True)
    return True


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev hunt", description=__doc__)
    parser.add_argument("simulator", type=Path, help=argparse.SUPPRESS)
    parser.add_argument("--seeds", type=positive)
    parser.add_argument("--seconds", type=positive)
    parser.add_argument("--from", dest="first", type=positive, default=secrets.randbits(48))
    parser.add_argument("--shard", type=shard_of, default=(1, 1))
    parser.add_argument("--members", type=positive)
    parser.add_argument("--profile")
    parser.add_argument("--no-shrink", action="store_true")
    parser.add_argument("--shrink-seconds", default="300", help=argparse.SUPPRESS)
    parser.add_argument("--fuzzer", type=Path, action="append", help=argparse.SUPPRESS)
    parser.add_argument("--twice", action="store_true")
    parser.add_argument("--hashes", type=Path)
    parser.add_argument("--known", type=Path, default=ROOT / "tests" / "sim" / "known")
    parser.add_argument("--found", type=Path, default=ROOT / "build" / "hunt")
    parser.add_argument("--set", action="append", default=[])
    options = parser.parse_args()
    if not options.seeds and not options.seconds:
        options.seconds = 600
    if options.seeds and options.seeds < options.shard[1]:
        parser.error("there are more shards than seeds")
    return options


def main() -> int:
    options = parse()
    seeds = seeds_of(options.first, options.seeds, options.shard)
    settings = [word for setting in options.set for word in ("--set", setting)]
    settings += ["--members", str(options.members)] if options.members else []
    settings += ["--profile", options.profile] if options.profile else []
    words = ["--seeds", f"{seeds[0]}..{seeds[-1]}", *settings]
    words += ["--seconds", str(options.seconds)] if options.seconds else []
    words += ["--jobs", os.environ["JOBS"]] if os.environ.get("JOBS") else []
    words += ["--twice"] if options.twice else []
    print(f"seeds from {seeds[0]} on", *settings, flush=True)
    failures, searched = swarm(options.simulator, words, options.hashes)
    unknown: dict[str, Failure] = {}
    for failure in failures:
        scenario = options.known / file_name(failure.seed, options.members)
        if is_known(options.simulator, failure, scenario):
            print(f"SKIPPED seed {failure.seed}: a known failure of {failure.oracle}, {os.path.relpath(scenario)}")
        else:
            print(f"FAILED seed {failure.seed}", *settings)
            unknown.setdefault(failure.oracle, failure)
    if not unknown:
        print(f"PASSED {searched}", *settings)
    # One failure for each oracle, because a common fault fails many seeds.
    for failure in unknown.values():
        if failure.oracle and not options.no_shrink:
            options.found.mkdir(parents=True, exist_ok=True)
            sys.stdout.flush()
            subprocess.run([options.simulator, "shrink", "--seed", str(failure.seed), *settings, "--seconds",
                            options.shrink_seconds, "-o",
                            options.found / file_name(failure.seed, options.members)], check=False)
    rounds = seeds[::ROUND_SEEDS][:options.seconds and 1 + options.seconds // ROUND_SECONDS]
    fuzzers_pass = not options.fuzzer or fuzz(options.fuzzer, rounds)
    return 0 if fuzzers_pass and not unknown else 1


if __name__ == "__main__":
    sys.exit(main())
