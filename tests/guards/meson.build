# Bounds on what a request costs, counted without a clock.
test('request cost', executable('request_cost_test', 'request_cost_test.cc', include_directories: root_inc,
  dependencies: [server_dep, api_dep, storage_dep, doctest_dep]), suite: 'unit')
test('system calls', python_test, args: [files('system_calls_test.py'), metastore, load_client], suite: 'integration')
