"""What a server has used, from /proc and its directory."""

import contextlib
import ctypes
import os
import re
import resource
import threading
import time
from collections.abc import Callable
from pathlib import Path


def cpu_seconds(pid: int) -> float:
    """Of all threads. /proc counts in ticks of 10 ms, which is too coarse for a short round."""
    clock = ctypes.c_int()
    if error := ctypes.CDLL(None).clock_getcpuclockid(pid, ctypes.byref(clock)):
        raise OSError(error, os.strerror(error))
    return time.clock_gettime(clock.value)


def thread_cpu_seconds(pid: int) -> dict[tuple[int, str], float]:
    """By the id and the name of each thread."""
    found = {}
    for task in Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # The thread has ended.
            name = (task / "comm").read_text(errors="replace").strip()
            found[int(task.name), name] = int((task / "schedstat").read_text().split()[0]) / 1e9
    return found


def children_cpu_seconds() -> float:
    """Of the children that have ended."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def context_switches(pid: int) -> tuple[int, int]:
    """Of all threads: the voluntary ones, each of which a wake-up follows, and the forced ones."""
    text = "".join(path.read_text(errors="replace") for path in Path(f"/proc/{pid}/task").glob("*/status"))
    voluntary, forced = (sum(map(int, re.findall(rf"^{kind}_ctxt_switches:\s+(\d+)", text, re.M)))
                         for kind in ("voluntary", "nonvoluntary"))
    return voluntary, forced


def bytes_to_disk(pid: int) -> int:
    with open(f"/proc/{pid}/io", encoding="ascii") as lines:
        return int(re.findall(r"^write_bytes: (\d+)", lines.read(), re.M)[0])


def bytes_to_device(directory: str, pids: list[int]) -> int:
    """What the directory's device has written. Linux charges a process for a whole folio when it dirties one page,
    which can double the figure. So the processes' counts serve only where the file system names no device."""
    device = os.stat(directory).st_dev
    try:
        with open(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat", encoding="ascii") as counts:
            return int(counts.read().split()[6]) * 512
    except FileNotFoundError:
        return sum(map(bytes_to_disk, pids))


def resident_megabytes(pid: int) -> float:
    with open(f"/proc/{pid}/status", encoding="ascii", errors="replace") as lines:
        status = lines.read()
    return sum(int(re.findall(rf"^{name}:\s+(\d+) kB", status, re.M)[0]) for name in ("RssAnon", "RssFile")) / 1024


def megabytes_on_disk(directory: str, has_recorder: bool = True) -> float:
    """A file with several names counts once. The recorder has a folder, and names for old segments of the log."""
    blocks = {}
    for folder, _, names in os.walk(directory):
        for name in names:
            if not has_recorder and (os.path.basename(folder) == "trace" or name.endswith(".trace")):
                continue
            try:
                status = os.stat(os.path.join(folder, name))
            except FileNotFoundError:  # A running server has removed it.
                continue
            blocks[status.st_ino] = status.st_blocks
    return sum(blocks.values()) * 512 / 2**20


class Peak:
    """Looks at a figure of a server every 50 ms, also across its restarts."""

    def __init__(self, measure: Callable[[], float]) -> None:
        self.measure = measure
        self.most = self.recent = 0.0
        self.is_over = threading.Event()
        self.thread = threading.Thread(target=self.look)

    def look(self) -> None:
        while True:
            try:
                self.recent = max(self.recent, self.measure())
                self.most = max(self.most, self.recent)
            except (OSError, StopIteration):  # It is not running.
                pass
            if self.is_over.wait(0.05):
                return

    def take(self) -> float:
        """The most since the last call."""
        recent, self.recent = self.recent, 0
        return recent

    def __enter__(self) -> Peak:
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.is_over.set()
        self.thread.join()
