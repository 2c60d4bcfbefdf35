"""Makes a program of a finished build again, with other texts in place of some source files. Only the units that read
those files are compiled, and neither the sources nor the build change."""

import concurrent.futures
import functools
import hashlib
import os
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

from tests.mutants.switches import can_switch, switched
from tests.mutants.variants import ROOT, changed_sources, product_sources, variant_named

BUILD = ROOT / "build" / "gcc"
SHARED = ROOT / "build" / "mutants" / "written"
PRODUCT = "src/metastore"
SIMULATOR = "src/sim/metastore-sim"
JOBS = int(os.environ.get("JOBS") or os.cpu_count() or 1)
BUILD_ID = "src/recorder/core_build_version.cc"


def _ninja(build: Path, *words: str) -> str:
    return subprocess.check_output(["ninja", "-C", build, "-t", *words], text=True)


@functools.cache
def _commands(build: Path, target: str) -> dict[str, list[str]]:
    """The command of each object and program that the target is made of."""
    lines = [shlex.split(line) for line in _ninja(build, "commands", target).splitlines() if " -o " in line]
    return {words[words.index("-o") + 1]: words for words in lines}


@functools.cache
def _files_read(build: Path) -> dict[str, set[Path]]:
    return {lines[0].split(": ")[0]: {Path(os.path.normpath(build / line.strip())) for line in lines[1:]}
            for lines in map(str.splitlines, _ninja(build, "deps").split("\n\n")) if lines}


def sources_of(build: Path, target: str) -> set[Path]:
    return {path for name in _commands(build, target) for path in _files_read(build).get(name, ())}


def _compile(build: Path, command: list[str], moved: dict[Path, Path], overlay: Path, output: Path) -> None:
    """It optimises little, because most of the time goes into compiling. A mutant may cause warnings."""
    def in_overlay(include: re.Match[str]) -> str:
        path = Path(os.path.normpath(include[1]))
        return f'#include <{moved.get(path, path)}>'

    unit = output.with_suffix(".cc")
    unit.write_text(re.sub(r"#include ?<(.*)>", in_overlay, (build / command[-1]).read_text()))
    flags = command[:command.index("-MD")]
    first = next(i for i, flag in enumerate(flags) if flag.startswith("-"))
    own_level = [flag for flag in flags if flag.startswith("-O")][-1]
    # Assertions name their files. Without the clone's path, all clones share the cached object.
    subprocess.check_call([*flags[:first], f"-I{overlay / 'src'}", f"-ffile-prefix-map={ROOT}/=", *flags[first:],
                           f"-ffile-prefix-map={overlay}/=", "-w", own_level if own_level in ("-O0", "-Og") else "-O1",
                           "-o", output, "-c", unit], cwd=build)
    print(f"compiled {output.stem}", file=sys.stderr)


def relink(build: Path, targets: list[str], texts: dict[Path, str], folder: Path) -> None:
    """Leaves the programs in `folder`.
    Requires: the targets are up to date. Only bodies of functions change, so the simulator's own units can stay."""
    overlay = folder / "overlay"
    shutil.rmtree(overlay, ignore_errors=True)
    moved = {path: overlay / path.relative_to(ROOT) for path in texts}
    for path, text in texts.items():
        moved[path].parent.mkdir(parents=True, exist_ok=True)
        moved[path].write_text(text, encoding="utf-8")
    stale = {name: command for target in targets for name, command in _commands(build, target).items()
             if name.endswith(".o") and not _files_read(build)[name].isdisjoint(texts)
             and not name.startswith(("src/sim/", "src/explain/"))}
    objects = {name: folder / Path(name).name.removeprefix("meson-generated_") for name in stale}
    with concurrent.futures.ThreadPoolExecutor(JOBS) as pool:
        list(pool.map(lambda name: _compile(build, stale[name], moved, overlay, objects[name]), stale))
    for target in targets:
        commands = _commands(build, target)
        link = []
        for word in commands[target]:
            if word == target:
                link.append(str(folder / Path(target).name))
            elif any(name.startswith(f"{word}.p/") for name in stale):
                # An archive gives way to its objects.
                link += [str(objects.get(name, name)) for name in commands if name.startswith(f"{word}.p/")]
            else:
                link.append(str(objects.get(word, word)))
        subprocess.check_call(link, cwd=build)


def build_mutants(names: list[str], targets: list[str], build: Path = BUILD, folder: Path = SHARED) -> None:
    """Leaves the programs in `folder`, with a switch for each mutant. Programs that already have them all are kept."""
    sources = product_sources()
    mutants = {name: changed_sources(variant_named(name).change, sources) for name in sorted(names)}
    wanted = {f"{name} {hashlib.sha256(repr(texts).encode()).hexdigest()}" for name, texts in mutants.items()}
    wanted |= {f"{target} {(build / target).stat().st_mtime_ns}" for target in targets}
    contents = folder / "contents"
    if contents.exists() and wanted <= set(contents.read_text().splitlines()):
        return
    if unfit := [name for name in mutants if not can_switch(mutants[name], sources)]:
        sys.exit(f"{unfit[0]} changes more than the bodies of functions")
    contents.unlink(missing_ok=True)
    # A replay must be able to tell this build from the build without mutants.
    build_id = re.sub(r'"\w{16}"', '"with-the-mutants"', (build / BUILD_ID).read_text())
    relink(build, targets, switched(mutants, sources) | {build / BUILD_ID: build_id}, folder)
    contents.write_text("\n".join(sorted(wanted)))
