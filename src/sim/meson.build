# The libraries cut across the folders: they group files by level of optimisation, in few unity units.

# The oracles that share nothing with the product but base's identifiers.
sim_oracles_lib = static_library('sim_oracles',
  'history/history.cc', 'history/operation.cc',
  'oracles/calls/backlog.cc', 'oracles/calls/client_refusals.cc', 'oracles/calls/leaderless.cc',
  'oracles/calls/replies.cc', 'oracles/calls/streams.cc', 'oracles/kv/durability.cc', 'oracles/kv/hashes.cc',
  'oracles/kv/replay.cc', 'oracles/kv/retention.cc', 'oracles/kv/serializability.cc', 'oracles/lease/lease_clocks.cc',
  'oracles/lease/leases.cc', 'oracles/liveness/liveness.cc', 'oracles/liveness/quorum.cc',
  'oracles/liveness/service.cc', 'oracles/lock/locks.cc', 'oracles/membership/changes.cc', 'oracles/models/form.cc',
  'oracles/models/key_history.cc',
  'oracles/models/model.cc', 'oracles/raft/commits.cc', 'oracles/raft/durable_logs.cc', 'oracles/raft/elections.cc',
  'oracles/raft/log_outline.cc', 'oracles/raft/logs.cc', 'oracles/raft/matches.cc', 'oracles/storage/disks.cc',
  'oracles/liveness/connections.cc', 'oracles/liveness/promptness.cc', 'oracles/watch/watches.cc',
  include_directories: root_inc, dependencies: seeds_dep)
sim_oracles_dep = declare_dependency(link_with: sim_oracles_lib, dependencies: [sim_world_dep, base_dep])
oracle_test_sources = files(
  'world/files_sim_test.cc', 'world/loop_sim_test.cc', 'world/world_test.cc',
  'oracles/calls/backlog_test.cc', 'oracles/calls/client_refusals_test.cc', 'oracles/calls/leaderless_test.cc',
  'oracles/calls/replies_test.cc', 'oracles/calls/streams_test.cc', 'oracles/kv/agreement_test.cc',
  'oracles/kv/hashes_test.cc', 'oracles/kv/replay_test.cc', 'oracles/kv/retention_test.cc',
  'oracles/kv/serializability_test.cc', 'oracles/lease/lease_clocks_test.cc', 'oracles/lease/leases_test.cc',
  'oracles/liveness/liveness_test.cc', 'oracles/liveness/service_test.cc', 'oracles/lock/locks_test.cc',
  'oracles/membership/changes_test.cc', 'oracles/models/model_test.cc', 'oracles/raft/commits_test.cc',
  'oracles/raft/elections_test.cc', 'oracles/raft/logs_test.cc', 'oracles/raft/matches_test.cc',
  'oracles/storage/disks_test.cc', 'oracles/watch/watches_test.cc',
  'oracles/liveness/connections_test.cc', 'oracles/liveness/promptness_test.cc',
)
# With all parts, they are in the program of tests/sim.
if part == 'checked'
  test('world and oracles', executable('sim_test', oracle_test_sources,
    dependencies: [sim_oracles_dep, doctest_dep]), suite: 'unit', timeout: 120)
