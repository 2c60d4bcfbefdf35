#!/usr/bin/env python3
"""Checks the models of this folder with Rumur (README.md).

Each model must hold with all its rules on. With one rule or assumption switched off, it must break the invariant that
CASES names. A model that could not fail would prove nothing.
"""

import argparse
import concurrent.futures
import dataclasses
import os
import pathlib
import platform
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator

Constants = dict[str, int | bool]
FOLDER = pathlib.Path(__file__).resolve().parent


@dataclasses.dataclass(frozen=True)
class Case:
    """A model with one set of bounds."""

    model: str
    name: str
    bounds: Constants  # Where they differ from those in the model.
    wide: Constants  # What --wide changes.
    switches: dict[str, str]  # For each one, words of the invariant that breaks without it.
    needs_wide: bool = False  # Even its smallest useful bounds take minutes.


LOST_STATE = "no id votes after it has lost its state"
LOST_ENTRY = "no committed entry is lost"
ONE_LEADER = "one leader per term"
ONE_CLUSTER = "one cluster per id"
WIPED_ID = "a wiped id returns only beside one other voter"
QUORUM = "automation never leaves fewer running voters than a quorum"
SOUND_DISK = "a member with a sound disk never stops"
CATCHES_UP = "a member that lost an acknowledged entry never catches up"
COPY_VOTES = "a copy never votes"
CUT_OFF = "an update cuts no member off"
LEFT_BEHIND = "a process that was left behind never returns"
LEADS_TWICE = "no member leads twice"

FOUR_MEMBERS: Constants = {"HAS_NEWCOMER": False, "MEMBERS": 4, "ENTRIES": 2}

