"""Prints the ninja targets that the tests of some suites need: `meson_targets.py BUILD SUITE...`."""

import json
import sys
from pathlib import Path


def targets_of(build: Path, suites: set[str]) -> list[Path]:
    tests, targets = (json.loads((build / f"meson-info/intro-{name}.json").read_bytes())
                      for name in ("tests", "targets"))
    needed = {target for test in tests if suites & {name.partition(":")[2] for name in test["suite"]}
              for target in test["depends"]}
    return [Path(target["filename"][0]).resolve().relative_to(build) for target in targets if target["id"] in needed]


if __name__ == "__main__":
    print(*targets_of(Path(sys.argv[1]).resolve(), set(sys.argv[2:])), sep="\n")
