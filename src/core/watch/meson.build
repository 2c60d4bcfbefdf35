watch_lib = static_library('watch',
  'access.cc', 'audience.cc', 'batches.cc', 'bundler.cc', 'eager_progress.cc', 'hub.cc', 'large_events.cc',
  'outboxes.cc', 'range_index.cc', 'request.cc', 'surveys.cc', 'watcher.cc', 'watchers.cc',
  include_directories: root_inc, dependencies: [kv_dep, mvcc_dep, absl_dep])
watch_dep = declare_dependency(link_with: watch_lib, dependencies: [kv_dep, mvcc_dep])
watch_test_sources = files(
  'batches_test.cc', 'bundler_test.cc', 'crowd_test.cc', 'eager_progress_test.cc', 'surveys_test.cc', 'hub_test.cc',
  'range_index_test.cc', 'request_test.cc')
