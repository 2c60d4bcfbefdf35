"""Measures `metastore-sim shrink TRACE`. It records each mutant on real members under random load, shrinks the trace,
and runs the scenario with and without the mutant. Requires: build/gcc."""

import argparse
import concurrent.futures
import contextlib
import http.client
import re
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

from tests.integration.servers import Cluster, Server, etcdctl
from tests.mutants.random_load import SECRET, Load, prefix
from tests.mutants.relink import PRODUCT, SHARED, SIMULATOR, build_mutants
from tests.mutants.switches import turned_on
from tests.mutants.variants import ROOT, all_variants

# This list was fixed before the shrinker was written. The first six need history, a restart or a stalled watcher.
MUTANTS = ["MV4", "MV10", "WA7", "LE12", "WA10", "WA30", "MV7", "MV9", "MV12", "TX15", "OWN1", "OWN3", "WA16", "WA17",
           "LE2", "LE6", "OWN23", "AU5-nested", "AU5-lease", "AU6"]
# So was this one, before the shrinker took several traces. They need a SIGKILL, an election or a snapshot.
IN_A_CLUSTER = ["AU2", "ST2", "ST21", "LE16", "AU12", "WA1-told"]
# These need calls that overlap, or a late peer.
RACES = ["WA35", "WA4", "TX17", "TX18", "RS31-forwarded"]
ON_A_FOLLOWER = "MV10-compacted-revision-read"
ACTIONS_MAX = 30
SHARE_MIN = 0.75
# Planted text, an IP address, a bcrypt hash in plain or in base64, and the id of a member or a lease.
LEAK = rf"{SECRET}|\d+\.\d+\.\d+\.\d+|\$2[aby]\$|JDJ[hi5]|\b[1-9a-f][0-9a-f]{{14,}}"


def record(mutant: str, folder: Path, seed: int = 1) -> None:
    """A correct member builds the state. The trace begins at its restart with the mutant. Mutants of watches,
    leases and users also get stalled watchers, expiries and a second restart."""
    load = Load(seed)
    with Server(str(SHARED / "metastore"), ["--trace-size=0", "--bcrypt-cost=4"],
                environment={"METASTORE_MUTANT": ""}) as member, contextlib.closing(load):
        load.connect(member.endpoint)
        load.run(1500)
        # This forces a checkpoint, so that the mutant does not apply those entries again at its start.
        assert etcdctl(member.endpoint, "--command-timeout=60s", "defrag", seconds=90)[0] == 0
        load.enable_auth()
        # Without this limit, a stalled watcher would outlive the compaction.
        member.arguments = ["--limits=watch_pinned_bytes_max=0"]
        member.environment = {"METASTORE_MUTANT": mutant}
        try:
            for compacts in (False, True):
                member.terminate()
                load.connect(member.start().endpoint)
                load.run(1200)
                if not mutant.startswith(("WA", "LE", "AU")):
                    break
                load.stall(compacts)
                # Short leases expire.
                time.sleep(2)
            member.terminate()
        except (ConnectionError, http.client.HTTPException):
            # The mutant has crashed the member, which still writes its trace.
            member.process.wait(60)
        save(member, folder)


def record_follower(mutant: str, folder: Path, seed: int = 1) -> None:
    """The requests that can show the bug come after the ring has wrapped, and after 120,000 others."""
    load = Load(seed)
    cluster = Cluster(str(SHARED / "metastore"),
                      arguments=["--trace-size=80000000", "--limits=wal_segment_bytes=4000000"])
    for member in cluster.members:
        member.environment = {"METASTORE_MUTANT": mutant}
    with cluster, contextlib.closing(load):
        follower = next(member for member in cluster.members if member is not cluster.leader())
        load.connect(follower.endpoint)
        first = min(Path(follower.data_directory, "member/trace").glob("*.trace"))
        while first.exists():
            load.update(500_000)
        load.compact(load.revision)
        for _ in range(12):
            revision = load.revision
            load.crowd(10_000)
            load.compact(revision)
            print(f"revision {load.revision}", file=sys.stderr)
        load.run(1200)
        follower.terminate()
        save(follower, folder)


def record_cluster(mutant: str, folder: Path, seed: int = 1) -> None:
    """A follower with watchers is suspended until it needs a snapshot. Then the leader is killed, and returns."""
    load = Load(seed)
    cluster = Cluster(str(SHARED / "metastore"), arguments=[
        "--bcrypt-cost=4", "--snapshot-count=50", "--snapshot-catchup-entries=20",
        "--limits=append_window_bytes_max=4096"])
    for member in cluster.members:
        member.environment = {"METASTORE_MUTANT": mutant}

    def work_at(member: Server, role: str) -> None:
        load.connect(member.endpoint)
        load.run(150)
        load.call("auth/role/add", name=f"{SECRET}-{role}")
        # A checkpoint follows.
        time.sleep(1.2)

    with cluster, contextlib.closing(load):
        leader = cluster.leader()
        follower = next(member for member in cluster.members if member is not leader)
        # The mutant may crash a member, or keep it from starting.
        with contextlib.suppress(OSError, http.client.HTTPException, AssertionError):
            load.connect(follower.endpoint)
            load.enable_auth()
            work_at(follower, "first")
            with load.open_watch({"create_request": prefix(f"/{SECRET}/")}):
                load.put()
                follower.signal(signal.SIGSTOP)
                work_at(leader, "second")
                work_at(leader, "third")
                follower.signal(signal.SIGCONT)
                work_at(follower, "fourth")
            load.call("lease/grant", TTL=5)
            leader.kill()
            work_at(follower, "fifth")
            leader.start(wait=False).wait_ready(seconds=5)
            work_at(leader, "sixth")
            # Short leases expire.
            time.sleep(2)
        folder.mkdir()
        for member in cluster.members:
            member.kill()
            save(member, folder / member.name)


