"""What a snapshot costs a busy member: `backup_cost.py METASTORE LOAD_CLIENT [KEYS]`.

It fills a member, and runs puts and ranges at once: without a snapshot, then beside one, three times. It fails if the
median of the rounds' p99 ratios is above 2, or if a snapshot of the idle member takes more than 64 MiB.
"""

import json
import os
import statistics
import subprocess
import sys
import time
from pathlib import Path

from tests.integration.servers import Server

ROUNDS = 3


def load(client: str, server: Server, workload: str, keys: str) -> int:
    """Runs a workload, and returns its p99 in microseconds."""
    report = json.loads(subprocess.check_output(
        [client, server.endpoint, workload, keys, "value=100", "in_flight=16", "requests=50000"]))
    assert report["errors"] == 0, report
    return int(report["p99_us"])


def main() -> None:
    metastore, client = map(os.path.abspath, sys.argv[1:3])
    keys = "keys=" + (sys.argv[3] if len(sys.argv) > 3 else "5000000")
    with Server(metastore) as server:
        file = os.path.join(server.directory, "backup.db")
        save = ["etcdctl", f"--endpoints={server.endpoint}", "snapshot", "save", file]
        print(f"filling, {keys}", flush=True)
        load(client, server, "fill", keys)
        # A restart drops the memory that filling has freed, which would hide the growth.
        server.terminate()
        server.start()
        Path(f"/proc/{server.process.pid}/clear_refs").write_text("5", encoding="ascii")
        before, began = server.resident(), time.monotonic()
        subprocess.run(save, check=True, capture_output=True)
        growth = (server.resident("VmHWM") - before) / 2**20
        print(f"idle: {os.path.getsize(file) / 1e6:.0f} MB in {time.monotonic() - began:.1f} s, "
              f"{growth:.1f} MiB more memory", flush=True)

        ratios = []
        for _ in range(ROUNDS):
            os.remove(file)
            without = statistics.mean(load(client, server, "mixed", keys) for _ in range(5))
            beside, began = [], time.monotonic()
            with subprocess.Popen(save, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as saving:
                while saving.poll() is None:
                    beside.append(load(client, server, "mixed", keys))
            assert saving.returncode == 0
            ratios.append(statistics.mean(beside) / without)
            print(f"busy: {time.monotonic() - began:.0f} s; mean p99 of 50,000 requests: {without:.0f} us without, "
                  f"{statistics.mean(beside):.0f} us beside it", flush=True)
        server.kill()
        began = time.monotonic()
        subprocess.run([metastore, "snapshot", "restore", file, f"--data-dir={server.directory}/restored"], check=True)
        print(f"restore: {time.monotonic() - began:.1f} s")
    sys.exit(growth > 64 or statistics.median(ratios) > 2)


if __name__ == "__main__":
    main()
