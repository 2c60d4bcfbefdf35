"""What a server has used, from /proc and its directory."""

import os
import re
import threading
from typing import Any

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


class AnonymousPeak:
    """Looks at a server's anonymous memory every 50 ms, also across its restarts."""

    def __init__(self, server: Any) -> None:
        self.server = server
        self.most = self.recent = 0
        self.is_over = threading.Event()
        self.thread = threading.Thread(target=self.look)

    def look(self) -> None:
        while True:
            try:
                self.recent = max(self.recent, self.server.resident("RssAnon"))
                self.most = max(self.most, self.recent)
            except (OSError, StopIteration):  # It is not running.
                pass
            if self.is_over.wait(0.05):
                return

    def take(self) -> int:
        """The most since the last call."""
        recent, self.recent = self.recent, 0
        return recent

    def __enter__(self) -> "AnonymousPeak":
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.is_over.set()
        self.thread.join()
