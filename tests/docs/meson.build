# Runs the commands in the documents.
test('blocks', python_test, args: files('blocks_test.py'), suite: 'tidy')
test('documents', python_test, suite: 'docs', timeout: 600, is_parallel: false,
  args: [files('blocks.py'), meson.project_source_root(), 'README.md',
    'docs/operating/tutorial.md', 'docs/operating/cluster.md',
    'docs/operating/security.md', 'docs/operating/backup.md', 'docs/operating/incidents.md',
    'docs/reference/rejoin.md', 'docs/reference/archive.md', 'docs/reference/undo.md', 'docs/reference/snapshots.md'],
  depends: [metastore, metastore_sim])
# That page builds everything, and runs other tests.
test('commands for developers', python_test, suite: 'slow', timeout: 600, is_parallel: false,
  args: [files('blocks.py'), meson.project_source_root(), 'CONTRIBUTING.md'])
# `./dev bless` finds this test by the folder among its arguments.
test('reference', python_test, args: [files('reference_test.py'), '--folder', 'docs/reference/'],
  depends: [metastore, metastore_sim], suite: 'integration', timeout: 120)
