#!/usr/bin/env python3
"""Runs a script of this package: `tests/run.py SCRIPT ARGUMENT...`. For a NAME_test.py, it then runs the test cases.
options.py has the options that all tests share. leftovers.py cleans up after the script.

unittest counts a skipped case as a success. Here each gets a line `SKIPPED NAME: REASON`, which `./dev test` counts. If
all cases were skipped, the exit status is 77, which Meson reports as a skip."""

import importlib
import sys
import types
import unittest
from pathlib import Path

SKIPPED = 77


class Result(unittest.TextTestResult):
    successes = 0
    skips = 0

    def addSuccess(self, test: unittest.TestCase) -> None:
        super().addSuccess(test)
        Result.successes += 1

    def addSkip(self, test: unittest.TestCase, reason: str) -> None:
        super().addSkip(test, reason)
        Result.skips += 1
        report_skip(test.id().replace("__main__.", ""), reason)


def report_skip(case: str, reason: str) -> None:
    print(f"\nSKIPPED {case}: {' '.join(reason.split())}", flush=True)


def is_measurement(script: Path, words: set[str]) -> bool:
    """A measurement runs MetaStore as a user would, with the defaults for this host."""
    return "--kills" in words or (script.parent.name in ("bench", "drill") and not words & {"--smoke", "--sample"})


def main() -> None:
    unittest.TextTestRunner.resultclass = Result  # type: ignore[assignment]
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    del sys.argv[0]
    path = Path(sys.argv[0]).resolve()
    sys.path[0] = str(Path(__file__).resolve().parents[1])
    sys.dont_write_bytecode = True
    importlib.import_module("tests.leftovers").supervise()
    if not is_measurement(path, set(sys.argv)):
        importlib.import_module("tests.host").isolate()
    script = sys.modules["__main__"] = types.ModuleType("__main__")
    script.__file__ = str(path)
    try:
        exec(compile(path.read_bytes(), path, "exec"), vars(script))
        if path.stem.endswith("_test"):
            unittest.main(verbosity=2)
    except unittest.SkipTest as skip:
        report_skip("all cases", str(skip))
        sys.exit(SKIPPED)
    except SystemExit as end:
        if end.code:
            raise
    if Result.skips > 0 and Result.successes == 0:
        sys.exit(SKIPPED)


if __name__ == "__main__":
    main()
