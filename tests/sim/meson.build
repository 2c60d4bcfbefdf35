# Scenarios and power losses in the simulated world.
test('power cuts', executable('wal_crash_test', 'wal_crash_test.cc',
  dependencies: [storage_dep, sim_world_dep, doctest_dep]), suite: 'unit', timeout: 120)
test('power cuts of snapshots', executable('snapshot_crash_test', 'snapshot_crash_test.cc',
  dependencies: [storage_dep, sim_dep, doctest_dep]), suite: 'unit', timeout: 120)
# One program, because the simulator's headers take longer to compile than these tests.
runs = executable('runs_test',
  'access_test.cc', 'determinism_test.cc', 'power_loss_test.cc', 'scenarios_test.cc', 'verdicts_test.cc',
  cpp_args: '-DMETASTORE_SCENARIOS="@0@"'.format(meson.current_source_dir() / 'scenarios'),
  dependencies: [sim_dep, script_dep, doctest_dep])
foreach name : ['access', 'determinism', 'power_loss', 'scenarios', 'verdicts']
  test(name, runs, args: '--source-file=*@0@_test.cc'.format(name), suite: 'unit', timeout: 300)
endforeach
test('power loss, 50 seeds', runs, args: '--source-file=*power_loss_test.cc',
  env: ['METASTORE_POWER_LOSS_SEEDS=50'], suite: 'deep', timeout: 300)
test('access, a million requests', runs, args: '--test-case=random requests of random users*',
  env: ['METASTORE_ACCESS_REQUESTS=1000000'], suite: 'deep', timeout: 300)
test('simulator runs', python, args: [files('runs_test.py'), metastore_sim.full_path(), 'Runs'],
  depends: metastore_sim, suite: 'seeds', timeout: 300)
test('300 seeds reach every row', python, args: [files('runs_test.py'), metastore_sim.full_path(), 'ManySeeds'],
  depends: metastore_sim, suite: 'deep', timeout: 300)
test('simulator tools', python, args: [files('tools_test.py'), metastore_sim.full_path()],
  depends: metastore_sim, suite: 'unit', timeout: 300)
