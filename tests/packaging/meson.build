test('packaging', python_test,
  args: [files('packaging_test.py'), meson.project_source_root(), meson.project_build_root()],
  suite: 'integration', timeout: 180, priority: 1)
