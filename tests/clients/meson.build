# The client libraries of five languages, with a certificate and a user.
test('client libraries', python_test, args: files('clients_test.py'), depends: metastore,
  suite: 'ecosystem', timeout: 600, priority: 1)
