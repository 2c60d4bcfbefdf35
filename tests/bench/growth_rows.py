"""How much more a call costs among many keys than among few: two of our own members, one with each number of keys."""

import json
import subprocess
import time
import urllib.request

from tests.waiting import wait_until

PAGES = {"the root": "keys", "the largest of a flat prefix": "keys?prefix=/bench/",
         "a page of a flat prefix": "keys?prefix=/bench/&order=key&from=/bench/0000005", "top": "top"}


def page(server, target):
    with urllib.request.urlopen(f"http://{server.endpoint}/accounting/{target}", timeout=60) as answer:
        return json.load(answer)


def loop_ms(server):
    """The CPU time of the thread that runs the core."""
    with open(f"/proc/{server.process.pid}/schedstat", encoding="ascii") as figures:
        return int(figures.read().split()[0]) / 1e6


class GrowthRows:
    def __init__(self, bench):
        self.bench = bench

    def run(self):
        bench = self.bench
        with bench.servers(arguments=["--quota-backend-bytes=16000000000"]) as servers:
            for (side, server), keys in zip(servers.items(), bench.settings.growth, strict=True):
                bench.keys_of[server] = keys
                server.start()
                print(f"writing {side}", flush=True)
                bench.client(server, "fill", in_flight=8)
            for workload, what, in_flight in (("put", "put", 64), ("range", "linearizable range", 64),
                                              ("list", "list of 500", 8)):
                if not bench.wanted(workload):
                    continue
                for together in (1, in_flight):
                    found = bench.calls(servers, workload, together, writes=workload == "put")
                    name = f"{what}, {together} in flight"
                    if together == 1:
                        bench.add(f"{name}: median", found["p50_us"], "µs", 1.5, smaller_is_better=True)
                    else:
                        bench.add(f"{name}: CPU", found["cpu_us"], "µs", 1.5, smaller_is_better=True)
            if bench.wanted("accounting"):
                self.accounting_rows(servers)

    def accounting_rows(self, servers):
        """A page is made in one turn of the loop, so its CPU time is how long other requests wait for it."""
        bench = self.bench
        repeats = 3 if bench.settings.smoke else 20
        for what, target in PAGES.items():
            slowest, cpu = {}, {}
            for side, server in servers.items():
                taken = []
                before = loop_ms(server)
                for _ in range(repeats):
                    began = time.perf_counter()
                    page(server, target)
                    taken.append(time.perf_counter() - began)
                slowest[side], cpu[side] = max(taken) * 1e3, (loop_ms(server) - before) / repeats
            bench.add(f"accounting, {what}: slowest", slowest, "ms", limit=1_000)
            bench.add(f"accounting, {what}: CPU", cpu, "ms", limit=5)
        steps = {side: self.compaction_step_ms(server) for side, server in servers.items()}
        bench.add("accounting, compaction and recount: CPU for 2000 records", steps, "ms", limit=5)

    def compaction_step_ms(self, server):
        """One step frees 2000 records, and a later one takes them out of the sums. This is the CPU of both."""
        def compact():
            revision = page(server, "cluster")["revision"]
            subprocess.run(["etcdctl", f"--endpoints={server.endpoint}", "--command-timeout=10m", "compact",
                            "--physical", str(revision)], check=True, capture_output=True)
            wait_until(lambda: not page(server, "keys")["is_compacting"], 3_600, interval=0.05)
        compact()
        records = self.bench.settings.keys * 2
        self.bench.client(server, "put", requests=records)
        before = loop_ms(server)
        compact()
        return (loop_ms(server) - before) * 2_000 / records
