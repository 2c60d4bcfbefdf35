"""Many mutants in one program. Each stands behind a switch, and the variable METASTORE_MUTANT turns one of them on."""

import collections
import os
import re
from pathlib import Path

# If METASTORE_REACHED is set, a switch prints its name when it is first reached.
_SWITCH = """#include <cstdio>
#include <cstdlib>
#include <cstring>
#define METASTORE_MUTANT(name) [] { static const bool is_on = ( \\
  std::getenv("METASTORE_REACHED") && std::fputs("REACHED " name "\\n", stderr), \\
  std::getenv("METASTORE_MUTANT") && !std::strcmp(std::getenv("METASTORE_MUTANT"), name)); return is_on; }()
#line 1
"""
_NO_CODE = re.compile(r"""//.*|/\*[\s\S]*?\*/|R"(\w*)\([\s\S]*?\)\1"|"(?:\\.|[^"\\])*"|(?<!\w)'(?:\\.|[^'\\])+'"""
                      r"|^#(?:.*\\\n)*.*", re.MULTILINE)


def switch(name: str) -> str:
    return f'METASTORE_MUTANT("{name}")'


def turned_on(name: str) -> dict[str, str]:
    return os.environ | {"METASTORE_MUTANT": name}


def code_of(text: str) -> str:
    """With spaces in place of comments, literals and directives."""
    return _NO_CODE.sub(lambda found: re.sub(".", " ", found[0]), text)


def closing(code: str, opening: int) -> int:
    """The place of the bracket that closes the one at `opening`."""
    depth = 0
    for bracket in re.compile(r"[(){}]").finditer(code, opening):
        depth += 1 if bracket[0] in "({" else -1
        if depth == 0:
            return bracket.start()
    raise ValueError("a bracket is not closed")


def bodies(code: str) -> list[slice]:
    """What stands between the braces of each function that can hold a switch."""
    found = []
    begin = 0
    while mark := re.compile(r"[;{}]").search(code, begin):
        head, begin = code[begin:mark.start()], mark.end()
        if mark[0] == "{" and re.search(r"\)( const| override| noexcept)* $", head):
            end = closing(code, mark.start())
            if "constexpr" not in head:
                found.append(slice(begin, end))
            begin = end
    return found


def with_edits(text: str, edits: list[tuple[slice, str]]) -> str:
    """Requires: the edits do not overlap."""
    for place, replacement in sorted(edits, key=lambda edit: -edit[0].start):
        text = text[:place.start] + replacement + text[place.stop:]
    return _SWITCH + text


def can_switch(changed: dict[Path, str], sources: dict[Path, str]) -> bool:
    """Whether only the bodies of functions differ."""
    def outline(text: str) -> str:
        return with_edits(text, [(body, "") for body in bodies(code_of(text))])

    return all(outline(text) == outline(sources[path]) for path, text in changed.items())


def switched(mutants: dict[str, dict[Path, str]], sources: dict[Path, str]) -> dict[Path, str]:
    """Each changed function has its body once for each mutant, and then the right one. Requires: can_switch()."""
    def block(path: Path, start: int, body: str) -> str:
        """Assertions and debuggers name the lines of the original file."""
        line = sources[path].count("\n", 0, start) + 1
        return f"{{\n#line {line}\n{body}}}"

    wrong: dict[Path, dict[tuple[int, int], str]] = collections.defaultdict(lambda: collections.defaultdict(str))
    for name, changed in mutants.items():
        for path, text in changed.items():
            for right, other in zip(bodies(code_of(sources[path])), bodies(code_of(text)), strict=True):
                if sources[path][right] != text[other]:
                    branch = f"if ({switch(name)}) {block(path, right.start, text[other])} else "
                    wrong[path][right.start, right.stop] += branch
    return {path: with_edits(sources[path],
                             [(slice(start, stop), branches + block(path, start, sources[path][start:stop]))
                              for (start, stop), branches in functions.items()])
            for path, functions in wrong.items()}
