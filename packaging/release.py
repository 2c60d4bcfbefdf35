#!/usr/bin/env python3
"""Makes a release of the compiled target `shipped` in BUILD: `release.py BUILD OUT [LIBRARIES]`.

OUT gets a folder with the static programs, their notices, manual pages and completion scripts, its archive, and
SHA256SUMS. The folder's path is printed. LIBRARIES is the root of the libraries of a cross build."""

import hashlib
import json
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

from notices import notices

PROGRAMS = ("src/metastore", "src/sim/metastore-sim")
# What packaging/meson.build generates for each program, at the places that are searched below /usr/local.
SHELL_HELP = ("share/man/man1/{}.1", "share/bash-completion/completions/{}", "share/zsh/site-functions/_{}")
ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}
# glibc warns about each function that could load a plugin.
# src/server/process/static_linking_openssl.cc prevents such loads.
EXPECTED_WARNING = re.compile(r"(.*: in function .*\n)?.* in statically linked applications requires .*\n")
# A C++ library that was built for an older glibc refers to these weakly, so a static link would leave them null.
THREAD_FUNCTIONS = ("cond_broadcast", "cond_destroy", "cond_signal", "cond_wait", "create", "detach", "getspecific",
                    "join", "key_create", "key_delete", "once", "rwlock_rdlock", "rwlock_unlock", "rwlock_wrlock",
                    "setspecific")


def output_of(*command: str | Path) -> str:
    return subprocess.check_output(command, text=True).strip()


def link_command(build: Path, target: str) -> list[str]:
    return shlex.split(output_of("ninja", "-C", build, "-t", "commands", "-s", target))


def link_statically(build: Path, target: str, program: Path) -> set[str]:
    """Repeats the build's own link, so a release has the same objects as a package. Returns the libraries' names."""
    # After a static C++ library, g++ would let the linker take shared libraries again.
    words = [re.sub(r"^/.*/lib([^/]+)\.so$", r"-l\1", word) for word in link_command(build, target)
             if not word.startswith(("-Wl,-rpath", "-static-libstdc++"))]
    words[words.index("-o") + 1] = str(program)
    words += output_of("pkg-config", "--static", "--libs-only-l", "libcrypto").split()
    # jemalloc has all forms of operator new in one object. The server replaces one, and the first definition counts.
    words += ["-static-pie", "-s", "-Wl,--allow-multiple-definition"]
    words += [f"-Wl,-u,pthread_{name}" for name in THREAD_FUNCTIONS]
    linked = subprocess.run(words, cwd=build, stderr=subprocess.PIPE, text=True)
    sys.stderr.write(EXPECTED_WARNING.sub("", linked.stderr))
    if linked.returncode != 0:
        raise SystemExit(f"release: cannot link {target} statically")
    return {word.removeprefix("-l") for word in words if word.startswith("-l")}


def release_name(build: Path) -> str:
    version = json.loads(output_of("meson", "introspect", "--projectinfo", build))["version"]
    machine = output_of(link_command(build, PROGRAMS[0])[0], "-dumpmachine").split("-")[0]
    return f"metastore-{version}-linux-{ARCHITECTURES[machine]}"


def release(build: Path, out: Path, libraries_root: Path = Path("/")) -> Path:
    folder = out / release_name(build)
    if folder.exists():
        shutil.rmtree(folder)
    folder.mkdir(parents=True)
    libraries = set()
    for target in PROGRAMS:
        print(f"release: linking {folder.name}/{Path(target).name}", file=sys.stderr)
        libraries |= link_statically(build, target, folder / Path(target).name)
        for pattern in SHELL_HELP:
            place = folder / pattern.format(Path(target).name)
            place.parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(build / "packaging" / place.name, place)
    (folder / "NOTICES").write_text(notices(libraries, libraries_root), encoding="utf-8")
    output_of("tar", "czf", f"{folder}.tar.gz", "--owner=0", "--group=0", "--mode=a+rX", "-C", out, folder.name)
    sums = [f"{hashlib.sha256(path.read_bytes()).hexdigest()}  {path.name}\n" for path in sorted(out.glob("*.tar.gz"))]
    (out / "SHA256SUMS").write_text("".join(sums), encoding="utf-8")
    return folder


if __name__ == "__main__":
    if len(sys.argv) not in (3, 4):
        raise SystemExit(__doc__)
    print(release(*(Path(word).resolve() for word in sys.argv[1:])))
