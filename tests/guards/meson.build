# Bounds on what a request costs, counted without a clock.
test('request cost', executable('request_cost_test', 'request_cost_test.cc', include_directories: root_inc,
  dependencies: [server_dep, api_dep, storage_dep, script_dep, doctest_dep]), suite: 'unit')
foreach variant, env : {', threads': [], ', no threads': no_threads}
  test('system calls' + variant, python_test, args: files('system_calls_test.py'), depends: [metastore, load_client],
    env: env, suite: 'integration')
  test('loop calls' + variant, python_test, args: files('loop_calls_test.py'), depends: metastore,
    env: env, suite: 'integration', timeout: 120)
endforeach
if find_program('valgrind', required: false).found() and is_quick and not meson.is_cross_build()
  # The hot libraries come first, so that their optimised copies of inline functions are counted.
  work_lib = static_library('work', 'work_test.cc', include_directories: root_inc,
    dependencies: [server_dep, api_dep, storage_dep, script_dep, tls_dep, doctest_dep])
  test('work', find_program('count_instructions'), suite: 'integration', timeout: 300, priority: 1,
    args: executable('work_test', link_whole: [hot_libs, work_lib],
      dependencies: [server_dep, api_dep, storage_dep, tls_dep, doctest_dep]))
else
  test('work', skip, args: 'it needs valgrind, and a native build of the default type', suite: 'integration')
endif
