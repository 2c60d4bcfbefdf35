test('packaging', python_test,
  args: [files('packaging_test.py'), meson.project_source_root(), meson.project_build_root()],
  suite: 'integration', timeout: 180, priority: 1)
test('kubernetes', python_test, suite: 'ecosystem', timeout: 900,
  args: [files('kubernetes_test.py'), meson.project_source_root(), metastore,
    meson.project_source_root() / 'tests/bench/etcd'])
