"""The judge of the random drill: pure functions of what the programs have reported."""

import bisect
import itertools
from collections import Counter
from collections.abc import Iterator, Sized
from typing import NamedTuple

from tests.drill.application import LEASE_SECONDS, Report

COLUMNS = ("puts", "failed calls", "lost leases", "lost writes", "lost events", "skipped events")
Stored = dict[str, tuple[int, int]]  # The revisions of each key's creation and last change.


class History(NamedTuple):
    stored: Stored  # At the end.
    revisions: list[int]  # Those that are known to have an event, in order.
    outages: list[tuple[float, float]]  # When a fault may have kept this client from renewing its lease.


def of_kind(reports: list[Report], kind: str) -> list[Report]:
    return [report for report in reports if report.kind == kind]


def idle_activities(reports: list[Report], since: float, revision: int) -> list[str]:
    """Those without a success since that time. A watch must also have passed the revision."""
    seen = {kind for at, kind, words in reports if at > since and (kind != "event" or int(words[0]) > revision)}
    return [name for name, kind in (("put", "put"), ("watch", "event"), ("lease", "renewed")) if kind not in seen]


def lost_writes(reports: list[Report], history: History) -> Iterator[str]:
    """A library that retries may put a key several times."""
    for _, _, (key, revision) in of_kind(reports, "put"):
        first, last = history.stored.get(key, (0, 0))
        if not first <= int(revision) <= last:
            yield key


def misstated_keys(restored: Stored, revision: int, stored: Stored) -> list[str]:
    """Compares a backup with the keys at the end. No key is deleted, but a library may repeat a put."""
    expected = {key: one for key, one in stored.items() if one[0] <= revision}

    def agrees(key: str) -> bool:
        (first, last), (created, changed) = expected[key], restored[key]
        return created == first and (changed == last if last <= revision else first <= changed <= revision)

    return sorted({*expected, *restored} - {key for key in expected.keys() & restored.keys() if agrees(key)})


def missed_events(reports: list[Report], history: History) -> tuple[list[int], list[int]]:
    """Returns the lost revisions, and those that the library has skipped.

    jetcd and npm's etcd3 resume from the header of `created`, which has the current revision on etcd and on 0.10.
    So they skip their backlog there if the stream breaks between that response and the first event."""
    lost, skipped, position = [], [], 0
    headers: list[int] = []
    for _, kind, words in reports:
        if kind == "listed":
            position, headers = int(words[0]), []
        elif kind == "created":
            headers.append(int(words[0]))
        elif kind == "event":
            begin = bisect.bisect_right(history.revisions, position)
            for revision in history.revisions[begin:bisect.bisect_left(history.revisions, int(words[0]))]:
                (skipped if revision <= max(headers[:-1], default=0) else lost).append(revision)
            position, headers = max(position, int(words[0])), []
    return lost, skipped


def lost_leases(reports: list[Report]) -> list[float]:
    """The time of each one's last renewal."""
    return [one.at for one, later in itertools.pairwise(of_kind(reports, "renewed")) if one.words != later.words]


def needless_expiries(reports: list[Report], history: History) -> list[str]:
    """This depends on time: a machine that stands still costs leases too."""
    return [f"lost the lease that it renewed at {at:.0f} s, although its renewals met no outage"
            for at in lost_leases(reports)
            if not any(begin < at + LEASE_SECONDS and at - LEASE_SECONDS < end for begin, end in history.outages)]


def judge(reports: list[Report], history: History) -> tuple[Counter[str], list[str]]:
    """Returns the figures, and the failures that do not depend on time."""
    writes = list(lost_writes(reports, history))
    events, skipped = missed_events(reports, history)
    failures = []
    if writes:
        failures.append(f"lost {len(writes)} acknowledged writes, first {writes[0]}")
    if events:
        failures.append(f"lost {len(events)} events without an error, first revision {events[0]}")
    counted: list[Sized] = [of_kind(reports, "put"), of_kind(reports, "failed"), lost_leases(reports), writes, events,
                            skipped]
    return Counter(dict(zip(COLUMNS, map(len, counted), strict=True))), failures
