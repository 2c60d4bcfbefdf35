test('console routes', python_test, args: files('routes_test.py'), depends: metastore,
  suite: 'integration', timeout: 120)
test('console in a browser', python_test, args: files('page_test.py'), depends: metastore,
  suite: 'console', timeout: 300)
foreach file : ['certificate_test.py', 'current_test.py', 'edit_test.py', 'place_test.py', 'undo_view_test.py']
  test('console, ' + file.split('_')[0], python_test, args: files(file), depends: metastore,
    suite: 'console', timeout: 180)
endforeach
test('merged page', python_test, args: files('merged_page_test.py'), depends: [metastore, metastore_sim, load_client],
  suite: 'console', timeout: 300)
test('other sites in a browser', python_test, args: files('other_sites_test.py'), depends: metastore,
  suite: 'console', timeout: 300)
