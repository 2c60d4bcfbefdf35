"""Prints Meson's test results as the lines that tests/stages.sh counts: `meson_results.py LOG.json`."""

import json
import re
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any


def lines_of(test: dict[str, Any]) -> Iterator[str]:
    name = test["name"].rsplit(" / ", 1)[-1]
    skips = re.findall(r"^SKIPPED (.*)$", test["stdout"], re.MULTILINE)
    if test["result"] == "SKIP":
        skips = skips or ["all cases: it gives no reason"]
    elif test["result"] == "OK" and re.search(r"^\[doctest\] test cases: +0 ", test["stdout"], re.MULTILINE):
        yield f"FAILED {name}: its filter matches no case"
    else:
        yield f"{'PASSED' if test['result'] == 'OK' else 'FAILED'} {name}"
    for skip in skips:
        yield f"SKIPPED {name}, {skip}"


if __name__ == "__main__":
    for line in Path(sys.argv[1]).read_text(encoding="utf-8").splitlines():
        print(*lines_of(json.loads(line)), sep="\n")