CASES = [
    Case("reconfiguration", "fixed voters",
         {"HAS_NEWCOMER": False, "CHANGES": False, "INITIAL_VOTERS": 3, "TERMS": 4, "ENTRIES": 3},
         {"TERMS": 5}, {
        "VOTES_ONCE_A_TERM": ONE_LEADER,
        "VOTE_COMPARES_LAST_TERM": LOST_ENTRY,
        "VOTE_COMPARES_LENGTH": LOST_ENTRY,
        "REJECTS_OLDER_TERM": ONE_LEADER,
        "APPEND_COMPARES_TERM": "logs with an equal entry",
        "COMMITS_ONLY_OWN_TERM": LOST_ENTRY,
    }),
    Case("reconfiguration", "second voter", {}, {"ENTRIES": 5, "WIPES": 2}, {
        "ADMITS_ONLY_IF_COMMITTED": WIPED_ID,
        "ADMITS_ONLY_IF_UNPUBLISHED": WIPED_ID,
        "TWO_VOTERS_ARE_FROZEN": WIPED_ID,
        "ONLY_NEWCOMER_IS_REMOVED": WIPED_ID,
    }),
    Case("reconfiguration", "three voters", {"HAS_NEWCOMER": False, "INITIAL_VOTERS": 3, "ENTRIES": 3, "TORN_LOGS": 1},
         {"ENTRIES": 4}, {
        "ONE_CHANGE_AT_A_TIME": ONE_LEADER,
    }),
    Case("reconfiguration", "four voters", FOUR_MEMBERS | {"INITIAL_VOTERS": 4}, {"ENTRIES": 3}, {
        "CHANGE_NEEDS_COMMIT_IN_TERM": LOST_ENTRY,
    }),
    Case("reconfiguration", "three voters and a learner", FOUR_MEMBERS | {"INITIAL_VOTERS": 3}, {"ENTRIES": 3}, {
        "FORMER_QUORUM_ENDS_AT_CHANGE": LOST_ENTRY,
    }),
    Case("bootstrap", "three members", {"ANSWERS_EXPIRE": False}, {"WIPES": 3}, {
        "WAITS_FOR_ALL": ONE_CLUSTER,
        "ONLY_FIRST_DECIDES": ONE_CLUSTER,
        "TELLS_AFTER_ALL_WERE_EMPTY": ONE_CLUSTER,
        "NOT_EMPTY_AFTER_MEETING": ONE_CLUSTER,
        "WRITES_ID_BEFORE_TELLING": "a restart locks no initial member out",
        "DROPS_ID_BEFORE_RUNNING": LOST_STATE,
        "JOINS_ONLY_WITH_LISTED_ID": LOST_STATE,
    }),
    Case("bootstrap", "four members", {"INITIAL_MEMBERS": 4, "WIPES": 3, "RESTARTS": 0}, {}, {
        "ANSWERS_EXPIRE": ONE_CLUSTER,
    }, needs_wide=True),
    Case("bootstrap", "grown cluster", {"INITIAL_MEMBERS": 2, "GROWS": True, "ANSWERS_EXPIRE": False},
         {"WIPES": 4, "RESTARTS": 2}, {
        "LISTENS_FOR_CALLERS": ONE_CLUSTER,
        "LATER_MEMBER_CALLS_IN_TIME": ONE_CLUSTER,
    }),
    Case("plain_bootstrap", "a minority is wiped", {}, {"MEMBERS": 4}, {
        "PEERS_CHECK_DATA_ID": LOST_STATE,
        "WIPED_AFTER_PUBLICATION": LOST_STATE,
        "MINORITY_IS_WIPED": LOST_STATE,
    }),
    Case("plain_bootstrap", "a member answers", {"MINORITY_IS_WIPED": False, "MEMBER_WITH_DATA_ANSWERS": True},
         {"MEMBERS": 4, "WIPES": 3}, {
        "ASKS_BEFORE_BOOTSTRAP": LOST_STATE,
    }),
    Case("lone_member", "grown cluster", {}, {"DIRECTORIES": 8}, {
        "LISTENS_FOR_CALLERS": "no cluster begins beside",
        "REMEMBERS_CALL": "an exit for a call holds",
        "MARKS_EXIT": "an exit for a call holds",
        "ACCEPTS_OTHER_CLUSTER_ID": "a member that bootstrapped alone stops",
        "STOPS_FOR_OTHER_DATA_ID": "a member that bootstrapped alone stops",
        "GETS_LIST_WHATEVER_ID_IS_CALLED": "a member that bootstrapped alone stops",
        "STOPS_ONLY_IF_FROM_NOTHING": "a member list stops no other member",
        "STOPS_ONLY_IF_NEVER_HAD_PEER": "a member list stops no other member",
        "FORCE_NEEDS_DATA": "an empty store expels no member",
    }),
    Case("replacement", "three voters", {}, {"FAULTS": 4}, {
        "SUCCESSOR_HAS_NEW_ID": LOST_STATE,
        "JOINS_AFTER_COMMIT": "files are put aside only after",
        "RESPONSE_NAMES_DATA_ID": LOST_STATE,
        "DROPS_ID_BEFORE_RUNNING": LOST_STATE,
        "NOTES_ONLY_WITH_CURRENT_TABLE": LOST_STATE,
        "NEEDS_MAJORITY_OF_OTHERS": QUORUM,
        "LEAVING_LEADER_DOES_NOT_COUNT": QUORUM,
        "SCRUB_WAITS_FOR_REMOVAL": QUORUM,
        "DAMAGED_MEMBER_SENDS_NO_SNAPSHOT": QUORUM,
        "REMOVED_IS_NO_MARK": "a listed member with sound files can start",
    }),
    Case("replacement", "four voters, one unpublished", {"URLS": 4, "FAULTS": 2, "UNPUBLISHED": True}, {"FAULTS": 3}, {
        "ONE_REPLACEMENT_AT_A_TIME": "no successor is forgotten",
        "NEVER_JOINS_AS_FORMER_SELF": LOST_STATE,
        "WIPED_AFTER_PUBLICATION": LOST_STATE,
    }),
    Case("rollback", "a member and its copy", {}, {"ENTRIES": 3}, {
        "ACKNOWLEDGES_AFTER_SYNC": SOUND_DISK,
        "MEMBER_DECIDES": SOUND_DISK,
        "IGNORES_REMINDER_OF_OLD_TERM": SOUND_DISK,
        "NEVER_RESENDS_ACKNOWLEDGED": CATCHES_UP,
        "LEADER_REMEMBERS": CATCHES_UP,
        "REVERSES_AFTER_FAILED_CALL": COPY_VOTES,
        "REVERSES_ONLY_WITH_SAME_FLAGS": COPY_VOTES,
        "REFUSES_OTHER_RUNS": "the leader hears only the run that it sends to",
        "REFUSED_RUN_NEVER_REVERSES": COPY_VOTES,
        "CLONE_IS_NOTICED": COPY_VOTES,
    }),
    Case("move", "two processes", {}, {"UPDATES": 3}, {
        "KEEPS_CONNECTION": CUT_OFF,
        "KEEPS_ONLY_IF_REPLICATED": COPY_VOTES,
        "FOLLOWS_OWN_URL": CUT_OFF,
        "FOLLOWS_ONLY_IF_REPLICATED": COPY_VOTES,
        "FOLLOWS_ONLY_IF_CONFIRMED": LEFT_BEHIND,
        "CONFIRMATION_IS_FOR_ONE_RUN": LEFT_BEHIND,
        "REFUSES_EARLIER_RUN": LEFT_BEHIND,
        "LANES_SWITCH_TOGETHER": "a peer talks to one process",
        "LEARNS_ONLY_COMMITTED": "a peer uses only committed URLs",
        "LEARNS_ONLY_NEWER": "a peer never returns to an older URL",
        "REVERSAL_NEEDS_TLS": "no plain connection opens",
        "RESPONDS_WHEN_STORED": "the follower knows an answered update",
    }),
    Case("handover", "lasting faults", {}, {"VOTERS": 6}, {
        "KEEPS_ALL_VOTERS": LEADS_TWICE,
        "GAINS_A_VOTER": LEADS_TWICE,
        "NEEDS_BLOCKED_LINKS": LEADS_TWICE,
        "NEEDS_A_QUORUM": LEADS_TWICE,
        "NEEDS_PROBES": LEADS_TWICE,
        "ONE_KIND_OF_FAULT": LEADS_TWICE,
    }),
    Case("initial_root", "changing leaders", {}, {"ENTRIES": 12}, {
        "AWAITS_ITS_LOG": "the set-up follows no client",
        "CHECKS_THE_REVISION": "the set-up follows no client",
        "SERVES_AFTER_SET_UP": "no member with the flag serves",
    }),
    Case("comparison", "restarts", {}, {"MEMBERS": 6},
         dict.fromkeys(["NEEDS_A_MAJORITY", "ONLY_SERVING_RESPOND", "FORGETS_OLD_POINTS"], "do not both serve")),
]


