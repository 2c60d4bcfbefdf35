"""What a server has used, from /proc and its directory."""

import os
import re

TICK = os.sysconf("SC_CLK_TCK")


def cpu_seconds(pid: int) -> float:
    with open(f"/proc/{pid}/stat", encoding="ascii", errors="replace") as stat:
        fields = stat.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / TICK


def bytes_to_disk(pid: int) -> int:
    with open(f"/proc/{pid}/io", encoding="ascii") as lines:
        return int(re.findall(r"^write_bytes: (\d+)", lines.read(), re.M)[0])


def resident_megabytes(pid: int) -> float:
    with open(f"/proc/{pid}/status", encoding="ascii", errors="replace") as lines:
        status = lines.read()
    return sum(int(re.findall(rf"^{name}:\s+(\d+) kB", status, re.M)[0]) for name in ("RssAnon", "RssFile")) / 1024


def megabytes_on_disk(directory: str, without: str = "") -> float:
    """A file with several names counts once. Folders with the name `without` are left out."""
    blocks = {}
    for folder, folders, names in os.walk(directory):
        folders[:] = [name for name in folders if name != without]
        for name in names:
            try:
                status = os.stat(os.path.join(folder, name))
            except FileNotFoundError:  # A running server has removed it.
                continue
            blocks[status.st_ino] = status.st_blocks
    return sum(blocks.values()) * 512 / 2**20
