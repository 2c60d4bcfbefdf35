"""A test leaves no process and no file, however it ends."""

import os
import subprocess
import sys
import unittest
from pathlib import Path

from tests import RUN
from tests.leftovers import temporary_directory

# The daemon is an orphan in its own session. It ignores SIGTERM, and keeps making a folder. Its life is limited, in
# case this test fails.
PRELUDE = """
import os, signal, subprocess, tempfile
def start_daemon(folder):
    loop = 'trap "" TERM; echo $$; exec >&- 2>&-; while ((SECONDS < 100)); do mkdir -p "$0/a"; sleep 0.01; done'
    return int(subprocess.check_output(["setsid", "--fork", "bash", "-c", loop, folder]))
def is_running(pid):
    return os.path.exists(f"/proc/{pid}/cwd")
"""


class Leftovers(unittest.TestCase):
    def check(self, text: str, status: int) -> None:
        """The script prints the id of a daemon."""
        folder = Path(self.enterContext(temporary_directory()))
        (folder / "one.py").write_text(PRELUDE + text)
        done = subprocess.run([sys.executable, "-u", RUN, folder / "one.py"], capture_output=True, text=True,
                              env={**os.environ, "TMPDIR": str(folder)}, start_new_session=True)
        self.assertFalse(Path(f"/proc/{int(done.stdout or 0)}").exists(), "the daemon is left")
        self.assertEqual((status, ["one.py"]), (done.returncode, os.listdir(folder)), done.stderr)

    def test_a_script_that_passes_fails_crashes_or_times_out_leaves_nothing(self) -> None:
        for end, status in (("", 0), ("assert False", 1), ("os.kill(os.getpid(), signal.SIGKILL)", 137),
                            ("os.killpg(0, signal.SIGTERM); signal.pause()", 143),
                            ("os.kill(os.getsid(0), signal.SIGTERM); signal.pause()", 143)):
            with self.subTest(end):
                self.check(f"print(start_daemon(tempfile.mkdtemp()))\n{end}", status)

    def test_a_directory_takes_its_own_processes_with_it_and_no_others(self) -> None:
        self.check("""
from tests.leftovers import temporary_directory
earlier = start_daemon(tempfile.mkdtemp())
with temporary_directory() as folder:
    shell = subprocess.Popen(["sh", "-c", "env -i -C / sh -c 'echo $$; exec sleep 100' & wait"], cwd=folder,
                             stdout=subprocess.PIPE)
    own = [start_daemon(folder), shell.pid, int(shell.stdout.readline())]
    later = start_daemon(tempfile.mkdtemp())
assert not any(map(is_running, own)) and not os.path.exists(folder)
assert is_running(earlier) and is_running(later)
assert shell.wait() == -signal.SIGKILL
print(later)
""", 0)
