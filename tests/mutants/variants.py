"""The mutants of variants/, and the text of the sources with one of them. README.md describes their files."""

import dataclasses
import functools
import re
import tomllib
from pathlib import Path

from tests import ROOT

FOLDER = ROOT / "tests" / "mutants" / "variants"
SCENARIOS = ROOT / "tests" / "sim" / "scenarios"
STORIES = ROOT / "src" / "core" / "raft" / "testdata"
# The demo, production_bug.py and silent_bugs.py run these mutants in real members.
LOST_EVENT = "WA17-live-watchers-get-the-last-change"
EARLY_EXPIRY = "LE2-expired-before-its-time"
STALE_READ = "TX10-read-before-the-log-is-applied"
CRASH = "OWN23-deleted-key-stays-attached"
IN_REAL_MEMBERS = [LOST_EVENT, EARLY_EXPIRY, STALE_READ, CRASH]
_COMMENT = r"//[^\n]*\n"


class DoesNotApply(Exception):
    pass


@dataclasses.dataclass(frozen=True)
class Variant:
    name: str
    fault: str
    trigger: str
    change: list[dict[str, str]]
    needs_faults: bool = False
    options: list[str] = dataclasses.field(default_factory=list)
    story: str = ""
    scenario: str = ""
    shown_by: str = ""
    test: list[str] = dataclasses.field(default_factory=list)
    program: list[str] = dataclasses.field(default_factory=list)
    oracle: str = ""
    profile: str = ""
    etcd: int = 0


@functools.cache
def oracle_names() -> dict[str, str]:
    """The name of each oracle, by its code."""
    page = (ROOT / "docs/reference/oracles.md").read_text(encoding="utf-8")
    return {code: name for name, code in re.findall(r"^\| `(.+?)` \| `(.+?)` \|", page, re.MULTILINE)}


def read_variant(name: str, text: str) -> Variant:
    """The file may give the code of its oracle in place of the name."""
    variant = Variant(name, **tomllib.loads(text))
    return dataclasses.replace(variant, oracle=oracle_names().get(variant.oracle, variant.oracle))


def variant_named(name: str) -> Variant:
    return read_variant(name, (FOLDER / f"{name}.toml").read_text(encoding="utf-8"))


def all_variants() -> list[Variant]:
    return [variant_named(path.stem) for path in sorted(FOLDER.glob("*.toml"))]


@functools.cache
def product_sources() -> dict[Path, str]:
    """Tests, the simulator and `explain` are left out: a mutant is a bug of the product."""
    paths = sorted(path for path in (ROOT / "src").rglob("*") if path.suffix in (".h", ".cc"))
    return {path: path.read_text(encoding="utf-8") for path in paths
            if not path.stem.endswith("_test") and {ROOT / "src/sim", ROOT / "src/explain"}.isdisjoint(path.parents)}


def changed_sources(changes: list[dict[str, str]], sources: dict[Path, str]) -> dict[Path, str]:
    """The files that differ, with their new text. Spaces, line breaks and comments need not match."""
    changed: dict[Path, str] = {}
    for change in changes:
        tokens = re.findall(r"\w+|\S", re.sub(_COMMENT, "", change["find"]))
        pattern = re.compile(rf"(?:\s|{_COMMENT})*".join(map(re.escape, tokens)))
        word = max(tokens, key=len)
        found = [(path, match) for path, text in (sources | changed).items() if word in text
                 for match in pattern.finditer(text)]
        if len(found) != 1:
            raise DoesNotApply(f"this text occurs {len(found)} times, not once:\n{change['find']}")
        path, match = found[0]
        changed[path] = match.string[:match.start()] + change["replace"].strip() + match.string[match.end():]
    return changed
