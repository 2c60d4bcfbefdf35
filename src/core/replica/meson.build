# In development, an edit compiles only a quarter of this library. Builds that ship keep it in one unit, within which
# the compiler inlines freely.
is_split = optimises_less and get_option('b_pgo') == 'off' and not meson.is_cross_build()
replica_lib = static_library('replica', host_sources,
  # The parts stand together, so that an edit of their headers compiles two units at most.
  'read_server.cc', 'replica.cc', 'router.cc', 'catch_up_pace.cc', 'lease_duty.cc', 'maintenance/backups.cc',
  'maintenance/compactions.cc', 'maintenance/defragmentation.cc', 'maintenance/key_hashes.cc',
  'maintenance/record_check.cc', 'maintenance/space_alarm.cc', 'maintenance/state_comparison.cc',
  'maintenance/state_vote.cc', 'members/health.cc', 'members/initial_root.cc', 'members/leader_observer.cc',
  'members/leader_transfers.cc', 'members/peer_list.cc', 'members/publication.cc', 'members/replacements.cc',
  'requests/large_transactions.cc', 'requests/leader_calls.cc', 'requests/logins.cc', 'requests/prefix_quotas.cc',
  'requests/proposal_router.cc', 'requests/reconfiguration.cc', 'requests/rewrites.cc', 'requests/update_replies.cc',
  'snapshots/checkpoint_schedule.cc', 'snapshots/snapshot_exchange.cc', 'values/prefetcher.cc', 'values/value_cache.cc',
  # What they are made of.
  'boundary/effects.cc', 'boundary/input.cc', 'boundary/peer_messages.cc', 'maintenance/auto_compaction.cc',
  'maintenance/state_baseline.cc', 'maintenance/state_hashes.cc', 'members/forced_cluster.cc', 'members/log_loss.cc',
  'requests/admissions.cc', 'requests/calls.cc', 'requests/keep_alives.cc', 'requests/large_answers.cc',
  'requests/proposals.cc', 'requests/reads.cc', 'requests/responses.cc', 'requests/streams.cc', 'requests/trail.cc',
  'requests/waiting.cc', 'shared/pin_bounds.cc', 'shared/replica_state.cc', 'shared/write_backlog.cc',
  'snapshots/snapshot_receiver.cc', 'snapshots/snapshot_sender.cc', 'stored/baseline.cc', 'stored/checkpoint.cc',
  'stored/checkpoint_builder.cc', 'stored/cluster_version.cc', 'stored/command_level.cc', 'stored/conf_change.cc',
  'stored/image.cc', 'stored/image_reader.cc', 'stored/member_id.cc', 'stored/members.cc', 'stored/state_rows.cc',
  include_directories: root_inc, dependencies: [proto_dep, raft_dep, kv_dep, watch_dep, absl_dep],
  override_options: 'unity_size=' + (is_split ? '18' : '80'))
replica_dep = declare_dependency(link_with: replica_lib, include_directories: root_inc,
  dependencies: [proto_dep, raft_dep, kv_dep, watch_dep])
if part == 'all' or part == 'checked'
  test('replica', executable('replica_test',
    'catch_up_pace_test.cc', 'replica_auth_test.cc', 'replica_lease_checkpoints_test.cc', 'replica_leases_test.cc',
    'replica_maintenance_test.cc', 'replica_members_test.cc', 'replica_metrics_test.cc', 'replica_peers_test.cc',
    'replica_room_test.cc',
    'replica_snapshots_test.cc', 'replica_space_test.cc', 'replica_state_hash_test.cc', 'replica_streams_test.cc',
    'replica_test.cc', 'replica_transactions_test.cc', 'boundary/peer_messages_test.cc',
    'maintenance/auto_compaction_test.cc', 'maintenance/state_hashes_test.cc', 'members/forced_cluster_test.cc',
    'members/log_loss_test.cc', 'requests/large_answers_test.cc', 'requests/proposals_test.cc',
    'requests/prefix_quotas_test.cc', 'members/health_test.cc',
    'requests/rewrites_test.cc',
    'requests/waiting_test.cc', 'snapshots/snapshot_exchange_test.cc', 'stored/checkpoint_builder_test.cc',
    'stored/cluster_version_test.cc', 'stored/conf_change_test.cc', 'stored/image_reader_test.cc',
    'stored/member_id_test.cc', 'stored/members_test.cc', 'values/value_cache_test.cc',
    host_test_source,
    dependencies: [replica_dep, doctest_dep]), suite: 'unit', timeout: 120)
endif
