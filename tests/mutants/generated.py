"""Mutants that no author chose: small changes at random places of the core and the API. See README.md."""

import collections
import concurrent.futures
import dataclasses
import random
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from tests.mutants.relink import BUILD, JOBS, SIMULATOR, relink, sources_of
from tests.mutants.switches import bodies, closing, code_of, switch, turned_on, with_edits
from tests.mutants.variants import ROOT, product_sources

SEEDS = range(1, 301)
SEEDS_A_MUTANT = 30
# A seed that passes needs a few seconds at most.
CPU_SECONDS = "15"
FOLDER = ROOT / "build" / "mutants" / "generated"
# Without the simulator's own client.
_MUTATED = re.compile(r"/src/(core|api)/(?!grpc/http2_client)")
_MOVED = {" < ": " <= ", " <= ": " < ", " > ": " >= ", " >= ": " > "}
_STATEMENT = re.compile(r"(?<=[;{}])\s*\n *(?!return\b|break;|continue;|static_assert)"
                        r"((?:\+\+|--)?[a-z_](?:[\w.:\[\]]|->)*(?=[(;]| [-+|]?= )[^;]*;)")
_RESULT = re.compile(r"\b(?:return|const bool \w+ =)\s([^;{}]+);")


@dataclasses.dataclass(frozen=True)
class Mutant:
    path: Path
    start: int
    stop: int
    kind: str
    wrong: str = ""

    def edit(self, text: str, name: str) -> tuple[slice, str]:
        right = text[self.start:self.stop]
        return slice(self.start, self.stop), {"drop": f"if (!{switch(name)}) {right}",
                                              "negate": f"{switch(name)} == !({right})",
                                              "bound": f"{switch(name)} ? ({self.wrong}) : ({right})"}[self.kind]

    @property
    def lines(self) -> range:
        text = product_sources()[self.path]
        return range(text.count("\n", 0, self.start) + 1, text.count("\n", 0, self.stop) + 2)

    def __str__(self) -> str:
        text = product_sources()[self.path]
        shown = " ".join((self.wrong or text[self.start:self.stop]).split())
        return f"{self.path.relative_to(ROOT)}:{self.lines[0]}: {self.kind}: {shown[:140]}"


def mutants_in(path: Path, text: str) -> Iterator[Mutant]:
    def bounds(start: int, stop: int) -> Iterator[Mutant]:
        for sign in re.compile("|".join(_MOVED)).finditer(code, start, stop):
            yield Mutant(path, start, stop, "bound", text[start:sign.start()] + _MOVED[sign[0]] + text[sign.end():stop])

    code = code_of(text)
    for body in bodies(code):
        for found in re.compile(r"\b(if|while) \(").finditer(code, body.start, body.stop):
            stop = closing(code, found.end() - 1)
            start = max(found.end(), code.rfind(";", 0, stop) + 1)
            # A declaration cannot be negated.
            if not re.search(r" =\s|}", code[start:stop]):
                yield from bounds(start, stop)
                if found[1] == "if":
                    yield Mutant(path, start, stop, "negate")
        for found in _RESULT.finditer(code, body.start, body.stop):
            yield from bounds(*found.span(1))
        for found in _STATEMENT.finditer(code, body.start, body.stop):
            is_whole = all(found[1].count(left) == found[1].count(right) for left, right in ("()", "{}"))
            line_above = code[code.rfind("\n", 0, found.start()) + 1:found.start()]
            if is_whole and not re.search(r"\bfor \([^{]*$", line_above):
                yield Mutant(path, *found.span(1), "drop")


def changed_lines(since: str) -> dict[Path, set[int]]:
    """The lines of today's sources that differ from those of a commit. A renamed file keeps its old lines."""
    done = subprocess.run(["git", "diff", "-U0", "-M", "--no-color", "--no-ext-diff", "--no-prefix", "--end-of-options",
                           since, "--", "src"], cwd=ROOT, capture_output=True, text=True, errors="replace")
    if done.returncode != 0:
        sys.exit(f"--since needs a commit of this clone: {done.stderr.strip()}")
    lines: dict[Path, set[int]] = collections.defaultdict(set)
    path = ROOT
    for name, first, count in re.findall(r"(?m)^(?:\+\+\+ (.*)|@@ \S+ \+(\d+)(?:,(\d+))? @@)", done.stdout):
        if name:
            path = ROOT / name
        else:
            lines[path].update(range(int(first), int(first) + int(count or 1)))
    return lines


