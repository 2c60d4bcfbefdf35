raft_lib = static_library('raft',
  'codec.cc', 'describe.cc', 'election.cc', 'handover.cc', 'invariants.cc', 'log.cc', 'membership.cc', 'outbox.cc',
  'progress.cc', 'quorum.cc', 'raft.cc', 'read_index.cc', 'replication.cc', 'snapshot.cc',
  include_directories: root_inc, dependencies: [base_dep, proto_dep])
raft_dep = declare_dependency(link_with: raft_lib, include_directories: root_inc, dependencies: [base_dep, proto_dep])
if part == 'all' or part == 'checked'
  test('raft', executable('raft_test',
    'bounds_test.cc', 'cluster_test.cc', 'codec_test.cc', 'describe_test.cc', 'log_test.cc', 'membership_test.cc',
    'nemesis_test.cc', 'progress_test.cc', 'quorum_test.cc', 'raft_test.cc', 'script_test.cc',
    dependencies: [raft_dep, script_dep, doctest_dep]), suite: 'unit')
endif
