base_lib = static_library('base',
  'assert.cc', 'base64.cc', 'bytes.cc', 'crc32c.cc', 'encoder.cc', 'error.cc', 'limits.cc', 'log_line.cc',
  'memory.cc', 'prng.cc', 'rope.cc', 'saved_text.cc', 'scheduler.cc', 'sha1.cc', 'text.cc', 'urls.cc', 'utf8.cc',
  implicit_include_directories: false, include_directories: root_inc,
  dependencies: [absl_dep, dependency('absl_strings').as_system(), libcrypto_dep])
base_dep = declare_dependency(link_with: base_lib, include_directories: root_inc)
if part == 'all' or part == 'checked'
  test('base', executable('base_test', 'base64_test.cc', 'base_test.cc', 'sha1_test.cc', 'urls_test.cc',
    'scheduler_test.cc', 'text_test.cc', 'variant_test.cc',
    # Or the system's headers would find our limits.h.
    implicit_include_directories: false, dependencies: [base_dep, absl_dep, doctest_dep]), suite: 'unit')
endif
