"""Documents tell the truth: one title each, links that resolve, and paths of code that exist."""

import os
import re

_FENCE = re.compile(r"^```.*?^```", re.DOTALL | re.MULTILINE)
_LINK = re.compile(r"\[[^\]]*\]\(([^)\s]+)\)")
_PATH = re.compile(r"`([\w.\-]+(?:/[\w.\-]+)*(?:/|\.(?:cc|h|py|md|txt|proto|build)))`")
_CITATION = re.compile(r"\((?:[^()]*; )?(etcd|decisions|laws?)(?::|(?= \d)) ([^()]+)\)")
_CITED = {"etcd": "docs/reference/etcd_compatibility.md", "decisions": "docs/internals/decisions.md"}
_TEST_LINE = re.compile(r"^\s*(?://+|#)\s*Test:\s+([\w./]+\.\w+)")


def _documents(tree):
    return [path for path in tree if path.endswith(".md")]


def titles(tree):
    for path in _documents(tree):
        found = re.findall(r"^# ", _FENCE.sub("", tree.text(path)), re.MULTILINE)
        if len(found) != 1:
            yield path, 1, f"has {len(found)} titles (`# ...`); a document has one"


def _anchors(text):
    return [re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-") for title in re.findall(r"(?m)^#+ (.+)", text)]


def links(tree):
    for path in _documents(tree):
        for number, line in enumerate(tree.lines(path), 1):
            for target in _LINK.findall(line):
                file, _, anchor = target.partition("#")
                if "://" not in file and not file.startswith("mailto:"):
                    place = os.path.normpath(os.path.join(os.path.dirname(path), file)) if file else path
                    if not _exists(tree, place) or (anchor and anchor not in _anchors(tree.text(place))):
                        yield path, number, f"the link {target} leads nowhere"


def code_paths(tree):
    """A path in backticks with a folder in it is one of ours, from the top, from src/ or from src/core/."""
    for path in _documents(tree):
        for number, line in enumerate(tree.lines(path), 1):
            for name in _PATH.findall(line):
                tops = ("src/", "tests/", "docs/", "core/", "net/", "storage/", "api/", "server/", "tools/", "sim/")
                if name.startswith(tops) and not any(_exists(tree, top + name) for top in ("", "src/", "src/core/")):
                    yield path, number, f"{name} does not exist"


def test_lines(tree):
    """`Test: x` in a comment names a file that exists, beside the code or from the top."""
    for path in tree.cpp():
        for number, line in enumerate(tree.lines(path), 1):
            match = _TEST_LINE.match(line)
            if match and not any(_exists(tree, p) for p in
                                 (match.group(1), os.path.join(os.path.dirname(path), match.group(1)))):
                yield path, number, f"{match.group(1)} does not exist"


def citations(tree):
    """`(etcd: Watch)`, `(decisions: Own log)` and `(law 5)` in code name a section, or a law, that exists."""
    headings = {name: re.findall(r"^## (.+)$", tree.text(path), re.MULTILINE) if path in tree else []
                for name, path in _CITED.items()}
    architecture = "docs/internals/architecture.md"
    laws = re.findall(r"^(\d+)\. \*\*", tree.text(architecture), re.MULTILINE) if architecture in tree else []
    for path in tree:
        if not path.endswith((".cc", ".h", ".py")) or path.startswith("tests/tidy/"):
            continue
        for number, line in enumerate(tree.lines(path), 1):
            for kind, cited in _CITATION.findall(line):
                if kind.startswith("law"):
                    missing = [law for law in re.findall(r"\d+", cited) if law not in laws]
                else:
                    missing = [name for name in cited.split(", ") if name not in headings[kind]]
                for name in missing:
                    yield path, number, f"{kind}: {name} is no section that exists"


def _exists(tree, place):
    place = place.rstrip("/")
    return place in tree or any(path.startswith(place + "/") for path in tree)
