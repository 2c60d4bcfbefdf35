"""Keeps the result of a test independent of its host: of the cores, the memory, the shell's variables and the optional
programs."""

import os
import shutil
import sys
import unittest
from typing import Any

# A member would derive these from the host. They are the threads and the allocator's arenas of eight cores, and less
# memory than a compiler needs. A test chooses others with a flag or a variable. An empty variable gives the default.
MEMBER_SETTINGS = {"METASTORE_IO_THREADS": "4", "METASTORE_MEMORY_LIMIT": "1GiB", "MALLOC_CONF": "narenas:32"}

# ./dev goes on if it cannot install these.
OPTIONAL_PROGRAMS = {"curl", "etcd", "etcdctl", "gdb", "git", "grpc_client", "openssl", "pgrep", "ps", "strace",
                     "systemd-analyze"}


def require(*programs: str) -> None:
    """Skips the test unless the programs exist. Only those that a shell or a wrapper starts need this call."""
    for program in programs:
        if not shutil.which(program):
            name = os.path.basename(program).replace("grpc_client", "gRPC's C++ library and plugin")
            raise unittest.SkipTest(f"it needs {name}")


def skip_without_program(event: str, arguments: tuple[Any, ...]) -> None:
    if event == "subprocess.Popen" and os.path.basename(arguments[0]) in OPTIONAL_PROGRAMS:
        require(arguments[0])


def isolate() -> None:
    """Applies to this process, and the variables also to its children."""
    for name in list(os.environ):
        if name.startswith(("ETCD_", "ETCDCTL_")):
            del os.environ[name]
    for name, value in MEMBER_SETTINGS.items():
        os.environ.setdefault(name, value)
    sys.addaudithook(skip_without_program)
