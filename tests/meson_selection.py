"""Prints the selected tests, or the ninja targets that they need: `meson_selection.py tests|targets BUILD NAME...`.

A name selects a suite, a test, or all variants of a test: `start` selects `start, lmdb` and `start, memory`.
The variable STAGES has more names to suggest for a wrong one."""

import difflib
import json
import os
import sys
from pathlib import Path
from typing import Any

Test = dict[str, Any]


def introspect(build: Path, subject: str) -> Any:
    return json.loads((build / f"meson-info/intro-{subject}.json").read_bytes())


def names_of(test: Test) -> set[str]:
    return {test["name"], test["name"].partition(",")[0], *(suite.partition(":")[2] for suite in test["suite"])}


def select(tests: list[Test], names: list[str]) -> list[Test]:
    known = sorted({name for test in tests for name in names_of(test)})
    for name in names:
        if name not in known:
            similar = difflib.get_close_matches(name, {*known, *os.environ.get("STAGES", "").split()}, 5, cutoff=0)
            sys.exit(f"dev: no stage, suite or test is named {name!r}. The closest: {', '.join(map(repr, similar))}")
    return [test for test in tests if not names_of(test).isdisjoint(names)]


def targets_of(build: Path, tests: list[Test]) -> list[Path]:
    needed = {target for test in tests for target in test["depends"]}
    return [Path(target["filename"][0]).resolve().relative_to(build) for target in introspect(build, "targets")
            if target["id"] in needed]


def main() -> None:
    build = Path(sys.argv[2]).resolve()
    tests = select(introspect(build, "tests"), sys.argv[3:])
    # The tests stay in the order of their priority, because Meson starts them in the order of its arguments.
    for line in targets_of(build, tests) if sys.argv[1] == "targets" else [test["name"] for test in tests]:
        print(line)


if __name__ == "__main__":
    main()
