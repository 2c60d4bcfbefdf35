# Runs the commands in the documents.
test('blocks', python_test, args: files('blocks_test.py'), suite: 'tidy')
test('documents', python_test, suite: 'docs', timeout: 600, is_parallel: false,
  args: [files('blocks.py'), meson.project_source_root(), 'README.md', 'docs/operating.md', 'docs/security.md',
    'docs/backup.md', 'docs/rejoin.md', 'docs/archive.md', 'docs/undo.md', 'docs/incidents.md'],
  depends: [metastore, metastore_sim])
# That page builds everything, and runs other tests.
test('commands for developers', python_test, suite: 'slow', timeout: 600, is_parallel: false,
  args: [files('blocks.py'), meson.project_source_root(), 'docs/HACKING.md'])