@dataclasses.dataclass(frozen=True)
class Check:
    """One run of a verifier."""

    name: str
    model: str
    constants: Constants
    broken: str | None
    is_short: bool  # Its verifier is not worth optimising.


def checks(is_wide: bool) -> Iterator[Check]:
    for case in CASES:
        if case.needs_wide and not is_wide:
            continue
        name = f"{case.model}, {case.name}"
        wide = case.bounds | (case.wide if is_wide else {})
        yield Check(f"{name}: all rules", case.model, wide, None, is_short=False)
        for switch, broken in case.switches.items():
            # A counterexample within small bounds is one within wide bounds too.
            constants = case.bounds | {switch: False}
            yield Check(f"{name}: without {switch}", case.model, constants, broken, is_short=not case.needs_wide)


def source_of(check: Check) -> str:
    source = (FOLDER / f"{check.model}.m").read_text()
    for name, value in check.constants.items():
        source, count = re.subn(rf"^  {name}: \w+;", f"  {name}: {str(value).lower()};", source, flags=re.MULTILINE)
        if count != 1:
            raise ValueError(f"{check.model}.m has no constant {name}")
    return source


def verify(check: Check, seconds: int) -> subprocess.CompletedProcess[str]:
    """Generates the verifier, compiles it and runs it."""
    flags = ["-O0" if check.is_short else "-O1", *(["-mcx16"] if platform.machine() == "x86_64" else [])]
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "model.m").write_text(source_of(check))
        # One thread searches breadth first, so the counterexample is a shortest one, and always the same.
        generate = ["rumur", "--quiet", "--threads=1", "--deadlock-detection=off", "--output=model.c", "model.m"]
        subprocess.run(generate, cwd=folder, check=True)
        subprocess.run(["cc", "-w", *flags, "-o", "verifier", "model.c", "-lpthread"], cwd=folder, check=True)
        return subprocess.run([f"{folder}/verifier"], capture_output=True, text=True, timeout=seconds)


def judge(check: Check, seconds: int) -> tuple[bool, str, str]:
    """Returns whether the check has passed, what was found, and the verifier's output."""
    try:
        result = verify(check, seconds)
    except subprocess.SubprocessError as error:
        return False, str(error), ""
    output = result.stdout + result.stderr
    states = re.search(r"(\d+) states, \d+ rules fired", output)
    error_line = re.search(r"error trace for the error:\s+(.*)", output)
    explored = f"{int(states[1]):,} states" if states else "no result"
    if error_line:
        steps = len(re.findall(r"^Rule ", output, flags=re.MULTILINE))
        is_expected = check.broken is not None and check.broken in error_line[1]
        return is_expected, f"counterexample of {steps} steps, {explored}", output
    if result.returncode != 0 or not states:
        return False, f"the verifier exited with {result.returncode}", output
    return check.broken is None, f"no counterexample, {explored}", output


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("words", nargs="*", help="run only the checks whose names have all these words")
    parser.add_argument("--wide", action="store_true", help="take the wide bounds, which need minutes")
    parser.add_argument("--trace", action="store_true", help="print the expected counterexamples too")
    parser.add_argument("--jobs", type=int, default=int(os.environ.get("JOBS") or os.cpu_count() or 1))
    parser.add_argument("--timeout", type=int, default=1800, metavar="SECONDS", help="for one verifier")
    options = parser.parse_args()
    chosen = [check for check in checks(options.wide) if all(word in check.name for word in options.words)]
    if not chosen:
        parser.error("no check has all these words in its name")
    failures = 0
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        verdicts = pool.map(lambda check: judge(check, options.timeout), chosen)
        for check, (has_passed, found, output) in zip(chosen, verdicts, strict=True):
            if options.trace or not has_passed:
                print(output)
            expected = "" if has_passed else f"; expected {check.broken or 'no counterexample'!r}"
            print(f"{'PASSED' if has_passed else 'FAILED'} {check.name} ({found}{expected})", flush=True)
            failures += not has_passed
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
