# A sample of ./dev drill. It mostly waits, so it starts first and runs beside the other tests.
test('drill', python_test, args: [files('drill.py'), metastore, '--sample'], suite: 'slow', timeout: 180, priority: 1)
