"""Finds the pairs of features that no seed combines. It reads only the plans, so it can look at many seeds."""

import itertools
import subprocess
from collections.abc import Iterable
from pathlib import Path

# A plan has a feature if it gives one of these settings a value. It omits those that are off.
FEATURES = {
    "sockets": ["http2"],
    "HTTP/1.1": ["http1_percent"],
    "memory limit": ["limit memory_bytes_max"],
    "quota": ["quota_bytes"],
    "prefix quotas": ["prefix_keys", "prefix_bytes"],
    "users": ["users"],
    "watches": ["watchers"],
    "leases": ["leased_percent"],
    "locks": ["contenders"],
    "Kubernetes": ["traffic_percent"],
    "automatic compaction": ["retention_period", "retention_revisions"],
    "recorder": ["trace_bytes"],
    "archive": ["archives"],
    "backups": ["backups"],
    "stalled clients": ["stalling_groups"],
    "changes of members": ["member_changes"],
    "leader transfers": ["successions"],
    "automatic rejoin": ["auto_rejoin"],
    "upgrades": ["downgraded_boot"],
    "conversions": ["conversions"],
    "crashes": ["faults"],
    "partitions": ["cuts"],
    "sick member": ["ends_with_sickness"],
    "engine in memory": ["in_memory"],
}


def features_of(plan: Iterable[str]) -> set[str]:
    settings = {line.partition("=")[0] for line in itertools.takewhile(lambda line: line != "schedule\n", plan)}
    return {feature for feature, names in FEATURES.items() if settings.intersection(names)}


def drawn_features(simulator: Path, seed: int) -> set[str]:
    command = [str(simulator), "run", "--seed", str(seed), "--print-plan"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as run:
        features = features_of(run.stdout or [])
        run.kill()
    return features


def missing_pairs(plans: list[set[str]]) -> str:
    """One line for each feature that lacks partners. The one that lacks the most names them."""
    met = {frozenset(pair) for plan in plans for pair in itertools.combinations(plan, 2)}
    missing = {frozenset(pair) for pair in itertools.combinations(FEATURES, 2)} - met
    lines = []
    while missing:
        feature = max(FEATURES, key=lambda name: sum(name in pair for pair in missing))
        lines.append(f"  {feature}: " + ", ".join(name for name in FEATURES if {feature, name} in missing))
        missing = {pair for pair in missing if feature not in pair}
    return "\n".join([f"Features that none of {len(plans)} plans combines:", *(lines or ["  none"])])
