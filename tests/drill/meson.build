# A sample of ./dev drill. It mostly waits, so it starts first and runs beside the other tests.
test('drill', python_test, args: [files('drill.py'), metastore, '--sample'], suite: 'slow', timeout: 300, priority: 1,
  env: {'METASTORE_TEST_CHECKER': metastore_sim.full_path()}, depends: metastore_sim)
test('judge of the random drill', python_test, args: files('judge_test.py'), suite: 'integration')
test('random drill', python_test, args: [files('random_drill.py'), metastore, '--sample', '--seed=102'],
  suite: 'ecosystem', timeout: 900, priority: 1, depends: metastore_sim)
