# One static library a folder, in the order of who may include whom.
subdir('proto')
subdir('base')
subdir('raft')
subdir('mvcc')
subdir('lease')
subdir('auth')
subdir('kv')
subdir('watch')
# The host is compiled with the replica, because it reads the same headers.
host_sources = files('host/election_lines.cc', 'host/host.cc', 'host/timeline.cc', 'host/turn_times.cc')
host_test_source = files('host/timeline_test.cc')
subdir('replica')

if part == 'all' or part == 'checked'
  # One program, because these tests read the same headers.
  store_test = executable('store_test', kv_test_sources, lease_test_sources, mvcc_test_sources, watch_test_sources,
    dependencies: [watch_dep, proto_dep, script_dep, doctest_dep])
  foreach folder : ['kv', 'lease', 'mvcc', 'watch']
    test(folder, store_test, args: '--source-file=*src/core/@0@/*'.format(folder), suite: 'unit')
  endforeach
endif
