"""floods.py METASTORE ETCD LOAD_CLIENT: the p99 of a small client beside a flood of lists or of large puts, on one
member of each product. The products take turns, and the table has the median of the rounds."""

import json
import statistics
import subprocess
import sys
import time
from pathlib import Path

from tests.integration.servers import Server

ROUNDS = 3
FLOODS = {"lists": ["list", "in_flight=64", "connections=8", "keys=20000"],
          "large puts": ["put", "in_flight=16", "connections=4", "keys=1", "value=1000000"]}
SMALL_CALLS = ["range", "put"]


def measure(program: str, load_client: str, flood: list[str]) -> list[float]:
    """Milliseconds, for each small call."""
    with Server(program, [f"--quota-backend-bytes={64 << 30}"]) as server:
        client = [load_client, server.endpoint]
        subprocess.run([*client, "fill", "keys=20000"], capture_output=True, check=True)
        with subprocess.Popen([*client, *flood, "requests=1000000000"]) as flooding:
            try:
                time.sleep(0.5)
                small = [subprocess.Popen([*client, call, "in_flight=1", "keys=20000", "requests=150", "interval_ms=5"],
                                          stdout=subprocess.PIPE) for call in SMALL_CALLS]
                reports = [json.loads(one.communicate()[0]) for one in small]
                if flooding.poll() is not None or any(report["errors"] for report in reports):
                    sys.exit(f"bench: a client of {program} has failed")
            finally:
                flooding.kill()
    return [report["p99_us"] / 1000 for report in reports]


def main() -> None:
    *programs, load_client = (str(Path(word).absolute()) for word in sys.argv[1:4])
    print(f"{'p99 in ms':<28}{'MetaStore':>10}{'etcd':>10}{'ratio':>8}")
    for name, flood in FLOODS.items():
        rounds = [[measure(program, load_client, flood) for program in programs] for _ in range(ROUNDS)]
        for number, call in enumerate(SMALL_CALLS):
            ours, theirs = (statistics.median(one[product][number] for one in rounds) for product in (0, 1))
            print(f"{call + ' beside ' + name:<28}{ours:>10.1f}{theirs:>10.1f}{ours / theirs:>8.2f}", flush=True)


if __name__ == "__main__":
    main()
