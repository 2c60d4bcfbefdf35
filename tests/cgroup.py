"""A cgroup of either version that limits the memory of a server, with its page cache. It lies below our own cgroup."""

import contextlib
import re
import tempfile
from collections.abc import Iterator
from pathlib import Path

from tests.leftovers import end_processes


class Cgroup:
    def __init__(self) -> None:
        paths = dict(line.split(":", 2)[1:] for line in Path("/proc/self/cgroup").read_text().splitlines())
        self.is_first_version = "memory" in paths
        parent = "/sys/fs/cgroup" + ("/memory" + paths["memory"] if self.is_first_version else paths.get("", ""))
        self.path = Path(tempfile.mkdtemp(prefix="metastore-test-", dir=parent))
        self.limit = 0
        # The words to put before a command.
        self.wrapper = ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(self.path / "cgroup.procs")]

    def resize(self, limit: int) -> None:
        with (self.path / ("memory.limit_in_bytes" if self.is_first_version else "memory.max")).open("r+") as file:
            file.write(str(limit))
        self.limit = limit

    def kills(self) -> int:
        events = (self.path / ("memory.oom_control" if self.is_first_version else "memory.events")).read_text()
        return int(re.findall(r"oom_kill (\d+)", events)[0])

    def has_process(self, pid: int) -> bool:
        return str(pid) in (self.path / "cgroup.procs").read_text().split()


@contextlib.contextmanager
def memory_cgroup(limit: int) -> Iterator[Cgroup | None]:
    """Yields None if the machine allows no such cgroup."""
    with contextlib.ExitStack() as cleanup:
        group: Cgroup | None
        try:
            group = Cgroup()
            cleanup.callback(group.path.rmdir)
            group.resize(limit)
            cleanup.callback(end_processes, group.has_process)
        except OSError:
            group = None
        yield group
