test('packaging', python_test, args: files('packaging_test.py'), depends: shell_help, suite: 'slow', timeout: 180,
  priority: 1)
test('release', python_test, args: files('release_test.py'), depends: shell_help, suite: 'slow', timeout: 180)
test('kubernetes', python_test, args: [files('kubernetes_test.py'), current_etcd], depends: shell_help,
  suite: 'ecosystem', timeout: 900)
test('helm', python_test, args: files('helm_test.py'), depends: [metastore, metastore_sim],
  suite: 'ecosystem', timeout: 1800)
test('pod commands', python_test, args: files('pod_test.py'), depends: metastore, suite: 'integration', timeout: 60)
test('alert rules', python_test, args: [files('alerts_test.py'), 'Rules'], depends: [metastore, metastore_sim],
  suite: 'slow', timeout: 60)
test('decisions of incident.py', python_test, args: files('incident_test.py'), suite: 'unit')
