# The pure files, which the simulator shares, and the files that use the operating system.
storage_lib = static_library('storage',
  'checkpointer.cc', 'fetcher.cc', 'identity.cc', 'log_replay.cc', 'log_store.cc', 'marks.cc', 'recovery.cc',
  'compacted_records.cc', 'diverged_copy.cc', 'entry_reader.cc', 'log_salvage.cc', 'schema.cc', 'scrub.cc',
  'segment_window.cc', 'upkeep.cc', 'wal.cc', 'wal_reader.cc', 'wal_record.cc', 'wal_segment.cc', 'whole_files.cc',
  include_directories: root_inc, dependencies: replica_dep)
storage_dep = declare_dependency(link_with: storage_lib, include_directories: root_inc, dependencies: replica_dep)
storage_posix_lib = static_library('storage_posix', 'posix/file_posix.cc', 'posix/files_posix.cc',
  'posix/path_slips_posix.cc', 'posix/shrinker_posix.cc', include_directories: root_inc)
storage_posix_dep = declare_dependency(link_with: storage_posix_lib, dependencies: storage_dep)
lmdb_dep = dependency('lmdb').as_system()
storage_lmdb_lib = static_library('storage_lmdb',
  'lmdb/engine_check_lmdb.cc', 'lmdb/engine_lmdb.cc', 'lmdb/environment_lmdb.cc', 'lmdb/readers_lmdb.cc',
  'lmdb/map_faults_lmdb.cc', 'lmdb/piece_reader_lmdb.cc',
  'lmdb/read_ahead_lmdb.cc', 'lmdb/rows_lmdb.cc', 'lmdb/stretches_lmdb.cc', 'lmdb/writer_lmdb.cc',
  include_directories: root_inc, dependencies: lmdb_dep.partial_dependency(compile_args: true, includes: true))
storage_lmdb_dep = declare_dependency(link_with: storage_lmdb_lib,
  dependencies: [storage_dep, lmdb_dep])
# A library of its own, because only this file needs etcd's messages as classes.
wal_dump_lib = static_library('wal_dump', 'wal_dump.cc', include_directories: root_inc,
  dependencies: [storage_dep, raft_dep, proto_dep, cold_dep])
wal_dump_dep = declare_dependency(link_with: wal_dump_lib, dependencies: [storage_dep, raft_dep, proto_dep])

readers_test_source = files('lmdb/readers_lmdb_test.cc')
if part == 'all' or part == 'checked'
  test('storage', executable('storage_test',
    'checkpointer_test.cc', 'log_replay_test.cc', 'log_salvage_test.cc', 'log_store_test.cc', 'scrub_test.cc',
    'compacted_records_test.cc', 'diverged_copy_test.cc', 'entry_reader_test.cc', 'fetcher_test.cc',
    'wal_crash_test.cc', 'wal_damage_test.cc', 'wal_dump_test.cc', 'wal_record_test.cc', 'wal_test.cc',
    'lmdb/engine_lmdb_test.cc', 'posix/files_posix_test.cc', readers_test_source,
    dependencies: [storage_posix_dep, storage_lmdb_dep, wal_dump_dep, sim_world_dep, doctest_dep]), suite: 'unit',
    timeout: 300, priority: 1)
endif
