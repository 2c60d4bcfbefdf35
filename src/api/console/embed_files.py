"""Writes the table of console_files.h: embed_files.py FILE... OUTPUT"""

import sys
from pathlib import Path

TYPES = {".html": "text/html; charset=utf-8", ".css": "text/css; charset=utf-8",
         ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml"}


def literal(line: bytes) -> str:
    """The question mark is escaped because of trigraphs."""
    return '"' + "".join(chr(b) if 32 <= b < 127 and chr(b) not in '"\\?' else f"\\{b:03o}" for b in line) + '"'


def row(path: Path) -> str:
    content = path.read_bytes()
    lines = "\n".join(map(literal, content.splitlines(keepends=True)))
    return f'{{"{path.name}", "{TYPES[path.suffix]}", {{{lines}, {len(content)}}}}},\n'


def main(files: list[str], output: str) -> None:
    Path(output).write_text(
        '#include "api/console/console_files.h"\n\n'
        "std::span<const metastore::api::ConsoleFile> metastore::api::console_files() {\n"
        f"static constexpr ConsoleFile files[] = {{\n{''.join(row(Path(file)) for file in files)}}};\n"
        "return files;\n}\n", encoding="ascii")


if __name__ == "__main__":
    main(sys.argv[1:-1], sys.argv[-1])
