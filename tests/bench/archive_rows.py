"""The benchmark's rows for --archive-dir under Kubernetes' load.

A cluster with the flag and one without it run at the same time, so that both meet the same noise. Then one member takes
the writes of an hour as fast as it can, and the commands read its archive."""

import concurrent.futures
import contextlib
import os
import re
import subprocess
import time
import urllib.request
from typing import Any

from tests.bench.cluster_rows import end
from tests.bench.kubernetes_rows import FIXED_RATE, KubernetesRows
from tests.bench.process_figures import cpu_seconds
from tests.integration.servers import Cluster
from tests.waiting import wait_until

ARCHIVE_SIDES = ON, OFF = ("archive on", "archive off")
COMPACTION_MS = 300_000  # As kube-apiserver's.
HURRY = 8  # The hour passes so many times faster.


def archive_metric(member: Any, name: str) -> float:
    with urllib.request.urlopen(f"http://{member.endpoint}/metrics") as page:
        return float(re.findall(rf"^metastore_archive_{name} (\S+)", page.read().decode(), re.M)[0])


class ArchiveRows(KubernetesRows):
    def run(self) -> None:
        if self.bench.wanted("cost"):
            self.cost()
        if self.bench.wanted("hour"):
            self.hour()

    def begin(self, stack: contextlib.ExitStack, side: str, members: int) -> tuple[Cluster, str]:
        cluster, endpoints = self.cluster(side, members)
        stack.callback(end, cluster)
        for member in cluster.members if side == ON else ():
            member.arguments.append(f"--archive-dir={member.directory}/archive")
        cluster.__enter__()
        self.say(f"{side}: filling the store")
        self.succeeding(endpoints, "fill")
        if side == ON:
            wait_until(lambda: all(archive_metric(one, "bases_total") for one in cluster.members), 3_600, interval=0.1)
        return cluster, endpoints

    def cost(self) -> None:
        seconds = 4 * self.fixed_seconds
        with contextlib.ExitStack() as stack, concurrent.futures.ThreadPoolExecutor() as pool:
            clusters = {side: self.begin(stack, side, 3) for side in ARCHIVE_SIDES}
            archiving = clusters[ON][0].members

            def cpu(side: str) -> float:
                return sum(cpu_seconds(member.process.pid) for member in clusters[side][0].members if member.process)

            self.say(f"{FIXED_RATE} writes a second on both, for {seconds} s")
            before = {side: cpu(side) for side in clusters}
            bytes_before = archive_metric(archiving[0], "bytes")
            loads = [pool.submit(self.succeeding, endpoints, "run", rate=FIXED_RATE, milliseconds=int(seconds * 1000),
                                 lag_ms=600_000) for _, endpoints in clusters.values()]
            lag = 0.0
            while concurrent.futures.wait(loads, timeout=0.7).not_done:
                lag = max(lag, *(archive_metric(member, "lag_seconds") for member in archiving))
                # Both sides pay for the page.
                for member in clusters[OFF][0].members:
                    urllib.request.urlopen(f"http://{member.endpoint}/metrics").close()
            seen = dict(zip(clusters, (load.result() for load in loads), strict=True))
            cores = {side: (cpu(side) - before[side]) / seconds for side in clusters}
            archived = archive_metric(archiving[0], "bytes") - bytes_before
        self.bench.add("CPU of three members", cores, "cores", 1.1, smaller_is_better=True)
        self.bench.add("writes: p99", {side: seen[side]["writes"]["p99"] for side in seen}, "ms")
        self.bench.add("longest lag of an archive", {ON: lag, OFF: 0}, "s", limit=10)
        self.bench.add("archive for a byte of values", {ON: archived / seen[ON]["value_bytes"], OFF: 0}, "")

    def hour(self) -> None:
        settings = self.bench.settings
        minutes = 0.2 if settings.smoke else 10 if settings.quick else 60
        with contextlib.ExitStack() as stack:
            cluster, endpoint = self.begin(stack, ON, 1)
            member = cluster.members[0]
            self.say(f"the writes of {minutes} minutes, in {minutes / HURRY:.1f}")
            self.succeeding(endpoint, "run", rate=FIXED_RATE * HURRY, milliseconds=int(minutes * 60_000 / HURRY),
                            compact_ms=COMPACTION_MS // HURRY, lag_ms=600_000)
            if archive_metric(member, "gaps_total") or member.terminate(60) != 0:
                raise SystemExit("bench: the archive has a gap")
            archive = os.path.join(member.directory, "archive")
            # An export begins at the newest base before its point, and log at the oldest one.
            for name, words in (("export of the newest point", ["export", "--to=latest", archive, f"{archive}.db"]),
                                ("replay of all entries", ["log", "--key=none", archive])):
                began = time.monotonic()
                subprocess.run([member.binary, "archive", *words], check=True, capture_output=True,
                               env={**os.environ, "TMPDIR": member.directory})
                self.bench.add(f"{minutes} minutes: {name}", {ON: time.monotonic() - began, OFF: 0}, "s",
                               limit=2 * minutes)
