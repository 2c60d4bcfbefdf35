"""`metastore replay --follow` beside a member."""

import re
import subprocess
import time
from pathlib import Path

from tests.waiting import wait_until

PATIENCE_SECONDS = 120


class Checker:
    """Its log, its metrics and a kept trace go into `folder`."""

    def __init__(self, simulator: str | Path, trace: str | Path, folder: str | Path,
                 environment: dict[str, str] | None = None) -> None:
        self.log_path, self.metrics_path = Path(folder, "checker.log"), Path(folder, "checker.prom")
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(
                [simulator, "replay", "--follow", trace, "--keep-dir", ".", "--metrics-file", self.metrics_path.name],
                stdout=log, stderr=log, cwd=folder, env=environment)

    def log(self) -> str:
        return self.log_path.read_text(errors="replace")

    def metric(self, name: str) -> float:
        text = self.metrics_path.read_text() if self.metrics_path.exists() else ""
        return sum(map(float, re.findall(rf"(?m)^metastore_checker_{name}\S* (\S+)", text)))

    def catch_up(self) -> None:
        """Waits until it has read what the member has done so far."""
        began = time.time()

        def has_caught_up() -> bool:
            if self.metric("checked_timestamp") >= began or (
                    self.metric("updated_timestamp") >= began + 1.5 and self.metric("lag") <= 0):
                return True
            assert self.process.poll() is None, f"the checker has exited:\n{self.log()[-3_000:]}"
            return False

        wait_until(has_caught_up, PATIENCE_SECONDS, interval=0.05,
                   describe=lambda: f"the checker does not catch up:\n{self.log()[-3_000:]}")

    def stop(self) -> int:
        self.process.terminate()
        return self.process.wait(PATIENCE_SECONDS)

    def finish(self) -> str:
        """Fails if it has found a violation. Returns its summary."""
        with self:
            self.catch_up()
            if self.stop() != 0:
                raise AssertionError(f"the checker has failed:\n{self.log()[-3_000:]}")
        return self.log().splitlines()[-1]

    def __enter__(self) -> Checker:
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.wait()
