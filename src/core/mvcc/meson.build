hash_avx2_lib = static_library('hash_avx2', 'hash_avx2.cc', include_directories: root_inc, dependencies: xxhash_dep,
  cpp_args: host_machine.cpu_family() == 'x86_64' ? ['-mavx2'] : [])
mvcc_lib = static_library('mvcc',
  'arena.cc', 'hash.cc', 'hash_scan.cc', 'holds.cc', 'invariants.cc', 'key_index.cc', 'prefixes.cc', 'quota_usage.cc',
  'record.cc', 'restoration.cc', 'store.cc', 'transaction.cc', 'values.cc',
  include_directories: root_inc, dependencies: [absl_dep, xxhash_dep], link_whole: hash_avx2_lib)
mvcc_dep = declare_dependency(link_with: mvcc_lib, dependencies: [base_dep, absl_dep])
mvcc_test_sources = files('arena_test.cc', 'key_index_test.cc', 'model_test.cc', 'prefixes_test.cc', 'script_test.cc',
  'store_test.cc')
if part == 'all' or part == 'checked'
  test('mvcc_memory', executable('mvcc_memory_test', 'memory_test.cc',
    dependencies: [mvcc_dep, doctest_dep]), suite: 'unit')
endif
