// Frozen. One line for each list of fields that an anchor of 0.10 or older can have, with their shapes (shapes.h).
// It was generated from the types of each release. Raft and Prng share the list "state_", and the line is Prng's.
R"shapes(
access, key, range_end;nss
admitted_, is_stopping_;*nn
announced_, is_expelled_, has_left_;?nnn
announced_, leaves_at_, has_left_;?n?nn
answers_, pins_, deadlines_, of_proposals_, held_bytes_;*(no)*(nn)*(?nn)nn
answers_, ready_, pins_, deadlines_, of_proposals_, held_bytes_, undrained_bytes_, keys_left_, bytes_left_, is_paused_, rests_until_;*(no)*n*(nn)*(?nn)nnnnnn?n
any, users, roles;n*s*s
appended_, handed_on_, last_sequence_;*o*on
applied_, current_, compacted_, state_hash_, stage_, rows_, small_tables_, next_key_, next_revision_;onnnnobso
applied_index;n
asked, is_ended;*on
asked_, waiting_, ask_again_at_;*n*n?n
asked_at, kept_since, retry_at;?n?n?n
asker, answer, cursor, held_bytes, has_begun, is_small;ooonnn
asker, answer, held_bytes, undrained_bytes, is_ready, has_begun, is_small;oonnnnn
askers_, retries_, followers_, readers_, round_, broadcasts_, broadcast_at_;*(no)*(?nn)*((nn)o)*nnn?n
at_start, interval, compaction_interval;nnn
automatic_, waiting_, revision_, began_, continues_at_;o*on?n?n
automatic_, waiting_, revision_, began_, is_under_way_, continues_at_;o*on?nn?n
automatic_, waiting_, revision_, began_, is_under_way_, continues_at_, unpinned_;o*on?nn?no
backups_;*(no)
began, successes, failures, nanoseconds;??nnno
begin, end;nn
below_quota_, is_memory_full_, quota_, refused_, is_wanted_, proposed_, clearing_;*nno*nn?n?n
by;n
by, context;nn
by_ticket_, tickets_, takes_newest_;*(nn)*(nn)n
by_use_;*o
bytes;n
calls_, stream_bytes_;*(no)n
charged_, total_;*nn
charged_, total_, deletion_bytes_, resized_bytes_;*nnnn
charged_, total_, deletion_bytes_, resized_bytes_, unfreed_bytes_;*nnnnn
checkpoints, snapshots, leader, changes, proposals, large_transactions, leader_calls, logins, leases, space, comparison, key_hashes, backups, compactions, defragmentation, transfers, publication, peers;oooooooooooooooooo
checkpoints, snapshots, leader, changes, proposals, large_transactions, leader_calls, logins, leases, space, comparison, key_hashes, backups, compactions, defragmentation, transfers, publication, peers, prefetcher, values, pace;ooooooooooooooooooooo
checkpoints, snapshots, leader, changes, proposals, large_transactions, leader_calls, logins, leases, space, comparison, key_hashes, backups, compactions, defragmentation, transfers, publication, peers, prefetcher, values, pace, replacements;oooooooooooooooooooooo
checkpoints, snapshots, leader, changes, proposals, large_transactions, leader_calls, logins, leases, space, comparison, key_hashes, backups, compactions, defragmentation, transfers, publication, peers, prefetcher, values, pace, replacements, quotas;ooooooooooooooooooooooo
checkpoints, snapshots, leader, changes, proposals, large_transactions, leader_calls, logins, leases, space, comparison, key_hashes, backups, compactions, defragmentation, transfers, publication, peers, prefetcher, values, pace, replacements, quotas, health, initial_root;ooooooooooooooooooooooooo
checkpoints, snapshots, leader, changes, proposals, large_transactions, leader_calls, logins, leases, space, comparison, key_hashes, backups, compactions, defragmentation, transfers, publication, peers, prefetcher, values, pace, replacements, quotas, health, initial_root, rewrites, update_replies;ooooooooooooooooooooooooooo
checkpoints, snapshots, leader, changes, proposals, large_transactions, leader_calls, logins, leases, space, comparison, key_hashes, backups, compactions, defragmentation, transfers, publication, peers, prefetcher, values, pace, replacements, quotas, health, initial_root, rewrites, update_replies, records;oooooooooooooooooooooooooooo
checkpoints_, is_paused_;on
cluster, member, term;nnn
common, blocked;o*n
compacted_index_, compacted_term_, entries_, applied_, written_, persisted_, batches_, applied_bytes_;nn*onnn*on
compacted_index_, compacted_term_, entries_, applied_, written_, persisted_, batches_, applied_bytes_, compacted_bytes_;nn*onnn*onn
compacted_index_, compacted_term_, entries_, applied_, written_, persisted_, batches_, applied_bytes_, compacted_bytes_, spilled_, spilled_bytes_;nn*onnn*onn*on
connection, is_full;nn
connection, undrained_bytes, ticket;nnn
connection, undrained_bytes, ticket, promised_bytes;nnnn
connections_;o
connections_, reported_moved_, reports_again_at_;on?n
context, index;nn
context, index, reads;n?n*o
current_, compacted_, freed_records_, freed_, saved_;nnn*on
current_, compacted_, freed_records_, freed_, saved_, values_;nnn*ono
current_, compacted_, freed_records_, freed_, saved_, values_, bump_;nnn*onon
current_, compacted_, freed_records_, freed_, saved_, values_, bump_, released_memory_;nnn*onono
cursor_, results_;o*o
deadlines, now, role, term, vote, commit, leader, agreed, leader_commit, log, membership, outbox, vote_write, written_hard_state, marked, election_deadline, leader_heard, votes, leadership, forwarded_reads, is_installing;o?nnnnnnnnooonon?n?n*(nn)?oon
deadlines, now, role, term, vote, commit, leader, agreed, leader_commit, log, membership, outbox, vote_write, written_hard_state, marked, marked_bytes, election_deadline, leader_heard, quiet_until, round_answered, votes, leadership, forwarded_reads, is_installing;o?nnnnnnnnooononn?n?n?nn*(nn)?oon
deadlines, now, role, term, vote, commit, leader, agreed, leader_commit, log, membership, outbox, vote_write, written_hard_state, marked, marked_bytes, election_deadline, leader_heard, quiet_until, round_answered, votes, leadership, forwarded_reads, is_installing, voted_at, vote_took, is_outranked, pre_votes;o?nnnnnnnnooononn?n?n?nn*(nn)?oon?nnn*(nn)
deadlines, now, role, term, vote, commit, leader, agreed, leader_commit, log, membership, outbox, vote_write, written_hard_state, marked, marked_bytes, election_deadline, leader_heard, quiet_until, round_answered, votes, leadership, forwarded_reads, is_installing, voted_at, vote_took, is_outranked, pre_votes, owes_release, kept_bytes_max;o?nnnnnnnnooononn?n?n?nn*(nn)?oon?nnn*(nn)nn
deadlines, now, role, term, vote, commit, leader, agreed, leader_commit, log, membership, outbox, vote_write, written_hard_state, marked, marked_bytes, election_deadline, leader_heard, quiet_until, round_answered, votes, leadership, forwarded_reads, is_installing, voted_at, vote_took, is_outranked, pre_votes, owes_release, kept_bytes_max, ratings;o?nnnnnnnnooononn?n?n?nn*(nn)?oon?nnn*(nn)nn*(no)
deadlines, now, role, term, vote, commit, leader, agreed, leader_commit, log, membership, outbox, vote_write, written_hard_state, marked, marked_bytes, election_deadline, leader_heard, quiet_until, round_answered, votes, leadership, forwarded_reads, is_installing, voted_at, vote_took, is_outranked, pre_votes, owes_release, kept_bytes_max, ratings, abstains;o?nnnnnnnnooononn?n?n?nn*(nn)?oon?nnn*(nn)nn*(no)n
differing_, marks_at_, asks_at_;*(nn)?n?n
digest, user, used_at;sb?n
end_;o
entries_;*(no)
failure;s
first_index, heartbeat_at, peers, reads, handover;n?n*(no)o?o
first_index, heartbeat_at, peers, reads, handover, raced_index, overtaken_at;n?n*(no)o?on?n
first_index, heartbeat_at, peers, reads, handover, raced_index, raced_at, overtaken_at;n?n*(no)o?on?n?n
first_index, heartbeat_at, peers, reads, handover, raced_index, raced_at, overtaken_at, departure, informs_removed_until;n?n*(no)o?on?n?n?o?n
former, successor;no
from, term, id;nnn
from, to, message;nn<oooooooooooooooooo>
granted, revoked, renewed, expired, ttl_seconds;nnnno
handicap, keeps_up, expires_at;nn?n
has_begun, is_reading, applied, rests_until, unsent, cursor, first_erase, kept_bytes;nnn?noonn
has_begun, is_reading, applied, rests_until, unsent, cursor, first_erase, kept_bytes, moved_at;nnn?noonn?n
has_begun, is_reading, applied, rests_until, unsent, undrained_bytes;nnn?non
has_begun, is_reading, applied, rests_until, unsent, undrained_bytes, first_erase, kept_bytes;nnn?nonnn
has_finding;n
hash, size;nn
hashes, serving, asking;*(nn)*n*n
hashes, suspects;*(nn)*n
hashes_, own_, reported_to_, hashed_at_, marked_, initial_, baseline_, marked_at_, compaction_marked_at_, compacted_, compaction_point_;o?o(nn)n(nn)oo?n?nn?n
hashes_, own_, reported_to_, hashed_at_, marked_, initial_, marked_at_, compaction_marked_at_, compacted_, compaction_point_;o?o(nn)n(nn)o?n?nn?n
hashes_, own_, reported_to_, hashed_at_, marked_, initial_, outvote_, baseline_, marked_at_, compaction_marked_at_, compacted_, compaction_point_;o?o(nn)n(nn)ooo?n?nn?n
hashes_, own_, reported_to_, hashed_at_, marked_, vote_, baseline_, marked_at_, compaction_marked_at_, compacted_, compaction_point_;o?o(nn)n(nn)oo?n?nn?n
header_, items_, is_stream_, pinned_, measured_, read_, paused_, is_within_, held_bytes_;o*onnnnnnn
held_, admitted_;*(no)*o
held_, admitted_, in_flight_, deferred_;*(no)*o*o*o
history_;*o
holder, fetch;oo
holds_, counts_, floors_, released_, queued_, taken_bytes_, under_way_, last_fetch_, fetched_bytes_;*(oo)*(on)*(no)*o**(no)*n*(no)nn
holds_, floors_, released_, queued_, taken_bytes_, under_way_, last_fetch_, fetched_bytes_;*(oo)*(no)*o**(no)*n*(no)nn
id;n
id, bytes;nn
id, cause;nb
id, credit, watchers, next_watch_id, progress_at;nn*(no)n?n
id, credit, watchers, next_watch_id, progress_at, has_outbox;nn*(no)n?nn
id, cursor, watchers, next_watch_id, progress_at, has_outbox;no*(no)n?nn
id, cursor, watchers, next_watch_id, progress_at, has_outbox, takes_bundles;no*(no)n?nnn
id, deadline, was_proposed, timeout_at;n?nn?n
id, deadline, was_proposed, timeout_at, connection;n?nn?nn
id, hard_state, append, mark, release_to;n?o*o?on
id, is_bulk, records;nn*o
id, last;nn
id, last, bytes;nnn
id, message;nb
id, method, deadline, require_leader, caller;nn?nnc
id, method, message, deadline, asked_at, caller;nnb?noc
id, name, peer_urls, client_urls, is_learner, data_id, version;ns*s*snns
id, pages, remaining_bytes, digest;nbnb
id, seconds;nn
id, since, client_deadline, what;n?n?nn
id, since, client_deadline, what, connection;n?n?nnn
id, urls, data_id, is_removed;n*snn
id, urls, data_id, is_removed, name;n*snns
image;n
image, parts;nn
index, conf_state;no
index, term, conf_state;nno
index, term, proposal;nno
is_damaged_, transferred_for_, noted_at_, reports_at_;nnn?n
is_enabled_, revision_, users_, roles_, changes_, hash_;nn*(so)*(so)o?n
is_enabled_, revision_, users_, roles_, changes_, hash_, loaded_revision_, password_revisions_;nn*(so)*(so)o?nn*(sn)
is_on;n
is_wanted_, is_too_large_, asks_at_;nn?n
is_warming_;n
is_warming_, rereads_;no
jitter_, streams_, progress_asked_, progress_, live_revision_, compact_revision_, last_sequence_, watcher_count_, watchers_bytes_, events_sent_;o*(no)*n*(?nn)nnnnnn
jitter_, streams_, progress_asked_, progress_, live_revision_, compact_revision_, last_sequence_, watcher_count_, watchers_bytes_, events_sent_, refusals_, live_survey_, lagging_survey_, outboxes_, is_paused_, awaits_values_;o*(no)*n*(?nn)nnnnnnn?o?oonn
jitter_, watchers_, outboxes_, surveys_, progress_asked_, progress_, live_revision_, events_sent_, refusals_, awaits_values_, eager_;oooo*n*(?nn)nnnno
jitter_, watchers_, outboxes_, surveys_, progress_asked_, progress_, live_revision_, events_sent_, refusals_, awaits_values_, eager_, rotation_;oooo*n*(?nn)nnnnon
jitter_, watchers_, outboxes_, surveys_, progress_asked_, progress_, live_revision_, events_sent_, refusals_, awaits_values_, eager_, rotation_, freed_;oooo*n*(?nn)nnnnonn
jitter_, watchers_, outboxes_, surveys_, progress_asked_, progress_, live_revision_, events_sent_, refusals_, awaits_values_, eager_, rotation_, freed_, access_;oooo*n*(?nn)nnnnonno
key, command, type;nbn
key, command, type, rewritten_bytes, keeps_values;nbnnn
key, events, bytes;n*<()()ooo()(nn?nnc)oooooooooooooooo(n*n)oooooooooo>n
key, lease, is_confirmed, answer;nnn?b
key, message;nb
key, message, proposed, term, last_index;nb?nnn
key, method, message, caller, asked_at;nnbc?n
key, method, message, caller, asked_at, leaves_keys_out;nnbc?nn
key, request, caller, is_barrier, leaders_answer;nocnb
key, request, caller, is_barrier, leaders_answer, is_fast;nocnbn
key, request, deadline, caller, is_barrier;no?ncn
key, reservation;no
key, target;nn
kind, id;nn
kind, name, proven_at, expires_at;nbn?n
kind, name, proven_at, expires_at, connection;nbn?nn
last, bytes;nn
last_context_, gathered_, rounds_, ready_;n*o*o*o
last_context_, gathered_, rounds_, ready_, suspended_;n*o*o*o*(no)
last_image_, bytes_left_, keys_left_, has_more_;nnnn
last_image_, transfers_, bytes_left_, keys_left_, has_more_;n*(no)nnn
last_key_, proposals_, requests_, client_deadlines_;nn*(no)*(?nn)
last_number_, has_staged_, owes_reply_;nnn
last_write_, durable_, progress_at_, held_;nn?n*o
leader_, led_since_, leaderless_since_;n?n??n
leader_, led_since_, leaderless_since_, lost_at_, awaiting_;n?n??n??n*(?nn)
leader_changes, proposals_failed, reads_failed, reads_late, compaction_milliseconds, compacted_at, defragment_nanoseconds, snapshots_sent, snapshots_received;nnnno??no*(no)*(no)
leader_changes, proposals_failed, reads_failed, reads_late, compaction_milliseconds, compacted_at, defragment_nanoseconds, snapshots_sent, snapshots_received, step_downs, handovers, send_aways;nnnno??no*(no)*(no)nnn
limit, revision, sort_order, sort_target, serializable, keys_only, count_only, min_mod_revision, max_mod_revision, min_create_revision, max_create_revision;nnnnnnnnnnn
live_survey_, lagging_survey_;?o?o
log_writes, messages, reads_ready, reads_failed, snapshots_wanted, snapshots_offered;*o*o*o*n*n*o
log_writes, messages, reads_ready, reads_failed, snapshots_wanted, snapshots_offered, snapshots_wasted, log_reads;*o*o*o*n*n*o*(nn)*o
login, auth_revision, error, token_digest;nn?ss
look_interval_, wait_, look_at_, compacted_at_, compacted_, seen_;nn?n?nn*n
main, sub;nn
member, cluster, incarnation, data_id, seed, name, version, client_urls, heartbeat_interval, election_timeout, pre_vote, has_engine, erases_wait, is_redacted, advances_first_election, compaction_pause, checkpoint_records, corruption_checks, is_unhealthy_in_defragment, prefers_revocations, has_fast_keep_alives, checkpoint_interval, watch_progress_interval, token_ttl, quota_bytes, heals_quota, retention, strict_reconfig_check, max_learners, initial_peers, limits;nnnnnss*snnnnnnnnnonnnnnnnnonn*oo
member, cluster, incarnation, data_id, seed, name, version, client_urls, heartbeat_interval, election_timeout, pre_vote, has_engine, erases_wait, is_redacted, advances_first_election, compaction_pause, checkpoint_records, corruption_checks, is_unhealthy_in_defragment, prefers_revocations, has_fast_keep_alives, checkpoint_interval, watch_progress_interval, token_ttl, quota_bytes, retention, strict_reconfig_check, max_learners, initial_peers, limits;nnnnnss*snnnnnnnnnonnnnnnnonn*oo
member, cluster, incarnation, run_id, data_id, seed, name, version, client_urls, heartbeat_interval, election_timeout, pre_vote, has_engine, erases_wait, is_redacted, advances_first_election, compaction_pause, checkpoint_records, corruption_checks, is_unhealthy_in_defragment, prefers_revocations, has_fast_keep_alives, checkpoint_interval, watch_progress_interval, token_ttl, quota_bytes, heals_quota, retention, strict_reconfig_check, max_learners, initial_peers, limits, unused_file_bytes, has_eager_progress, replaces_members;nnnnnnss*snnnnnnnnnonnnnnnnnonn*oonnn
member, cluster, incarnation, run_id, data_id, seed, name, version, client_urls, heartbeat_interval, election_timeout, pre_vote, has_engine, erases_wait, is_redacted, advances_first_election, compaction_pause, checkpoint_records, corruption_checks, is_unhealthy_in_defragment, prefers_revocations, has_fast_keep_alives, checkpoint_interval, watch_progress_interval, token_ttl, quota_bytes, heals_quota, retention, strict_reconfig_check, max_learners, initial_peers, limits, unused_file_bytes, has_eager_progress, replaces_members, prefix_quotas, avoids_sick_members, root_password_hash;nnnnnnss*snnnnnnnnnonnnnnnnnonn*oonnn*ons
member, cluster, incarnation, run_id, data_id, seed, name, version, client_urls, heartbeat_interval, election_timeout, pre_vote, has_engine, erases_wait, is_redacted, is_before_0_6, advances_first_election, compaction_pause, checkpoint_records, corruption_checks, is_unhealthy_in_defragment, prefers_revocations, has_fast_keep_alives, checkpoint_interval, watch_progress_interval, token_ttl, quota_bytes, heals_quota, retention, strict_reconfig_check, max_learners, initial_peers, limits, unused_file_bytes, has_eager_progress, replaces_members, prefix_quotas;nnnnnnss*snnnnnnnnnnonnnnnnnnonn*oonnn*o
member, cluster, incarnation, run_id, data_id, seed, name, version, client_urls, heartbeat_interval, election_timeout, pre_vote, has_engine, erases_wait, is_redacted, is_before_0_6, advances_first_election, compaction_pause, checkpoint_records, corruption_checks, is_unhealthy_in_defragment, prefers_revocations, has_fast_keep_alives, checkpoint_interval, watch_progress_interval, token_ttl, quota_bytes, heals_quota, retention, strict_reconfig_check, max_learners, initial_peers, limits, unused_file_bytes, has_eager_progress, replaces_members, prefix_quotas, avoids_sick_members, root_password_hash;nnnnnnss*snnnnnnnnnnonnnnnnnnonn*oonnn*ons
member, cluster, incarnation, run_id, data_id, seed, name, version, client_urls, heartbeat_interval, election_timeout, pre_vote, has_engine, erases_wait, is_redacted, is_before_0_6, advances_first_election, compaction_pause, checkpoint_records, corruption_checks, is_unhealthy_in_defragment, prefers_revocations, has_fast_keep_alives, checkpoint_interval, watch_progress_interval, token_ttl, quota_bytes, heals_quota, retention, strict_reconfig_check, max_learners, initial_peers, limits, unused_file_bytes, has_eager_progress, replaces_members, prefix_quotas, avoids_sick_members, root_password_hash, is_before_0_8;nnnnnnss*snnnnnnnnnnonnnnnnnnonn*oonnn*onsn
member, data_id, is_member_connected;nnn
member, next_index;nn
members_, removed_, dropped_, is_provisional_, version_, hash_;*(no)*n*nnn?n
members_, removed_, dropped_, replacement_, is_provisional_, version_, hash_;*(no)*n*n?onn?n
members_, removed_, version_, hash_;*(no)*nn?n
memory, raft, raft_output, sent, applier, holds, members, cluster_version, applied_index, unsaved_entries_bytes, counts, last_proposal_id;ooo*oooosnnon
memory, raft, raft_output, sent, applier, holds, members, cluster_version, applied_index, unsaved_entries_bytes, counts, last_proposal_id, has_store;ooo*oooosnnonn
memory, raft, raft_output, sent, applier, holds, members, cluster_version, applied_index, unsaved_entries_bytes, counts, last_proposal_id, has_store, peer_memory_limits, standing, disk_room_bytes;ooo*oooosnnonn*(nn)nn
memory_bytes, disk_bytes;nn
memory_bytes_max, request_bytes_max, receive_slack_bytes, txn_ops_max, unapplied_entries_max, proposals_pending_max, reads_pending_max, txn_keys_at_once, apply_bytes_a_step, compact_records_a_step, log_entries_kept, state_hash_entries, mark_entries, mark_bytes, checkpoint_bytes, checkpoint_waiting_bytes_max, value_cache_bytes, small_value_bytes, fetch_bytes, held_values_bytes_max, log_bytes_max, snapshot_part_bytes, snapshot_window_bytes, snapshot_keys_a_step, backups_max, upkeep_slice_bytes, upkeep_rest_us, scrub_interval_ms, retention_look_ms, promotion_lag_entries_max, peer_settled_ms, append_message_bytes_max, append_window_bytes_max, raft_messages_held_max, wal_segment_bytes, wal_files_kept, wal_zeroed_entries_min, wal_batch_bytes_max, engine_file_bytes_max, connection_write_bytes, turn_requests, connection_streams_max, range_keys_a_step, range_bytes_a_step, range_chunk_bytes, ranges_held_bytes, reply_bytes_max, pinned_bytes_max, stream_credit_bytes, header_bytes_max, clients_bytes_max, answers_bytes_max, client_stall_ms, client_deadline_ms, stream_window_bytes, connection_window_bytes, resets_burst_max, resets_a_second, lease_expiries_a_step, lease_checkpoint_ms, lease_checkpoints_a_step, watchers_bytes_max, watch_catch_up_records, watch_response_bytes, tokens_max, passwords_pending_max, password_cache_ms, admission_bytes_max, lock_calls_bytes_max, streams_max, connections_max, probe_connections_max, peer_frame_bytes_max, peer_urgent_bytes_max, peer_bulk_bytes_max, peer_bulk_bytes, peer_hello_ms, peer_silence_ms, connections_refused_max, ;nnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnn
memory_bytes_max, request_bytes_max, receive_slack_bytes, txn_ops_max, unapplied_entries_max, proposals_pending_max, reads_pending_max, txn_keys_at_once, apply_bytes_a_step, compact_records_a_step, log_entries_kept, state_hash_entries, mark_entries, mark_bytes, checkpoint_bytes, checkpoint_waiting_bytes_max, value_cache_bytes, small_value_bytes, fetch_bytes, held_values_bytes_max, log_bytes_max, snapshot_part_bytes, snapshot_window_bytes, snapshot_keys_a_step, backups_max, upkeep_slice_bytes, upkeep_rest_us, scrub_interval_ms, retention_look_ms, promotion_lag_entries_max, peer_settled_ms, append_message_bytes_max, append_window_bytes_max, raft_messages_held_max, wal_segment_bytes, wal_files_kept, wal_zeroed_entries_min, wal_batch_bytes_max, engine_file_bytes_max, connection_write_bytes, turn_requests, connection_streams_max, range_keys_a_step, range_bytes_a_step, range_chunk_bytes, ranges_held_bytes, reply_bytes_max, pinned_bytes_max, stream_credit_bytes, header_bytes_max, clients_bytes_max, answers_bytes_max, client_stall_ms, client_deadline_ms, stream_window_bytes, connection_window_bytes, resets_burst_max, resets_a_second, lease_expiries_a_step, lease_checkpoint_ms, lease_checkpoints_a_step, watchers_bytes_max, watchers_freed_a_step, watch_catch_up_records, watch_responses_a_step, watch_response_bytes, tokens_max, passwords_pending_max, password_cache_ms, admission_bytes_max, lock_calls_bytes_max, streams_max, connections_max, probe_connections_max, peer_frame_bytes_max, peer_urgent_bytes_max, peer_bulk_bytes_max, peer_bulk_bytes, peer_hello_ms, peer_silence_ms, connections_refused_max, ;nnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnn
memory_bytes_max, request_bytes_max, receive_slack_bytes, txn_ops_max, unapplied_entries_max, proposals_pending_max, reads_pending_max, txn_keys_at_once, apply_bytes_a_step, compact_records_a_step, log_entries_kept, state_hash_entries, mark_entries, mark_bytes, checkpoint_bytes, checkpoint_waiting_bytes_max, value_cache_bytes, small_value_bytes, fetch_bytes, held_values_bytes_max, log_bytes_max, snapshot_part_bytes, snapshot_window_bytes, snapshot_keys_a_step, backups_max, upkeep_slice_bytes, upkeep_rest_us, scrub_interval_ms, retention_look_ms, promotion_lag_entries_max, peer_settled_ms, append_message_bytes_max, append_window_bytes_max, raft_messages_held_max, wal_segment_bytes, wal_files_kept, wal_zeroed_entries_min, wal_batch_bytes_max, engine_file_bytes_max, connection_write_bytes, turn_requests, connection_streams_max, range_keys_a_step, range_bytes_a_step, range_chunk_bytes, ranges_held_bytes, reply_bytes_max, pinned_bytes_max, stream_credit_bytes, header_bytes_max, clients_bytes_max, answers_bytes_max, client_stall_ms, client_deadline_ms, stream_window_bytes, connection_window_bytes, resets_burst_max, resets_a_second, lease_expiries_a_step, lease_checkpoint_ms, lease_checkpoints_a_step, watchers_bytes_max, watchers_freed_a_step, watch_pinned_bytes_max, watch_catch_up_records, watch_responses_a_step, watch_response_bytes, tokens_max, passwords_pending_max, password_cache_ms, admission_bytes_max, lock_calls_bytes_max, streams_max, connections_max, probe_connections_max, peer_frame_bytes_max, peer_urgent_bytes_max, peer_bulk_bytes_max, peer_bulk_bytes, peer_hello_ms, peer_silence_ms, connections_refused_max, ;nnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnn
method, deadline, caller;n?nc
method_, message_;nb
mode_, match_index_, next_index_, inflights_, inflight_bytes_;nnn*on
next, pinned, events;on*o
note_interval_, is_primary_, hash_, counts_, leases_, changed_, deadlines_, notes_, resets_;nnno*(no)*n*(?nn)*(?nn)*o
noted_at_, reports_at_;n?n
number_, index_, reading_, waiting_;nn*o*o
of, depth, revision, number, listing, size_bytes;nnnn?on
of, id;nn
of, id, is_first;nnn
of, id, is_first, whole_bytes;nnnn
order_;*o
outboxes_, pins_, held_bytes_;*(no)*(nn)n
outboxes_, pins_, ready_, held_bytes_;*(no)*(nn)*nn
pass_, runs_at_;?o?n
password_hash, has_no_password, roles;sn*s
peer;n
peer, at, report;n?no
peer, bytes;nn
peer, is_blocked, is_probed;nnn
peer, term, first, last;nnnn
peers_, is_stopping_, serving_, served_since_, applied_, stuck_since_, read_waits_since_, leaderless_since_, is_away_, led_, leads_since_, commit_, uncommitted_since_, declines_until_, backs_off_until_, back_off_, has_warned_of_disk_, has_warned_of_staying_;*(no)n?o?nn?n?n?nnn?nn?n?n?nnnn
peers_, is_stopping_, serving_, served_since_, applied_, stuck_since_, read_waits_since_, leaderless_since_, is_away_, led_, leads_since_, commit_, uncommitted_since_, declines_until_, backs_off_until_, back_off_, has_warned_of_disk_, has_warned_of_staying_, histories_, probed_until_, synced_at_, peers_applied_, left_out_at_, large_write_, loses_writes_, is_stale_, checks_streams_at_, links_, reported_, reports_at_, has_finding_;*(no)n?o?nn?n?n?nnn?nn?n?n?nnnn*(no)?n?n*(?nn)??n?(n?n)nn?n*(no)?o?nn
period, revisions;nn
permissions_, intervals_;*o**(ss)
pinned, waiting, held_bytes;n*<bo>n
pinned, waiting, held_bytes, is_ready;n*<bo>nn
place, bytes;nn
points_, agreed_, differ_since_, is_new_;*(no)n??nn
points_, judged_, newest_, is_pending_, differing_, differs_since_, proposed_, marks_at_, asks_at_, ends_at_, points_asked_;*(no)nnn*n?nn?n?n?nn
prefix, is_for_children, counts_keys, limit;snnn
previous, previous_term, last, term, bytes;nnnnn
progress, heard, moved_at, commit_sent, round_sent, round_echoed, is_owed, snapshot_index, snapshot_lost_at;o?n?nnnnnn?n
progress, heard, moved_at, commit_sent, round_sent, round_echoed, is_owed, snapshot_index, snapshot_lost_at, reading;o?n?nnnnnn?nn
progress, heard, moved_at, commit_sent, round_sent, round_echoed, is_owed, snapshot_index, snapshot_lost_at, reading, lap_end, lap_began_at, complete_at;o?n?nnnnnn?nnn??n??n
proposal, is_large;on
proposals_, uncommitted_, held_, deferred_, deferred_until_, forwarded_, forwarded_in_, proposed_at_;o*n*o*o?n*(n(nn))n?n
proposals_, uncommitted_, held_, deferred_, deferred_until_, forwarded_, forwarded_in_, proposed_at_, repeats_at_;o*n*o*o?n*(n(nn))n?n?n
proposed_, judged_, proposed_version_, recovered_, serves_;n(nn)(ns)nn
proposed_, judged_, proposed_version_, round_, round_index_, confirmed_at_, last_round_took_, is_caught_up_, serves_;n(nn)(ns)n?n?n?nnn
proposed_, judged_, proposed_version_, round_, round_index_, confirmed_at_, last_round_took_, is_caught_up_, serves_, has_announced_;n(nn)(ns)n?n?n?nnnn
proposed_, judged_, proposed_version_, serves_;n(nn)(ns)n
proposed_in_, logs_at_;n?n
puts, put_bytes, deletes, ranges, txns;nnnnn
queue_, last_ticket_, round_, spent_, full_, made_bytes_, work_bytes_, has_granted_;*((nn)o)n*n*(nn)*nnnn
queue_, last_ticket_, round_, spent_, full_, made_bytes_, work_bytes_, has_granted_, deferred_, promised_bytes_;*((nn)o)n*n*(nn)*nnnnon
queue_, last_ticket_, round_, spent_, full_, made_bytes_, work_bytes_, has_granted_, deferred_, promised_bytes_, drained_, deferred_bytes_;*((nn)o)n*n*(nn)*nnnnon*(nn)n
queue_, proposed_, proposed_bytes_;*o*(nn)n
queue_, running_, logged_by_, began_, rested_at_;*o?n?n?n?n
queue_, running_, logged_by_, began_, rested_at_, work_bytes_;*o?n?n?n?nn
quota_, refused_, is_wanted_, proposed_;o*nn?n
quota_, refused_, is_wanted_, proposed_, clearing_;o*nn?n?n
raft, raft_output, sent, applier, holds, members, cluster_version, applied_index, counts, last_proposal_id;oo*oooosnon
raft, raft_output, sent, applier, members, cluster_version, applied_index, counts, last_proposal_id;oo*ooosnon
raised_, changed_;*o*o
read, cursor;oo
read, entries, failure;o*os
readers_;*(nc)
reads_are_behind_;n
ready_, pins_, deadlines_, held_bytes_, undrained_bytes_, keys_left_, bytes_left_, held_back_until_;*n*(nn)*(?nn)nnnn?n
records, next;*(so)n
records, next, place;*(so)nn
recovered_, is_pending_, proposed_, asks_at_, ends_at_, is_confirmed_, differing_;nnn?n?nn*n
replies_;*o
report, at, blocked_since, term, commit, better_since;o?n?nnn?n
request_, key_, end_, moment_, shown_, phase_, next_key_, fetched_, passed_, sorted_, selected_, selected_bytes_, count_, counts_on_, is_kept_, kept_, runs_, read_;ossonnsnnnnnnnn*(so)*on
request_bytes_max, receive_slack_bytes, txn_ops_max, unapplied_entries_max, proposals_pending_max, reads_pending_max, txn_keys_at_once, apply_bytes_a_step, compact_records_a_step, hash_bytes_a_step, hashes_told, log_entries_kept, state_hash_entries, mark_entries, mark_bytes, checkpoint_bytes, checkpoint_waiting_bytes_max, value_cache_bytes, small_value_bytes, fetch_bytes, fetched_bytes_max, held_values_bytes_max, log_bytes_max, snapshot_part_bytes, snapshot_window_bytes, snapshot_bytes_a_step, snapshot_keys_a_step, snapshot_silence_ms, backups_max, backup_slice_bytes, backup_rest_us, upkeep_slice_bytes, upkeep_rest_us, retention_look_ms, promotion_lag_entries_max, peer_settled_ms, append_message_bytes_max, append_window_bytes_max, raft_messages_held_max, wal_segment_bytes, wal_files_kept, wal_zeroed_entries_min, wal_batch_bytes_max, engine_file_bytes_max, connection_send_bytes_max, connection_write_bytes, turn_write_bytes, turn_requests, turn_read_bytes, light_read_bytes, light_share_percent, connection_streams_max, range_keys_a_step, range_bytes_a_step, range_chunk_bytes, ranges_credit_bytes, ranges_held_bytes, reply_bytes_max, pinned_bytes_max, stream_credit_bytes, header_bytes_max, connection_reply_bytes_max, clients_bytes_max, client_stall_ms, client_deadline_ms, connection_frames_max, stream_window_bytes, connection_window_bytes, resets_burst_max, resets_a_second, lease_expiries_a_step, lease_checkpoint_ms, lease_checkpoints_a_step, watchers_bytes_max, watch_catch_up_records, watch_response_bytes, tokens_max, passwords_pending_max, password_cache_ms, admission_bytes_max, lock_calls_bytes_max, streams_max, connections_max, probe_connections_max, peer_frame_bytes_max, peer_receive_bytes_max, peer_urgent_bytes_max, peer_bulk_bytes_max, peer_bulk_bytes, peer_strangers_max, peer_hello_ms, peer_ping_ms, peer_silence_ms, peer_retry_min_ms, peer_retry_max_ms, connections_refused_max, ;nnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnn
request_bytes_max, receive_slack_bytes, txn_ops_max, unapplied_entries_max, proposals_pending_max, reads_pending_max, txn_keys_at_once, large_txn_rest_ns, large_txns_pending_max, apply_bytes_a_step, compact_records_a_step, hash_bytes_a_step, hashes_told, log_entries_kept, state_hash_entries, mark_entries, checkpoint_bytes, checkpoint_waiting_bytes_max, log_bytes_max, log_held_bytes_max, snapshot_part_bytes, snapshot_window_bytes, snapshot_bytes_a_step, snapshot_keys_a_step, snapshot_silence_ms, snapshot_hold_ms, snapshot_held_bytes_max, backups_max, backup_slice_bytes, backup_rest_us, backup_erases_max, retention_look_ms, promotion_lag_entries_max, peer_settled_ms, append_message_bytes_max, append_window_bytes_max, raft_messages_held_max, wal_segment_bytes, wal_files_kept, wal_batch_bytes_max, engine_file_bytes_max, connection_send_bytes_max, connection_write_bytes, turn_write_bytes, turn_requests, turn_read_bytes, light_read_bytes, others_read_bytes, connection_streams_max, range_keys_a_step, range_bytes_a_step, range_chunk_bytes, ranges_credit_bytes, ranges_held_bytes, reply_bytes_max, compaction_wait_ms, stream_credit_bytes, header_bytes_max, connection_reply_bytes_max, clients_bytes_max, client_deadline_ms, connection_frames_max, stream_window_bytes, connection_window_bytes, resets_burst_max, resets_a_second, lease_expiries_a_step, lease_checkpoint_ms, lease_checkpoints_a_step, watchers_bytes_max, watch_catch_up_records, watch_response_bytes, tokens_max, passwords_pending_max, password_cache_ms, admission_bytes_max, lock_calls_bytes_max, connections_max, peer_frame_bytes_max, peer_receive_bytes_max, peer_urgent_bytes_max, peer_bulk_bytes_max, peer_bulk_bytes, peer_strangers_max, peer_hello_ms, peer_ping_ms, peer_silence_ms, peer_retry_min_ms, peer_retry_max_ms, connections_refused_max, ;nnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnn
results_;*o
revision, compacted, hash;nnn
revision, digest;oo
revision, rest, key;nns
revision, sum;nn
revisions, since, fetch, fetched_bytes;*onnn
room_bytes;n
rows_;s
rows_bytes_, written_, emitted_, emitted_at_, is_under_way_, revision_, written_revision_, keeps_from_, first_kept_, kept_erases_, members_version_, cluster_version_;nnn?nnnn?nn*ons
scheduler, waiting, admissions, reads, streams, watches, keep_alives, large_answers, canceled;oooooooo*n
scheduler, waiting, admissions, reads, streams, watches, keep_alives, large_answers, canceled, refuses_deferred_at;oooooooo*n?n
scheduler, waiting, admissions, reads, streams, watches, keep_alives, large_answers, canceled, refuses_deferred_at, whole_reads;oooooooo*n?no
seen_, batches_, last_id_, bytes_;n*onn
self, since;n*(n?n)
sender_, receiver_, installs_at_, is_engine_told_, log_written_, counted_image_, installed_image_;oo?nnnnn
sequence, term, proposal;nno
serves, can_vote, can_lead, applied, reached, is_blocked, probed;nnnn*nn*n
size_bytes_;n
size_bytes_, file_bytes_;nn
state_;*n
state_, calls_, parts_, admitted_, has_store_, is_stopping_, reads_are_behind_;ooo*nnnn
state_, calls_, parts_, admitted_, watches_have_more_, is_stopping_;ooo*nnn
state_, calls_, parts_, admitted_, watches_have_more_, is_stopping_, reads_are_behind_;ooo*nnnn
state_, calls_, parts_, router_;oooo
state_, calls_, parts_, router_, read_server_;ooooo
store_, lessor_, alarms_, accounts_, tokens_, counts_;oooooo
store_, lessor_, alarms_, accounts_, tokens_, counts_, txn_keys_read_;oooooon
stream, id, sequence, key, range_end, no_put, no_delete, prev_kv, fragment, progress_notify, state, blocked_as, next, is_compacted, sent_in_interval;nnnssnnnnnnnnnn
stream, id, sequence, key, range_end, no_put, no_delete, prev_kv, fragment, progress_notify, state, blocked_as, next, surveyed_as, is_compacted, sent_in_interval;nnnssnnnnnnnnnnn
stream, id, sequence, key, range_end, no_put, no_delete, prev_kv, fragment, progress_notify, state, blocked_as, next, surveyed_as, is_compacted, sent_in_interval, pinned;nnnssnnnnnnnnnnnn
stream_, watch_id_, revision_, has_previous_, fragment_bytes_max_, size_, spans_, fragments_, header_, current_, next_span_, next_fragment_, bytes_left_;nnnnnn*o*nonnnn
stream_, watch_id_, revision_, has_previous_, fragment_bytes_max_, size_, spans_, fragments_, header_, current_, next_span_, next_fragment_, bytes_left_, texts_;nnnnnn*o*nonnnn*n
streams_, answerable_;*(no)*n
streams_, compact_revision_, last_sequence_, watcher_count_, watchers_bytes_;*(no)nnnn
streams_, compact_revision_, last_sequence_, watcher_count_, watchers_bytes_, closed_;*(no)nnnn*(no)
streams_, deadlines_, requiring_leader_, following_health_;*(no)*(?nn)*n*n
sum_;n
sum_, marks_;n*o
term;n
term, accepted, match_index, rejected_index, hint_index, hint_term, read_round;nnnnnnn
term, campaign_term, pre_vote, granted;nnnn
term, context;nn
term, context, confirmed, index;nnnn
term, id, method, message;nnbb
term, id, ok, error, message;nnnsb
term, image, number, is_last, checksum, state_hash, rows;nnnnnnb
term, image, reader, size_bytes, heard_at, offer_at, is_wanted, is_lost, may_go_back, incarnation, acknowledged, sent, checksum, parts, bytes;nnon?n?nnnnnnnn*on
term, image, reader, size_bytes, heard_at, offer_at, is_wanted, is_lost, may_go_back, incarnation, acknowledged, sent, checksum, parts, bytes, growth_bytes;nnon?n?nnnnnnnn*onn
term, image, wanted, parts, incarnation;nnnnn
term, incarnation, sequence, reason;nnns
term, incarnation, sequence, type, data;nnnnb
term, index, entry_term;nnn
term, index, hash;nnn
term, index, type, data;nnnb
term, last_index, last_term, pre_vote, leader_transfer;nnnnn
term, mark, image, size_bytes;nonn
term, previous_index, previous_term, entries, commit, read_round;nnn*onn
term, vote, commit;nnn
term_, last_proposed_, ids_;nno
term_, match_index_, delayed_;nn?o
to, ends_at, is_told;n?nn
transaction, keys;<oo>n
transfers_;*o
transfers_, resigned_in_, tried_, is_resigning_;*on*nn
troubled_since, recovers_at;?n?n
ttl_seconds, remaining_seconds, deadline, is_handed_out, is_noting;nn?nnn
type, member;nn
unix_nanoseconds;n
unsent_, sent_, last_call_, asked_, peer_calls_, last_peer_call_, newest_of_;*o*(no)n(nn)*(no)n*(nn)
unsent_, sent_, repeated_, last_call_, asked_, peer_calls_, last_peer_call_, newest_of_;*o*(no)*(no)n(nn)*(no)n*(nn)
until, told;?nn
use, bytes;nn
users_;*(ns)
verdict;n
voters, learners;*n*n
waiting, admissions, reads, streams, watches, keep_alives, large_answers, canceled;ooooooo*n
waiting, admissions, reads, streams, watches, keep_alives, ranges;ooooooo
waiting_, is_under_way_, is_engine_told_, began_;*nnn?n
waiting_, rested_at_;*o?n
watermark_, favorites_, dropped_favorite_;o*oo
watermark_, lent_;o*o
write, envelope;no
written_, emitted_, emitted_at_, is_under_way_, revision_, keeps_erases_, kept_erases_, members_version_, cluster_version_;nn?nnnn*ons
written_, emitted_, emitted_at_, is_under_way_, revision_, written_revision_, keeps_from_, first_kept_, kept_erases_, members_version_, cluster_version_;nn?nnnn?nn*ons
)shapes"
