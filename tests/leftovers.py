"""Kills and awaits the processes of a test, and then removes its files. It signals only processes that the test has
started, directly or not.

`python3 -m tests.leftovers COMMAND...` does so for any command."""

import contextlib
import ctypes
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path

from tests.waiting import wait_until

PR_SET_PDEATHSIG, PR_SET_CHILD_SUBREAPER = 1, 36
PF_EXITING = 4
# The test is a fork of this process, which adopts its orphans.
SUPERVISOR = os.getpid()


def end_processes(is_chosen: Callable[[int], bool]) -> None:
    """Kills the chosen processes with their descendants, and waits until all their threads have exited."""
    killed: set[int] = set()

    def kill_remaining() -> bool:
        children: dict[int, list[tuple[int, bool]]] = {}
        for name in filter(str.isdigit, os.listdir("/proc")):
            with contextlib.suppress(OSError):
                stat = Path("/proc", name, "stat").read_bytes().rpartition(b")")[2].split()
                state, parent, flags, threads = stat[0], int(stat[1]), int(stat[6]), int(stat[17])
                if state != b"Z" or threads > 1:
                    children.setdefault(parent, []).append((int(name), bool(flags & PF_EXITING)))
        family, found, is_any_exiting = [SUPERVISOR], [], False
        for parent in family:
            for pid, is_exiting in children.get(parent, []):
                family.append(pid)
                # An exiting process no longer shows what it uses, but its other threads may still write.
                is_any_exiting |= is_exiting
                if pid != os.getpid() and (parent in found or pid in killed or is_chosen(pid)):
                    found.append(pid)
        # Parents go first, so that none reacts to the death of its child.
        for pid in found:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        killed.update(found)
        return bool(found) or is_any_exiting

    wait_until(lambda: not kill_remaining(), 120, describe=lambda: f"a process has not exited; killed: {killed}")


def remove_directory(directory: str | Path) -> None:
    """First ends the processes that name it in their working directory, arguments or environment. Other processes,
    such as the server of a whole class, keep running."""
    path = os.path.realpath(directory)
    mention = re.compile(b"(%s)(?![\\w.-])" % b"|".join(re.escape(os.fsencode(one)) for one in (path, directory)))

    def is_user(pid: int) -> bool:
        with contextlib.suppress(OSError):
            texts = [Path(f"/proc/{pid}/{name}").read_bytes() for name in ("cmdline", "environ")]
            return any(map(mention.search, [*texts, os.readlink(b"/proc/%d/cwd" % pid)]))
        return False

    end_processes(is_user)
    for line in reversed(Path("/proc/self/mounts").read_bytes().splitlines()):
        if (mount := os.fsdecode(line.split()[1]).replace("\\040", " ")).startswith(path + "/"):
            subprocess.run(["umount", "--lazy", mount], check=True)
    if os.path.exists(path):
        try:
            shutil.rmtree(path)
        except PermissionError:
            subprocess.run(["chmod", "-R", "u+rwX", path], check=True)
            shutil.rmtree(path)


@contextlib.contextmanager
def temporary_directory(prefix: str | None = None, dir: str | Path | None = None) -> Iterator[str]:
    directory = tempfile.mkdtemp(prefix=prefix, dir=dir)
    try:
        yield directory
    finally:
        remove_directory(directory)


def prctl(option: int, value: int) -> None:
    if ctypes.CDLL(None, use_errno=True).prctl(option, ctypes.c_ulong(value)) != 0:
        raise OSError(ctypes.get_errno(), "prctl has failed")


def supervise() -> None:
    """Forks, and returns in the child, which has a TMPDIR of its own. The parent cleans up after the child, even after
    a crash or a timeout, and exits with its status."""
    prctl(PR_SET_CHILD_SUBREAPER, 1)
    signals = {signal.SIGCHLD, signal.SIGHUP, signal.SIGINT, signal.SIGQUIT, signal.SIGTERM}
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, signals)
    # The name is short, because the path of a Unix socket has at most 107 bytes.
    directory = tempfile.mkdtemp(prefix="t")
    # Some tests run programs as another user.
    os.chmod(directory, 0o1777)
    if (child := os.fork()) == 0:
        prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)
        os.environ["TMPDIR"] = tempfile.tempdir = directory
        os.environ["PYTHONDONTWRITEBYTECODE"] = "1"
        return
    while (exited := os.waitpid(-1, os.WNOHANG))[0] != child:
        if exited[0] == 0:
            received = signal.sigwaitinfo(signals)
            # A signal from the terminal has no sender, and has reached the child too.
            if received.si_signo != signal.SIGCHLD and received.si_pid != 0:
                os.kill(child, received.si_signo)
    with contextlib.suppress(ChildProcessError):
        while True:
            if os.waitpid(-1, os.WNOHANG)[0] == 0:
                end_processes(lambda _: True)
    remove_directory(directory)
    status = os.waitstatus_to_exitcode(exited[1])
    sys.exit(status if status >= 0 else 128 - status)


if __name__ == "__main__":
    supervise()
    os.execvp(sys.argv[1], sys.argv[1:])
