"""`./dev demo`: one bug, found first by the simulator and then in the trace of a real member. A step with an unexpected
result stops the demo with status 1. Requires: the server and the simulator of build/gcc."""

import os
import re
import shutil
import subprocess
import sys
import textwrap

from tests.integration.checker import Checker
from tests.integration.servers import Server, etcdctl
from tests.mutants.mutants import SEEDS, failures
from tests.mutants.relink import PRODUCT, SHARED, SIMULATOR, build_mutants
from tests.mutants.switches import turned_on
from tests.mutants.variants import LOST_EVENT, ROOT, variant_named
from tests.waiting import wait_until

FOLDER = ROOT / "build" / "demo"
MUTANT = variant_named(LOST_EVENT)
SHRINK_SECONDS = 20


def heading(text: str) -> None:
    print(f"\n\033[1m{text}\033[0m" if sys.stdout.isatty() else f"\n{text}", flush=True)


def show(text: str) -> None:
    print(textwrap.indent(text.rstrip(), "   "), flush=True)


def simulate(command: str, expected: str, status: int, mutant: str = LOST_EVENT) -> None:
    """Shows the command, and the part of its output that matches `expected`."""
    show(f"$ metastore-sim {command}")
    done = subprocess.run([SHARED / "metastore-sim", *command.split()], cwd=FOLDER, env=turned_on(mutant),
                          capture_output=True, text=True, errors="replace")
    found = re.search(expected, done.stdout, re.MULTILINE)
    if done.returncode != status or not found:
        sys.exit(f"demo: unexpected result, with exit status {done.returncode}:\n{done.stdout}{done.stderr}")
    show(found[0])


def find_seed() -> int:
    for seed, oracle in failures(MUTANT, SHARED / "metastore-sim", range(1, SEEDS + 1), "--profile", MUTANT.profile):
        if oracle == MUTANT.oracle:
            return seed
    sys.exit(f"demo: {MUTANT.oracle} passes seeds 1 to {SEEDS}")


def lose_an_event(member: Server) -> None:
    def call(command: str) -> None:
        show(f"$ etcdctl {command}")
        status, _, error = etcdctl(member.endpoint, *command.split())
        if status != 0:
            sys.exit(f"demo: {error}")

    call("put pods/a running")
    call("put pods/b running")
    command = "watch pods/a --rev=2"
    show(f"$ etcdctl {command} &")
    with subprocess.Popen(["etcdctl", f"--endpoints={member.endpoint}", *command.split()], stdout=subprocess.PIPE,
                          text=True, env={"PATH": os.environ["PATH"]}) as watch:
        def next_event() -> str:
            return " ".join(watch.stdout.readline().strip() for _ in range(3) if watch.stdout)

        try:
            # The first event proves that the watcher is up to date.
            events = [next_event()]
            call("del --prefix pods/")
            call("put pods/a restarted")
            events.append(next_event())
        finally:
            watch.kill()
    show(f"The watcher received: {', '.join(events)}.")


def main() -> None:
    heading("1. Build MetaStore with a bug: if a revision changes several keys, watchers get only the last change.")
    for change in MUTANT.change:
        show(f"- {change['find']}+ {change['replace']}")
    build_mutants([LOST_EVENT], [PRODUCT, SIMULATOR])
    if FOLDER.exists():
        shutil.rmtree(FOLDER)
    FOLDER.mkdir()

    heading("2. Simulate clients and faults, seed after seed, until an oracle reports a violation.")
    run = f"--seed {find_seed()} --profile {MUTANT.profile}"
    simulate(f"run {run}", r"^FAIL .*\n.*", status=1)

    heading("3. Shrink that run to a short scenario, and draw it as a web page.")
    simulate(f"shrink {run} --seconds {SHRINK_SECONDS} -o shrunk.txt", r"^SHRUNK .*", status=0)
    simulate("report --plan shrunk.txt -o run.html", r"^REPORT .*(?= FAIL )", status=0)

    heading("4. Run the scenario without the bug. It passes, so it is a regression test.")
    simulate("run --plan shrunk.txt", r"^PASS .*", status=0, mutant="")

    heading("5. Meet the same bug on a real member, with the checker beside it. A watcher misses a delete.")
    with Server(str(SHARED / "metastore"), ["--trace-dir=trace"], directory=str(FOLDER),
                environment={"METASTORE_MUTANT": LOST_EVENT}) as member:
        show("$ metastore replay --follow trace --keep-dir . &")
        with Checker(SHARED / "metastore-sim", "trace", FOLDER, turned_on(LOST_EVENT)) as checker:
            lose_an_event(member)
            heading("6. While the member runs on, the same oracle names the lost event. The checker keeps the trace.")
            wait_until(lambda: "the copy reproduces it" in checker.log(), seconds=60)
            show(checker.log())
        member.terminate()

    heading("7. Shrink the trace to a regression test. It has none of the real keys, so it is safe to post.")
    simulate("shrink kept-violation -o bug.txt", r"^SHRUNK .*", status=0)
    show((FOLDER / "bug.txt").read_text())

    heading("8. The test fails with the bug, and passes without it.")
    simulate("run --plan bug.txt", r"^FAIL .*\n.* misses the delete .*", status=1)
    simulate("run --plan bug.txt", r"^PASS .*", status=0, mutant="")

    heading(f"Open {FOLDER / 'run.html'} in a browser. To repeat the simulator's commands:")
    show(f"cd {FOLDER}\nexport PATH={SHARED}:$PATH METASTORE_MUTANT={LOST_EVENT}")


if __name__ == "__main__":
    main()
