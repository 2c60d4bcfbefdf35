test('packaging', python_test,
  args: [files('packaging_test.py'), meson.project_source_root(), meson.project_build_root()],
  depends: shell_help, suite: 'slow', timeout: 180, priority: 1)
test('release', python_test, args: [files('release_test.py'), meson.project_build_root()], depends: shell_help,
  suite: 'slow', timeout: 180)
test('kubernetes', python_test, suite: 'ecosystem', timeout: 900, depends: shell_help,
  args: [files('kubernetes_test.py'), meson.project_source_root(), meson.project_build_root(),
    meson.project_source_root() / 'tests/bench/etcd'])
test('helm', python_test, args: [files('helm_test.py'), meson.project_source_root(), metastore, metastore_sim],
  suite: 'ecosystem', timeout: 1800)
test('pod commands', python_test, args: [files('pod_test.py'), metastore], suite: 'integration', timeout: 60)
test('alert rules', python_test, args: [files('alerts_test.py'), meson.project_source_root(), metastore, 'Rules'],
  suite: 'slow', timeout: 60)
