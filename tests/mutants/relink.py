"""Makes a program of a finished build again, with other texts in place of some source files. Only the units that read
those files are compiled, and neither the sources nor the build change."""

import concurrent.futures
import functools
import os
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

from variants import ROOT, all_variants, changed_sources, product_sources

BUILD = ROOT / "build" / "gcc"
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


def _compile(build: Path, command: list[str], moved: dict[Path, Path], overlay: Path, output: Path,
             level: str) -> None:
    """A variant may cause warnings."""
    def in_overlay(include: re.Match[str]) -> str:
        path = Path(os.path.normpath(include[1]))
        return f'#include <{moved.get(path, path)}>'

    unit = output.with_suffix(".cc")
    unit.write_text(re.sub(r"#include ?<(.*)>", in_overlay, (build / command[-1]).read_text()))
    flags = command[:command.index("-MD")]
    first = next(i for i, flag in enumerate(flags) if flag.startswith("-"))
    own_level = [flag for flag in flags if flag.startswith("-O")][-1]
    # Assertions name their files. Without the clone's path, all clones share the cached object.
    subprocess.check_call([*flags[:first], f"-I{overlay / 'src'}", f"-ffile-prefix-map={ROOT}/=", *flags[first:], "-w",
                           own_level if own_level in ("-O0", "-Og") else level, "-o", output, "-c", unit], cwd=build)
    print(f"compiled {output.stem}", file=sys.stderr)


def relink(build: Path, targets: list[str], texts: dict[Path, str], folder: Path, is_switched: bool = False) -> None:
    """Leaves the programs in `folder`. It optimises little, because most of the time goes into compiling.
    Switches change only the bodies of functions, so the simulator's own units can stay.
    Requires: the targets are up to date."""
    level = "-O1" if is_switched else "-Og"
    overlay = folder / "overlay"
    shutil.rmtree(overlay, ignore_errors=True)
    moved = {path: overlay / path.relative_to(ROOT) for path in texts}
    for path, text in texts.items():
        moved[path].parent.mkdir(parents=True, exist_ok=True)
        moved[path].write_text(text, encoding="utf-8")
    stale = {name: command for target in targets for name, command in _commands(build, target).items()
             if name.endswith(".o") and not _files_read(build)[name].isdisjoint(texts)
             and not (is_switched and name.startswith(("src/sim/", "src/explain/")))}
    objects = {name: folder / Path(name).name.removeprefix("meson-generated_") for name in stale}
    with concurrent.futures.ThreadPoolExecutor(JOBS) as pool:
        list(pool.map(lambda name: _compile(build, stale[name], moved, overlay, objects[name], level), stale))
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


def relink_with(build: Path, targets: list[str], names: list[str], folder: Path) -> None:
    """The programs with these wrong variants. Other sources have another build id."""
    variants = {variant.name: variant for variant in all_variants()}
    texts = changed_sources([change for name in names for change in variants[name].change], product_sources())
    texts[build / BUILD_ID] = re.sub(r'"\w{16}"', '"with-the-variant"', (build / BUILD_ID).read_text())
    relink(build, targets, texts, folder)
