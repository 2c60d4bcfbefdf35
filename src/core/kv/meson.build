kv_lib = static_library('kv',
  'alarms.cc', 'answer.cc', 'applier.cc', 'auth_messages.cc', 'auth_service.cc', 'authorization.cc', 'command.cc',
  'cost.cc', 'key_conflicts.cc', 'listing.cc', 'method.cc', 'origin.cc', 'read_request.cc', 'request.cc', 'response.cc',
  'selection.cc', 'spliced.cc', 'txn.cc', 'txn_bounds.cc', 'wire.cc',
  include_directories: root_inc, dependencies: [mvcc_dep, lease_dep, auth_dep])
kv_dep = declare_dependency(link_with: kv_lib, include_directories: root_inc,
  dependencies: [mvcc_dep, lease_dep, auth_dep])
kv_test_sources = files(
  'command_test.cc', 'listing_test.cc', 'model_test.cc', 'origin_test.cc', 'range_test.cc', 'request_test.cc',
  'script_test.cc', 'txn_bounds_test.cc')
