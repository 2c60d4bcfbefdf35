watch_lib = static_library('watch',
  'batches.cc', 'hub.cc', 'hub_lags.cc', 'hub_values.cc',
  'hub_surveys.cc', 'large_events.cc', 'outboxes.cc', 'range_index.cc', 'request.cc', 'watcher.cc',
  include_directories: root_inc, dependencies: [kv_dep, mvcc_dep, absl_dep])
watch_dep = declare_dependency(link_with: watch_lib, dependencies: [kv_dep, mvcc_dep])
watch_test_sources = files(
  'batches_test.cc', 'crowd_test.cc', 'hub_surveys_test.cc', 'hub_test.cc', 'range_index_test.cc', 'request_test.cc')
