# In small groups, because its files have private names in common.
kv_lib = static_library('kv',
  'alarms.cc', 'applier.cc', 'command.cc', 'cost.cc', 'counts.cc', 'key_conflicts.cc', 'listing.cc', 'method.cc',
  'origin.cc', 'range.cc', 'read_request.cc', 'request.cc', 'response.cc', 'selection.cc', 'txn.cc', 'wire.cc',
  'auth_messages.cc', 'auth_service.cc', 'authorization.cc',
  include_directories: root_inc, dependencies: [mvcc_dep, lease_dep, auth_dep],
  override_options: 'unity_size=8')
kv_dep = declare_dependency(link_with: kv_lib, include_directories: root_inc,
  dependencies: [mvcc_dep, lease_dep, auth_dep])
if part != 'threads'
  kv_testdata = '-DMETASTORE_TESTDATA="@0@"'.format(meson.current_source_dir() / 'testdata')
  test('kv', executable('kv_test',
    'command_test.cc', 'listing_test.cc', 'model_test.cc', 'origin_test.cc', 'range_test.cc', 'request_test.cc',
    'script_test.cc', 'txn_work_test.cc',
    cpp_args: kv_testdata, dependencies: [kv_dep, proto_dep, script_dep, doctest_dep]), suite: 'unit')
endif
