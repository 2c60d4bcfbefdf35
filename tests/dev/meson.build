# ./dev itself, on machines that we do not have.
test('dev', python_test, args: files('dev_test.py'), suite: 'tidy')
test('leftovers', python_test, args: files('leftovers_test.py'), suite: 'tidy')
test('harness', python_test, args: files('harness_test.py'), suite: 'tidy')
