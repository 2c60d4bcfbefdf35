"""Prints the build's id: a hash of the core's sources, without their tests. Equal ids make equal decisions."""

import hashlib
from pathlib import Path


def main() -> None:
    core = Path(__file__).resolve().parents[1] / "core"
    digest = hashlib.sha256()
    for path in sorted(core.rglob("*")):
        if path.suffix in (".h", ".cc", ".proto") and not path.stem.endswith("_test"):
            digest.update(bytes(path.relative_to(core)) + b"\0" + path.read_bytes())
    print(digest.hexdigest()[:16])


if __name__ == "__main__":
    main()
