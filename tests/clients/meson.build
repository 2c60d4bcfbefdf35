# The client libraries of five languages, with a certificate and a user.
test('client libraries', python_test, args: [files('clients_test.py'), metastore, meson.current_build_dir()],
  suite: 'ecosystem', timeout: 600)
