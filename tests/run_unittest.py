#!/usr/bin/env python3
"""Runs a script that calls unittest.main(): `run_unittest.py SCRIPT ARGUMENT...`.

unittest counts a skipped case as a success. Here each gets a line `SKIPPED NAME: REASON`, which `./dev test` counts. If
all cases were skipped, the exit status is 77, which Meson reports as a skip."""

import os
import runpy
import sys
import unittest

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


def main() -> None:
    unittest.TextTestRunner.resultclass = Result  # type: ignore[assignment]
    del sys.argv[0]
    sys.argv[0] = os.path.abspath(sys.argv[0])
    sys.path[0] = os.path.dirname(sys.argv[0])
    try:
        runpy.run_path(sys.argv[0], run_name="__main__")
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
