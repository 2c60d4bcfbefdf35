# Runs the commands in the documents.
test('blocks', python_test, args: files('blocks_test.py'), suite: 'tidy')
foreach page : ['README.md', 'docs/operating/tutorial.md', 'docs/operating/cluster.md',
                'docs/operating/security.md', 'docs/operating/backup.md', 'docs/operating/incidents.md',
                'docs/reference/rejoin.md', 'docs/reference/archive.md', 'docs/reference/undo.md',
                'docs/reference/snapshots.md', 'docs/operating/evaluate.md']
  test('documents, ' + page.split('/')[-1], python_test, args: [files('blocks.py'), meson.project_source_root(), page],
    depends: [metastore, metastore_sim], suite: 'docs', timeout: 120, priority: 1)
endforeach
test('commands for developers', python_test, args: [files('blocks.py'), meson.project_source_root(), 'CONTRIBUTING.md'],
  depends: [metastore, metastore_sim, crash], suite: 'slow', timeout: 600)
# `./dev bless` finds this test by the folder among its arguments.
test('reference', python_test, args: [files('reference_test.py'), '--folder', 'docs/reference/'],
  depends: [metastore, metastore_sim], suite: 'integration', timeout: 120)