def record_race(mutant: str, folder: Path, seed: int = 1) -> None:
    """Many clients work at once, beside watchers and with values on disk. Then the leader is suspended twice: briefly,
    and for longer than an election."""
    cluster = Cluster(str(SHARED / "metastore"), arguments=["--value-cache-bytes=20000"])
    for member in cluster.members:
        member.environment = {"METASTORE_MUTANT": mutant}
    loads = [Load(seed + number) for number in range(4)]

    def watch_often(load: Load) -> None:
        for _ in range(300):
            load.follow(load.open_watch({"create_request": prefix(f"/{SECRET}/") | {"prev_kv": True}},
                                        {"progress_request": {}}))

    with cluster, contextlib.ExitStack() as stack, concurrent.futures.ThreadPoolExecutor() as pool:
        leader = cluster.leader()
        follower = next(member for member in cluster.members if member is not leader)
        for load, member in zip(loads, (leader, leader, follower, follower), strict=True):
            stack.enter_context(contextlib.closing(load)).connect(member.endpoint)
        for _ in range(200):
            loads[0].update(1000)
        # A checkpoint lets the cache drop those values.
        time.sleep(1.2)
        # The mutant may crash a member, so the errors of these calls are left unread.
        concurrent.futures.wait([pool.submit(loads[0].crowd, 2000, 20), pool.submit(watch_often, loads[1])])
        for seconds in (0.7, 3):
            leader.signal(signal.SIGSTOP)
            calls = [pool.submit(loads[2].put), pool.submit(loads[3].get)]
            time.sleep(seconds)
            leader.signal(signal.SIGCONT)
            concurrent.futures.wait(calls)
        # The recorder writes its last block.
        time.sleep(0.5)
        folder.mkdir()
        for member in cluster.members:
            member.kill()
            save(member, folder / member.name)


def save(member: Server, folder: Path) -> None:
    subprocess.run([member.binary, "trace", "save", folder, "--data-dir", member.data_directory], check=True,
                   stdout=subprocess.DEVNULL)


def simulate(mutant: str, *words: str | Path) -> subprocess.CompletedProcess[str]:
    return subprocess.run([SHARED / "metastore-sim", *words], env=turned_on(mutant), stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, errors="replace", check=False)


def shrink(mutant: str, trace: Path) -> str:
    """Returns a line that begins with "ok" if the trace has become a short regression test."""
    scenario = trace.with_suffix(".txt")
    done = simulate(mutant, "shrink", *(sorted(trace.glob("m?")) or [trace]), "-o", scenario, "--jobs", "1")
    trace.with_suffix(".log").write_text(done.stdout)
    result = done.stdout.splitlines()[-1]
    if done.returncode != 0:
        return result
    if leak := re.search(LEAK, scenario.read_text()):
        return f"the scenario reveals {leak[0]}"
    if simulate(mutant, "run", "--plan", scenario).returncode == 0:
        return "the scenario passes with the mutant"
    if simulate("", "run", "--plan", scenario).returncode != 0:
        return "the scenario fails without the mutant"
    actions = len(re.findall(r"(?m)^\d", scenario.read_text()))
    return f"{'ok' if actions <= ACTIONS_MAX else 'too long'}: actions={actions} {result[result.index('runs='):]}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("mutants", nargs="*", default=MUTANTS + IN_A_CLUSTER + RACES,
                        help="the first words of their names")
    parser.add_argument("--seed", type=int, default=1, help="of the load")
    arguments = parser.parse_args()
    names = [one.name for word in arguments.mutants for one in all_variants() if f"{one.name}-".startswith(f"{word}-")]
    build_mutants(names, [PRODUCT, SIMULATOR])
    folder = ROOT / "build/mutants/traces"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir()
    shrunk = 0
    for name in names:
        recorder = record_follower if name == ON_A_FOLLOWER else record
        for words, special in ((IN_A_CLUSTER, record_cluster), (RACES, record_race)):
            if any(name.startswith(f"{word}-") for word in words):
                recorder = special
        recorder(name, folder / name, arguments.seed)
        result = shrink(name, folder / name)
        print(f"{name}: {result}", flush=True)
        shrunk += result.startswith("ok")
    print(f"{shrunk} of {len(names)} traces became regression tests in {folder}")
    sys.exit(not names or shrunk < len(names) * SHARE_MIN)


if __name__ == "__main__":
    main()
