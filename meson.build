project('metastore', 'cpp',
  version: '0.1.0',
  meson_version: '>=1.0.0',
  # Several sources at once are compiled in a fifth of the time that they take one by one: most of it goes into headers.
  default_options: ['cpp_std=c++20', 'warning_level=3', 'optimization=2', 'debug=true', 'b_ndebug=false', 'unity=on',
    'unity_size=24'])

# Which part of the house a build directory holds (docs/HACKING.md): `product` is the server and the simulator; `all`
# adds every test; `checked` is what runs under AddressSanitizer; `pure` is what must hash equally on every compiler;
# `threads` is for ThreadSanitizer.
part = get_option('part')

cpp = meson.get_compiler('cpp')
# g++ 12 sees overlapping copies inside std::string's own operator+ (GCC bug 105651): -Wrestrict is off for that.
add_project_arguments(cpp.get_supported_arguments(
  # clang's -Wshadow compares with the constants of all files that are compiled at once; g++'s does not.
  '-Wno-restrict', cpp.get_id() == 'gcc' ? '-Wshadow' : '-Wno-shadow', '-Wnon-virtual-dtor', '-Wimplicit-fallthrough',
  '-Wno-missing-field-initializers',
  '-fno-strict-aliasing',
  # Lines for backtraces; all that a debugger could show costs a quarter of the build's time.
  '-g1'), language: 'cpp')

if part == 'checked'
  # What these four see AddressSanitizer sees too, but for crooked pointers, which the simulator is compiled to trap
  # at elsewhere (tests/mutants/run --build): they took a quarter of this build's time.
  add_project_arguments('-fsanitize=fuzzer-no-link', '-fno-sanitize=null,vptr,object-size,alignment', language: 'cpp')
endif

root_inc = include_directories('src')
protobuf_dep = dependency('protobuf').as_system()
threads_dep = dependency('threads')
# The second is needed by sanitized builds alone, whose B-trees check their iterators.
absl_dep = [cpp.find_library('absl_throw_delegate'), cpp.find_library('absl_raw_logging_internal')]
nghttp2_dep = dependency('libnghttp2').as_system()
zlib_dep = dependency('zlib').as_system()
xxhash_dep = declare_dependency(compile_args: '-DXXH_INLINE_ALL')
protoc = find_program('protoc')
python = find_program('python3')

# What a test costs is its compilation: it runs for moments.
doctest_dep = declare_dependency(compile_args: '-O1',
  link_with: static_library('doctest_main', 'tests/doctest_main.cc'))
script_dep = declare_dependency(include_directories: include_directories('.'))

subdir('src/core')
subdir('src/storage')
subdir('src/backup')
subdir('src/recorder')
subdir('src/api')
subdir('src/net')
subdir('src/login')
subdir('src/server')
subdir('src/sim')
if part in ['all', 'threads']
  subdir('tests/threads')
endif
if part in ['all', 'product']
  subdir('src')
  subdir('packaging')
endif
if part == 'checked'
  subdir('tests/fuzz')
endif
if part == 'all'
  subdir('tests')
endif