def draw(count: int, number: int, since: str | None) -> list[Mutant]:
    used = sources_of(BUILD, SIMULATOR)
    candidates = [mutant for path, text in product_sources().items() if path in used and _MUTATED.search(str(path))
                  for mutant in mutants_in(path, text)]
    if since is not None:
        changed = changed_lines(since)
        candidates = [one for one in candidates if not changed[one.path].isdisjoint(one.lines)]
    random.Random(number).shuffle(candidates)
    drawn: list[Mutant] = []
    for one in candidates:
        if len(drawn) < count and not any(one.path == other.path and one.start < other.stop and other.start < one.stop
                                          for other in drawn):
            drawn.append(one)
    return sorted(drawn, key=lambda one: (one.path, one.start))


@dataclasses.dataclass(frozen=True)
class Run:
    hash: str
    failure: str
    reached: set[str]


def run(seed: int, name: str = "") -> Run:
    done = subprocess.run([FOLDER / Path(SIMULATOR).name, "run", "--seed", str(seed), "--cpu-seconds", CPU_SECONDS],
                          capture_output=True, text=True, errors="replace",
                          env=turned_on(name) | {"METASTORE_REACHED": "1"})
    last = re.search(r"^(?:PASS .* hash=(\w+)|FAIL .* oracle=.* name=(\S+)|UNDECIDED )", done.stdout, re.MULTILINE)
    if not last:
        raise RuntimeError(f"seed {seed} has no verdict:\n{done.stderr}")
    return Run(last[1] or "", "" if last[1] else last[2] or "time or memory",
               set(re.findall(r"^REACHED (.*)", done.stderr, re.MULTILINE)))


def verdict(name: str, right: dict[int, Run]) -> tuple[str, str]:
    seeds = [seed for seed in right if name in right[seed].reached and not right[seed].failure][:SEEDS_A_MUTANT]
    changed = 0
    for seed in seeds:
        wrong = run(seed, name)
        if wrong.failure:
            return "killed", f"{wrong.failure}, seed {seed}"
        changed += wrong.hash != right[seed].hash
    if not seeds:
        return "not reached", f"{len(right)} seeds"
    if changed:
        return "survived, other hash", f"{changed} of {len(seeds)} seeds"
    return "survived, same hash", f"{len(seeds)} seeds"


def generate(count: int, number: int, since: str | None, only: list[str]) -> int:
    mutants = {f"G{i}": mutant for i, mutant in enumerate(draw(count, number, since), 1)}
    if not mutants:
        sys.exit(f"no line that can be mutated has changed since {since}")
    if unknown := set(only) - set(mutants):
        sys.exit(f"there is no mutant {min(unknown)}")
    print(f"./dev mutants --generate {count} --draw {number}" + (f" --since {since}" if since else ""), flush=True)
    edits = collections.defaultdict(list)
    for name, mutant in mutants.items():
        edits[mutant.path].append(mutant.edit(product_sources()[mutant.path], name))
    relink(BUILD, [SIMULATOR], {path: with_edits(product_sources()[path], edits[path]) for path in edits}, FOLDER)
    right = {}
    totals: collections.Counter[str] = collections.Counter()
    with concurrent.futures.ThreadPoolExecutor(JOBS) as pool:
        for seed, result in zip(SEEDS, pool.map(run, SEEDS), strict=True):
            right[seed] = result
            if result.failure or seed % 50 == 0:
                print(f"without a mutant, seed {seed} of {len(SEEDS)}: {result.failure or 'passed'}", file=sys.stderr)
        names = only or list(mutants)
        for name, (fate, how) in zip(names, pool.map(lambda name: verdict(name, right), names), strict=True):
            totals[fate] += 1
            print(f"{name} {fate} ({how}) {mutants[name]}", flush=True)
    print("; ".join(f"{fate}: {total}" for fate, total in sorted(totals.items())))
    return 0
