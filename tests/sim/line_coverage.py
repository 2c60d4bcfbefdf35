#!/usr/bin/env python3
"""Runs seeds in a simulator that clang has instrumented, and shows which lines of the product they ran.

It also lists the pairs of features that no default seed combines."""

import argparse
import collections
import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

from tests.leftovers import temporary_directory
from tests.sim.feature_pairs import drawn_features, missing_pairs

PLANS = 2000
SOURCES = Path(__file__).resolve().parents[2] / "src"
NOT_THE_PURE_PRODUCT = r"/src/(sim|explain)/|/build/|_(posix|asio|openssl|lmdb)\."


def table(report: str) -> str:
    """One row for each folder of the first two levels. `report` is the JSON of llvm-cov."""
    lines: collections.Counter[tuple[str, ...]] = collections.Counter()
    run = lines.copy()
    for file in json.loads(report)["data"][0]["files"]:
        parts = Path(file["filename"]).relative_to(SOURCES).parent.parts
        for folder in {parts[:1], parts[:2]}:
            lines[folder] += file["summary"]["lines"]["count"]
            run[folder] += file["summary"]["lines"]["covered"]
    rows = [f"{'folder':<16}{'lines':>7}{'not run':>9}{'run':>8}"]
    for folder, count in sorted((+lines).items()):
        name = "  " * (len(folder) - 1) + folder[-1]
        rows.append(f"{name:<16}{count:>7}{count - run[folder]:>9}{run[folder] / count:>8.1%}")
    return "\n".join(rows)


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev coverage", description=__doc__, allow_abbrev=False)
    parser.add_argument("build", type=Path)
    parser.add_argument("--seeds", default="1..300")
    options, others = parser.parse_known_args()
    simulator, log, profile, page = (options.build / name
                                     for name in ("src/sim/metastore-sim", "seeds.log", "seeds.profdata", "page"))
    with temporary_directory(prefix="metastore-coverage-") as folder, log.open("w") as output:
        status = subprocess.call([simulator, "swarm", "--seeds", options.seeds, *others], stdout=output,
                                 env=os.environ | {"LLVM_PROFILE_FILE": f"{folder}/%m.profraw"})
        if status not in (0, 1):
            return status
        subprocess.check_call(["llvm-profdata-22", "merge", "-o", profile, *Path(folder).iterdir()])
    inputs = [simulator, f"--instr-profile={profile}", f"--ignore-filename-regex={NOT_THE_PURE_PRODUCT}", SOURCES]
    print(table(subprocess.check_output(["llvm-cov-22", "export", "--summary-only", *inputs], text=True)))
    shutil.rmtree(page, ignore_errors=True)
    subprocess.check_call(["llvm-cov-22", "show", "--format=html", "--show-instantiations=false",
                           "--show-directory-coverage", f"--output-dir={page}", *inputs])
    print(f"The lines: {page}/index.html", flush=True)
    print(missing_pairs([drawn_features(simulator, seed) for seed in range(1, PLANS + 1)]))
    if status != 0:
        print(f"A seed failed, so the counts may be too low: {log}")
    return status


if __name__ == "__main__":
    sys.exit(main())
