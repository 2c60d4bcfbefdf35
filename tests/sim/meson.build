# Scenarios and power losses in the simulated world.
# One program, because the simulator's headers take longer to compile than these tests.
runs = executable('runs_test', oracle_test_sources, sim_member_test_sources,
  'access_test.cc', 'determinism_test.cc', 'power_loss_test.cc', 'reference_test.cc', 'scenarios_test.cc',
  'snapshot_crash_test.cc', 'swap_test.cc', 'verdicts_test.cc',
  link_with: sim_shrink_lib, dependencies: [sim_dep, script_dep, doctest_dep], override_options: 'unity_size=48')
foreach name : ['access', 'determinism', 'message_faults', 'power_loss', 'recording_oracles', 'scenarios', 'shrink',
  'snapshot_crash', 'swap', 'verdicts']
  test(name, runs, args: '--source-file=*/@0@_test.cc'.format(name), suite: 'unit', timeout: 300)
endforeach
test('world and oracles', runs, suite: 'unit', timeout: 120,
  args: ['--source-file=*/sim/oracles/*,*/sim/world/*', '--source-file-exclude=*/recording_oracles_test.cc'])
# `./dev bless` finds this test by the folder among its arguments.
test('simulator reference', runs, args: ['--source-file=*/reference_test.cc', 'docs/reference/'], suite: 'unit')
test('power loss, 20 seeds', runs, args: '--source-file=*power_loss_test.cc',
  env: ['METASTORE_POWER_LOSS_SEEDS=20'], suite: 'deep', timeout: 300)
test('access, a million requests', runs, args: '--test-case=random requests of random users*',
  env: ['METASTORE_ACCESS_REQUESTS=1000000'], suite: 'deep', timeout: 300)
test('simulator runs', python_test, args: [files('runs_test.py'), 'Runs'],
  depends: metastore_sim, suite: 'slow', timeout: 300)
test('300 seeds reach every row', python_test, args: [files('runs_test.py'), 'ManySeeds'],
  depends: metastore_sim, suite: 'deep', timeout: 600)
test('simulator tools', python_test, args: [files('tools_test.py'), 'Tools'],
  depends: metastore_sim, suite: 'slow', timeout: 300, priority: 1)
test('simulator page', python_test, args: [files('tools_test.py'), 'Page'],
  depends: metastore_sim, suite: 'console', timeout: 300)
test('hunt', python_test, args: [files('hunt_test.py')],
  depends: metastore_sim, suite: 'seeds', timeout: 300)
test('crowds', metastore_sim, args: ['crowd', '--seeds', '1..20'], suite: 'seeds', timeout: 300)
foreach name : ['pins', 'disk', 'shared', 'lease-keys', 'closing', 'lone']
  test('crowd ' + name, metastore_sim, args: ['crowd', '--case', name, '--seed', '1'], suite: 'seeds', timeout: 120)
endforeach
