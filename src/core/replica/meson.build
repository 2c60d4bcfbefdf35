# Apart, since the engine needs the rows and nothing else of a replica.
checkpoint_lib = static_library('checkpoint', 'snapshots/checkpoint.cc',
  include_directories: root_inc, dependencies: base_dep)
checkpoint_dep = declare_dependency(link_with: checkpoint_lib, dependencies: base_dep)
replica_lib = static_library('replica',
  'maintenance/auto_compaction.cc', 'maintenance/backups.cc',
  'maintenance/compactions.cc', 'maintenance/defragmentation.cc',
  'maintenance/key_hashes.cc', 'maintenance/space_alarm.cc', 'maintenance/state_comparison.cc',
  'maintenance/state_hashes.cc', 'members/cluster_version.cc', 'members/forced_cluster.cc',
  'members/leader_observer.cc', 'members/leader_transfers.cc', 'members/member_changes.cc', 'members/member_id.cc',
  'members/members.cc', 'members/membership_changes.cc', 'members/peer_list.cc', 'members/publication.cc',
  'requests/calls.cc', 'requests/keep_alives.cc', 'requests/large_transactions.cc', 'requests/leader_calls.cc',
  'requests/proposal_router.cc', 'requests/proposals.cc', 'requests/ranges.cc', 'requests/reads.cc',
  'requests/responses.cc', 'requests/streams.cc', 'requests/waiting.cc', 'snapshots/checkpoint_schedule.cc',
  'snapshots/checkpoints.cc', 'snapshots/image.cc', 'snapshots/image_reader.cc', 'snapshots/snapshot_exchange.cc',
  'snapshots/snapshot_receiver.cc', 'snapshots/snapshot_sender.cc', 'effects.cc', 'input.cc', 'lease_duty.cc',
  'maintenance/initial_check.cc',
  'peer_messages.cc', 'replica.cc', 'replica_requests.cc', 'replica_state.cc', 'members/command_level.cc',
  'requests/admissions.cc', 'requests/logins.cc',
  include_directories: root_inc, dependencies: [checkpoint_dep, proto_dep, raft_dep, kv_dep, watch_dep, absl_dep])
replica_dep = declare_dependency(link_with: replica_lib, include_directories: root_inc,
  dependencies: [checkpoint_dep, proto_dep, raft_dep, kv_dep, watch_dep])
if part == 'all' or part == 'checked'
  test('replica', executable('replica_test',
    'maintenance/auto_compaction_test.cc', 'maintenance/state_hashes_test.cc', 'members/cluster_version_test.cc',
    'members/forced_cluster_test.cc', 'members/member_id_test.cc', 'members/members_test.cc',
    'members/membership_changes_test.cc', 'requests/proposals_test.cc', 'requests/ranges_test.cc',
    'requests/waiting_test.cc', 'snapshots/checkpoints_test.cc', 'snapshots/image_reader_test.cc',
    'snapshots/snapshot_exchange_test.cc', 'peer_messages_test.cc', 'replica_lease_checkpoints_test.cc',
    'replica_leases_test.cc',
    'replica_maintenance_test.cc', 'replica_members_test.cc', 'replica_metrics_test.cc', 'replica_peers_test.cc',
    'replica_snapshots_test.cc', 'replica_space_test.cc', 'replica_state_hash_test.cc', 'replica_streams_test.cc',
    'replica_test.cc', 'replica_transactions_test.cc', 'replica_auth_test.cc',
    dependencies: [replica_dep, doctest_dep]), suite: 'unit', timeout: 120)
endif