endif
if part != 'threads'
  # Whole runs: the member of production over simulated ports.
  sim_lib = static_library('sim',
    'world/engine_sim.cc', 'world/rolling_hash.cc',
    'plan/action.cc', 'plan/drawn_limits.cc', 'plan/origin.cc', 'plan/plan.cc', 'plan/profiles.cc',
    'plan/request_text.cc', 'plan/settings.cc', 'plan/speed_plan.cc', 'plan/tuning.cc', 'plan/words.cc',
    'transport/client_call.cc', 'transport/client_transport.cc', 'transport/http1_line.cc', 'transport/http2_line.cc',
    'transport/http2_variety.cc', 'transport/http_forms.cc', 'transport/sent_calls.cc', 'transport/wire.cc',
    'oracles/archive/archive_disk.cc', 'oracles/archive/archives.cc', 'oracles/archive/restored_cluster.cc',
    'oracles/auth/access.cc', 'oracles/auth/watch_access.cc', 'oracles/storage/differences.cc',
    'oracles/calls/quotas.cc', 'oracles/calls/refusals.cc',
    'oracles/calls/whole_responses.cc', 'oracles/liveness/pressure.cc', 'oracles/cost/cost.cc',
    'oracles/calls/limit_duties.cc', 'oracles/memory/evictions.cc',
    'oracles/lease/lease_observer.cc', 'oracles/liveness/excuses.cc', 'oracles/liveness/promptness_observer.cc',
    'oracles/liveness/service_observer.cc', 'oracles/raft/leadership.cc', 'oracles/liveness/false_alarms.cc',
    'oracles/lock/recipe_steps.cc', 'oracles/lock/waiters.cc', 'oracles/membership/starting_process.cc',
    'oracles/memory/memory.cc', 'oracles/models/access_model.cc', 'oracles/raft/raft_observer.cc',
    'oracles/raft/own_commands.cc',
    'oracles/raft/transfers.cc', 'oracles/suite/member_oracles.cc', 'oracles/suite/oracles.cc', 'oracles/suite/twin.cc',
    'page/diagram.cc', 'page/report_page.cc',
    'cluster/disks.cc', 'cluster/flags.cc', 'cluster/launcher.cc', 'cluster/machine.cc', 'cluster/message_faults.cc',
    'cluster/stray.cc', 'cluster/workers.cc', 'cluster/snapshot_damage.cc',
    'clients/auth_workload.cc', 'clients/backup_call.cc', 'clients/backup_client.cc', 'clients/checkup.cc',
    'clients/client.cc', 'clients/clients.cc', 'clients/lease_client.cc', 'clients/lock_caller.cc',
    'clients/lock_client.cc', 'clients/probe.cc', 'clients/traffic.cc', 'clients/users.cc', 'clients/watcher.cc',
    'clients/workload.cc', 'clients/sequential_client.cc', 'clients/stalling_clients.cc',
    'faults/deposed_leader.cc', 'faults/directory_copies.cc', 'faults/disasters.cc', 'faults/disk_losses.cc',
    'faults/elect_during_install.cc', 'faults/faults.cc', 'faults/interventions.cc', 'faults/leader_transfer.cc',
    'faults/nemesis.cc', 'faults/operator.cc', 'faults/partitions.cc', 'faults/sender_loss.cc', 'faults/split_brain.cc',
    'faults/member_moves.cc', 'faults/read_during_install.cc', 'faults/repairs.cc', 'faults/rescues.cc',
    'faults/rare_moments.cc', 'faults/bulk_jobs.cc',
    'oracles/storage/salvage.cc', 'oracles/storage/short_start.cc', 'cluster/trace_disk.cc', 'faults/sickness.cc',
    'faults/interrupted_set_up.cc', 'oracles/lease/late_renewals.cc', 'oracles/storage/defragments.cc',
    'oracles/storage/waste.cc',
    'run/final_phase.cc', 'run/liveness_checks.cc', 'run/raw_streams.cc', 'run/scenario.cc', 'run/simulation.cc',
    'tools/recovery_table.cc', 'tools/swarm_table.cc',
    include_directories: root_inc, dependencies: [member_dep, api_dep, proto_dep, xxhash_dep, seeds_dep],
    override_options: 'unity_size=47')
  # The oracles of recordings.
  sim_replay_lib = static_library('sim_replay',
    'oracles/kv/recorded_proposals.cc', 'oracles/raft/read_confirmations.cc',
    'oracles/kv/recorded_cluster.cc', 'oracles/kv/recorded_replies.cc', 'oracles/lease/countdown.cc',
    'oracles/models/expected_state.cc', 'oracles/suite/recording_oracles.cc', 'oracles/watch/recorded_watches.cc',
    'oracles/calls/recorded_quotas.cc', 'oracles/models/quota_model.cc', 'oracles/liveness/stuck_leader.cc',
    include_directories: root_inc, dependencies: [member_dep, api_dep, proto_dep, seeds_dep])
  sim_dep = declare_dependency(link_with: [sim_lib, explain_lib, sim_replay_lib],
    dependencies: [sim_oracles_dep, member_dep, recorder_dep, cli_dep])
  sim_crowd_lib = static_library('sim_crowd',
    'crowd/cases.cc', 'crowd/client.cc', 'crowd/judge.cc', 'crowd/plan.cc', 'crowd/requests.cc', 'crowd/run.cc',
    'crowd/sockets.cc',
    dependencies: [sim_dep, seeds_dep])
  sim_program_lib = static_library('sim_program',
    'page/painter.cc',
    'tools/children_posix.cc', 'tools/compare_posix.cc', 'tools/explain_posix.cc', 'tools/fork_posix.cc',
    'tools/merge_posix.cc', 'tools/replay_posix.cc', 'tools/replayer_posix.cc', 'tools/report_posix.cc',
    'tools/run_bounds_posix.cc', 'tools/run_painter.cc', 'tools/run_posix.cc', 'tools/scenario_posix.cc',
    'tools/scenes_posix.cc', 'tools/side_by_side_posix.cc', 'tools/speed_posix.cc',
    'tools/swarm_posix.cc', 'tools/text_file_posix.cc', 'tools/options.cc', 'tools/verdict_text.cc',
    'tools/checker_figures.cc', 'tools/follow_posix.cc', 'tools/crowd_posix.cc',
    'shrink/shrink_posix.cc', 'shrink/traces_posix.cc', 'shrink/trials_posix.cc', 'main.cc',
    link_with: [sim_crowd_lib, times_lib, exit_lib], dependencies: [cli_dep, sim_dep, playback_dep, cold_dep])
  sim_shrink_lib = static_library('sim_shrink',
    'shrink/anonymize.cc', 'shrink/draft.cc', 'shrink/excerpt.cc', 'shrink/overlap.cc', 'shrink/delays.cc',
    'shrink/reductions.cc', 'shrink/resolver.cc',
    'shrink/set_up.cc', 'shrink/shrinker.cc', 'shrink/transcriber.cc',
    dependencies: [sim_dep, cold_dep])
  metastore_sim = executable('metastore-sim', link_whole: [hot_libs, sim_world_lib],
    link_with: [sim_program_lib, sim_shrink_lib], dependencies: [sim_dep, playback_dep], install: true)
endif
# These tests need sim_dep.
sim_member_test_sources = files('page/diagram_test.cc', 'shrink/shrink_test.cc',
  'cluster/message_faults_test.cc', 'oracles/raft/leadership_test.cc',
  'oracles/suite/recording_oracles_test.cc', 'tools/text_file_posix.cc')
