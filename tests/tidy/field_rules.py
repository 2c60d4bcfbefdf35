"""A class with a list of fields lists all its state. A forgotten field would make a replay differ."""

import re
from collections.abc import Iterator
from typing import Any

CLASS = re.compile(r"^(?=( *)(?:class|struct) (\w+)[^;\n]* \{\n(.*?)^\1\};)", re.M | re.S)
LIST = r"(?:^{0}//.*\n)*^{0}METASTORE_FIELDS\([^)]*\)"
# Constants and references come from the configuration.
FIELD = (r"^{0}(?!const |static |using |friend |struct |class |enum )\w[\w:<>,* ]*[\w>*] (\w+)"
         r"(?: = [^;]+|\{{[^;]*\}})?;")


def listed_fields(tree: Any) -> Iterator[tuple[str, int, str]]:
    for path in tree.cpp("src/"):
        text = tree.text(path)
        for found in CLASS.finditer(text) if "METASTORE_FIELDS" in text else ():
            indent, body = found[1] + "  ", found[3]
            listed = re.search(LIST.format(indent), body, re.M)
            for name in re.findall(FIELD.format(indent), body, re.M):
                if listed and name not in re.findall(r"\w+", listed[0]):
                    yield (path, text.count("\n", 0, found.start()) + 1,
                           f"add {name} to the METASTORE_FIELDS of {found[2]}, or say above them why it is not saved")
