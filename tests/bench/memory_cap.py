"""A cgroup that caps the memory of a server, with its page cache. It lies below the benchmark's own cgroup."""

import contextlib
import os
import tempfile
from collections.abc import Iterator
from pathlib import Path


def own_cgroup() -> tuple[Path, str]:
    """Its directory, and the name of the file with a limit."""
    paths = dict(line.split(":", 2)[1:] for line in Path("/proc/self/cgroup").read_text().splitlines())
    if "memory" in paths:
        return Path("/sys/fs/cgroup/memory" + paths["memory"]), "memory.limit_in_bytes"
    return Path("/sys/fs/cgroup" + paths.get("", "")), "memory.max"


@contextlib.contextmanager
def memory_cap(size: int) -> Iterator[list[str]]:
    """Yields the words to put before a command. There are none if the machine allows no such cgroup."""
    parent, limit = own_cgroup()
    with contextlib.ExitStack() as cleanup:
        try:
            group = Path(tempfile.mkdtemp(prefix="bench-", dir=parent))
            cleanup.callback(os.rmdir, group)
            with (group / limit).open("r+") as file:
                file.write(str(size))
            words = ["sh", "-c", 'echo $$ > "$0" && exec "$@"', str(group / "cgroup.procs")]
        except OSError:
            words = []
        yield words
