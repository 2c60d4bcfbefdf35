"""How files look: their size, width, names, guards and opening words, and that the build knows all of them."""

import os
import re

from tests.tidy.source_tree import stem

LINES_MAX = 1000
COLUMNS_MAX = 120
FUNCTION_LINES_MAX = 100
FORBIDDEN_WORDS = {"util", "utils", "common", "helper", "helpers", "manager", "impl", "misc", "stuff", "old", "new",
                   "legacy", "deprecated", "2"}
_MEMBER_DEFINITION = re.compile(r"^(?:\w[^(=\n]* )?([A-Z]\w*(?:::[A-Z]\w*)*)::~?\w+\(", re.MULTILINE)


def _is_source(path):
    return path.endswith((".cc", ".h", ".py", ".build", ".proto", ".sh")) or path in ("dev", ".ci/run")


def _defined_classes(tree, path):
    """The classes whose member functions a .cc file defines outside the class, each with its namespace."""
    if not path.endswith(".cc"):
        return set()
    namespace = re.search(r"^namespace (\S+) {", tree.text(path), re.MULTILINE)
    return {(f"{namespace[1]}::" if namespace else "") + name for name in _MEMBER_DEFINITION.findall(tree.text(path))}


def file_size(tree):
    """The wire vocabulary keeps etcd's division into files, and a class keeps its one file, whatever their size."""
    for path in tree:
        if _is_source(path) and not path.endswith(".proto") and len(tree.lines(path)) > LINES_MAX:
            classes = sorted(_defined_classes(tree, path))
            if classes and all(inner.startswith(classes[0] + "::") for inner in classes[1:]):
                continue
            yield path, LINES_MAX + 1, f"{len(tree.lines(path))} lines; past {LINES_MAX} it wants splitting by topic"


def whole_classes(tree):
    homes: dict[str, str] = {}
    for path in tree.cpp("src/"):
        for name in sorted(_defined_classes(tree, path)):
            if homes.setdefault(name, path) != path:
                yield path, 1, f"{name} is also defined in {homes[name]}; use one file, or one class for each job"


def columns(tree):
    for path in tree:
        if _is_source(path):
            for number, line in enumerate(tree.lines(path), 1):
                if len(line) > COLUMNS_MAX:
                    yield path, number, f"{len(line)} columns; {COLUMNS_MAX} are the limit"


def function_size(tree):
    """Formatted code ends a function of namespace level with a brace in the first column."""
    for path in tree.cpp():
        began = None
        for number, line in enumerate(tree.code_lines(path), 1):
            if line.startswith("}"):
                if began and number - began > FUNCTION_LINES_MAX:
                    yield path, began, f"a function of {number - began} lines; {FUNCTION_LINES_MAX} are the limit"
                began = None
            elif re.match(r"[A-Za-z_].*\($|[A-Za-z_].*\(.*[^;}]$", line) and not line.startswith("TEST_CASE"):
                began = number


def include_guards(tree):
    for path in tree.cpp():
        if path.endswith(".h"):
            guard = "METASTORE_" + re.sub(r"\W", "_", path.removeprefix("src/")).upper() + "_"
            text = tree.text(path)
            if f"#ifndef {guard}\n#define {guard}\n" not in text or not text.endswith(f"#endif  // {guard}\n"):
                yield path, 1, f"wants the include guard {guard}, closed by `#endif  // {guard}`"


def file_comments(tree):
    """A header opens with what it is, what it must never do, where the idea is from."""
    for path in tree.cpp():
        if path.endswith(".h") and not tree.text(path).startswith("// "):
            yield path, 1, "needs an overview: what this is, what it must never do, where the idea is from"


def names(tree):
    for path in tree:
        # The name of a decision record, a kept document or a package is not a noun of ours.
        if path.startswith(("src/", "tests/", "docs/")):
            for word in re.split(r"[_\-/]", path.rsplit(".", 1)[0].lower()):
                if word in FORBIDDEN_WORDS:
                    yield path, 1, f"{word!r} says nothing: name the file for the noun of the domain that it holds"
        if path.startswith("src/") and not re.fullmatch(r"[a-z0-9_./]+", path):
            yield path, 1, "file names are snake_case"


def _builds_above(tree, path):
    """(meson.build, path as it would write it) of each folder above."""
    place = path
    while place:
        place = os.path.dirname(place)
        build = os.path.join(place, "meson.build")
        if build in tree:
            yield build, os.path.relpath(path, place or ".")


def _is_named(name, text):
    """By itself, or by the rest of it before an ending that a loop adds: 'world' + '_test.cc'."""
    return f"'{name}'" in text or any(
        name.endswith(ending) and f"'{name.removesuffix(ending)}'" in text and f"'{ending}'" in text
        for ending in ("_test.cc", "_fuzz.cc"))


def registered(tree):
    """Every .cc, and every test in Python, is named by a meson.build above it; each testdata/ by a test beside it."""
    for path in tree:
        folder, name = os.path.split(path)
        build = os.path.join(folder, "meson.build")
        script = path.startswith("tests/") and name.endswith("_test.py")
        # Examples have a command of their own, which tests/integration/examples_test.py runs.
        if (path.endswith(".cc") and not path.startswith("examples/")) or script:
            if not any(_is_named(inner, tree.text(build)) for build, inner in _builds_above(tree, path)):
                yield path, 1, f"is not named in {build}: dead, or never run"
        if name == "meson.build" and folder and not any(
                f"subdir('{inner}')" in tree.text(build) for build, inner in _builds_above(tree, folder)):
            yield path, 1, "no meson.build above enters this folder"
        if os.path.basename(folder) == "testdata":
            owner = os.path.dirname(folder)
            readers = [p for p in tree if os.path.dirname(p) == owner
                       and (stem(p).endswith("_test") or p.endswith("meson.build"))]
            if not any("testdata" in tree.text(p) for p in readers):
                yield path, 1, f"no test in {owner} reads testdata/"
