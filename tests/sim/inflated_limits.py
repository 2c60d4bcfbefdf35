"""Checks that the oracles enforce each limit that promises a bound.

A member gets a thousand times the value that the oracles are told. Some seed must then fail, and pass without that.
"""

import argparse
import concurrent.futures
import os
import re
import subprocess
import sys
from pathlib import Path

SIMULATOR = Path(__file__).resolve().parents[2] / "build/metastore-sim"

# The profile and the settings in which seeds reach a limit. A number is the value that the oracles are told.
BOUNDS: dict[str, tuple[str | int, ...]] = {
    "answers_bytes_max": ("large_values", 30000),
    "append_message_bytes_max": ("cluster", 100),
    "append_window_bytes_max": ("cluster", 100),
    "backups_max": ("values_on_disk", 1),
    "checkpoint_waiting_bytes_max": ("slow_disks", 100),
    "client_stall_ms": ("large_values",),
    "clients_bytes_max": ("large_values", 100000),
    "lease_checkpoint_ms": ("cluster", 1000),
    "log_bytes_max": ("cluster", 100),
    "log_entries_kept": ("cluster", 5),
    "mark_entries": ("single", 10),
    "memory_bytes_max": ("small_memory",),
    "peer_bulk_bytes_max": ("large_values", 16384),
    "peer_settled_ms": ("membership",),
    "peer_urgent_bytes_max": ("cluster", 4096),
    "pinned_bytes_max": ("values_on_disk", 100),
    "promotion_lag_entries_max": ("membership", 1, "disk_stall_permille=30", "disk_stall=3s", "member_changes=60"),
    "proposals_pending_max": ("cluster", 1),
    "reads_pending_max": ("cluster", 1),
    "retention_look_ms": ("single",),
    "scrub_interval_ms": ("rejoin",),
    "snapshot_window_bytes": ("values_on_disk", 1000),
    "state_hash_entries": ("cluster", 4, "ends_with_corruption=1", "check_interval=0s", "judges_recordings=0"),
    "stream_credit_bytes": ("single", 100),
    "txn_ops_max": ("single", 2),
    "unapplied_entries_max": ("cluster", 1),
    "value_cache_bytes": ("values_on_disk", 100),
    "wal_files_kept": ("single", 1),
    "watch_pinned_bytes_max": ("single", 100),
}
# Bounds that no oracle checks. Only unit tests or tests of real members do.
UNSIMULATED = """
    admission_bytes_max client_deadline_ms connection_streams_max connections_max connections_refused_max
    engine_file_bytes_max header_bytes_max held_values_bytes_max lock_calls_bytes_max mark_bytes password_cache_ms
    passwords_pending_max peer_frame_bytes_max peer_hello_ms peer_silence_ms probe_connections_max
    raft_messages_held_max ranges_held_bytes receive_slack_bytes reply_bytes_max request_bytes_max resets_a_second
    resets_burst_max streams_max tokens_max watchers_bytes_max
""".split()
# These only tune: they size a step, a batch, a window or a pause, and every value gives a correct member.
TUNING = """
    apply_bytes_a_step checkpoint_bytes compact_records_a_step connection_window_bytes connection_write_bytes
    fetch_bytes lease_checkpoints_a_step lease_expiries_a_step peer_bulk_bytes
    range_bytes_a_step range_chunk_bytes range_keys_a_step small_value_bytes snapshot_keys_a_step snapshot_part_bytes
    stream_window_bytes turn_requests txn_keys_at_once upkeep_rest_us upkeep_slice_bytes wal_batch_bytes_max
    wal_segment_bytes wal_zeroed_entries_min watch_catch_up_records watch_response_bytes watch_responses_a_step
    watchers_freed_a_step
""".split()


def failed_oracle(seed: int, options: list[str]) -> str | None:
    done = subprocess.run([SIMULATOR, "run", "--seed", str(seed), *options], capture_output=True, text=True,
                          errors="replace")
    if done.returncode not in (0, 1):
        sys.exit(done.stderr)
    found = re.search(r"(?m)^FAIL seed=.* name=(\S+)", done.stdout)
    return found[1] if found else None


def verdict(limit: str, seeds: int) -> str:
    profile, *settings = BOUNDS[limit]
    options = [f"--profile={profile}",
               *(f"--set={one}" if isinstance(one, str) else f"--set=limit {limit}={one}" for one in settings)]
    for seed in range(1, seeds + 1):
        if oracle := failed_oracle(seed, [*options, f"--set=inflated_limit={limit}"]):
            if failed_oracle(seed, options):
                return f"FAILED {limit}: seed {seed} of {profile} fails with the right value, too"
            return f"PASSED {limit}: {oracle} at seed {seed} of {profile}"
    return f"FAILED {limit}: seeds 1..{seeds} of {profile} pass"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("limits", nargs="*", metavar="LIMIT", help="check only these")
    parser.add_argument("--seeds", type=int, default=200, help="how many seeds may pass")
    options = parser.parse_args()
    if unknown := set(options.limits) - set(BOUNDS):
        parser.error(f"no oracle checks {min(unknown)}")
    failed = False
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        for line in pool.map(lambda limit: verdict(limit, options.seeds), options.limits or BOUNDS):
            print(line, flush=True)
            failed |= line.startswith("FAILED")
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
