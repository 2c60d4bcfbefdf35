"""The wrong variants of variants/, and the text of the sources with one of them. README.md describes their files."""

import dataclasses
import functools
import re
import tomllib
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FOLDER = ROOT / "tests" / "mutants" / "variants"
SCENARIOS = ROOT / "tests" / "sim" / "scenarios"
STORIES = ROOT / "src" / "core" / "raft" / "testdata"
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
    oracle: str = ""
    profile: str = ""


def all_variants() -> list[Variant]:
    return [Variant(path.stem, **tomllib.loads(path.read_text(encoding="utf-8")))
            for path in sorted(FOLDER.glob("*.toml"))]


@functools.cache
def product_sources() -> dict[Path, str]:
    """Tests and the simulator are left out: a variant is a bug of the product."""
    paths = sorted(path for path in (ROOT / "src").rglob("*") if path.suffix in (".h", ".cc"))
    return {path: path.read_text(encoding="utf-8") for path in paths
            if not path.stem.endswith("_test") and ROOT / "src/sim" not in path.parents}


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
