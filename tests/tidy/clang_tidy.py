"""Runs clang-tidy on each unit of a finished build, unless the same sources have passed before.

The build compiles many sources as one, and clang-tidy reads them so too, because most of the time goes into headers.
All clones on a machine share the record of passed units, as they share ccache.

Usage: clang_tidy.py BUILD JOBS"""

import concurrent.futures
import functools
import hashlib
import json
import os
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PASSED = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "metastore/clang-tidy")
GCC = Path(subprocess.check_output(["g++", "-print-libgcc-file-name"], text=True)).parent
COMMAND = ["clang-tidy-22", "-quiet", "-extra-arg=-Wno-unknown-warning-option",
           "-extra-arg=-Wno-unused-command-line-argument", f"-extra-arg=--gcc-install-dir={GCC}"]


def digest(text: bytes) -> str:
    return hashlib.sha256(text.replace(bytes(ROOT), b"")).hexdigest()


@functools.cache
def file_digest(path: Path) -> str:
    return digest(path.read_bytes())


def findings(build: Path, version: str, unit: dict[str, str]) -> str:
    listed = subprocess.check_output(["ninja", "-t", "deps", unit["output"]], cwd=build, text=True)
    status, *sources = listed.strip().splitlines()
    contents = {file_digest(build / source.strip()) for source in sources} | {file_digest(ROOT / ".clang-tidy")}
    record = PASSED / digest(" ".join([version, *COMMAND, unit["command"], *sorted(contents)]).encode())
    if record.exists():
        return ""
    done = subprocess.run([*COMMAND, "-p", ".", unit["file"]], cwd=build, capture_output=True, text=True, check=False)
    print(f"checked {unit['file']}\n{done.stdout}", end="", flush=True)
    if done.returncode != 0:
        return done.stdout or f"{unit['file']}: status {done.returncode}\n{done.stderr}"
    # Ninja knows the sources only of units that it has built.
    if status.endswith("(VALID)"):
        record.touch()
    return ""


def main() -> int:
    build = Path(sys.argv[1]).resolve()
    units = json.loads((build / "compile_commands.json").read_text())
    check = functools.partial(findings, build, subprocess.check_output([COMMAND[0], "--version"], text=True))
    PASSED.mkdir(parents=True, exist_ok=True)
    with concurrent.futures.ThreadPoolExecutor(int(sys.argv[2])) as pool:
        found = "".join(pool.map(check, (unit for unit in units if not unit["file"].endswith(".pb.cc"))))
    # A failed stage shows only its last lines.
    print(found, end="")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
