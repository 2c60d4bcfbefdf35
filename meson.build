project('metastore', 'cpp',
  version: '0.11.0',
  meson_version: '>=1.0.0',
  # Several sources at once are compiled in a fifth of the time that they take one by one: most of it goes into headers.
  default_options: ['warning_level=3', 'optimization=2', 'debug=true', 'b_ndebug=false', 'unity=on', 'unity_size=32',
    # g++ does not inline a function that a shared library could replace.
    'b_staticpic=false',
    # Last, so that a build type on the command line overrides the options above.
    'buildtype=custom'])

# Which part of the house a build directory holds (CONTRIBUTING.md): `product` is the server and the simulator; `all`
# adds every test; `checked` is what runs under AddressSanitizer; `pure` is the simulator alone, all of it optimised;
# `threads` is for ThreadSanitizer.
part = get_option('part')
# Without one of Meson's own build types, the build saves compile time: it has little debug information, and optimises
# only the code that needs it.
is_quick = get_option('buildtype') == 'custom'
optimises_less = is_quick and part in ['all', 'product']

cpp = meson.get_compiler('cpp')
oldest_gcc = '16'
if cpp.get_id() == 'gcc'
  assert(meson.is_cross_build() or cpp.version().version_compare('>=' + oldest_gcc),
    'MetaStore needs GCC @0@: see README.md'.format(oldest_gcc))
  # The programs then run on a system whose C++ library is older.
  add_project_link_arguments('-static-libstdc++', '-static-libgcc', language: 'cpp')
else
  # clang takes the C++ library of g++, and not the system's.
  gcc_dir = import('fs').parent(run_command('g++', '-print-libgcc-file-name', check: true).stdout().strip())
  add_project_arguments('--gcc-install-dir=' + gcc_dir, language: 'cpp')
  add_project_link_arguments('--gcc-install-dir=' + gcc_dir, '-Wl,-rpath,' + gcc_dir, language: 'cpp')
endif
# Debian 12's Meson does not know this value of cpp_std.
add_project_arguments('-std=c++23', language: 'cpp')
add_project_arguments(cpp.get_supported_arguments(
  # clang's -Wshadow compares with the constants of all files that are compiled at once; g++'s does not.
  cpp.get_id() == 'gcc' ? '-Wshadow' : '-Wno-shadow', '-Wnon-virtual-dtor', '-Wimplicit-fallthrough',
  '-Wno-missing-field-initializers',
  # Debian's Abseil includes <ciso646>, which has a #warning.
  '-Wno-cpp',
  '-fno-strict-aliasing',
  # Lines for backtraces; all that a debugger could show costs a quarter of the build's time.
  is_quick ? '-g1' : [],
  # Assertions and backtraces name a source in the same way in every clone.
  '-ffile-prefix-map=@0@/='.format(meson.project_build_root()),
  # g++ collects its garbage less often.
  cpp.get_id() == 'gcc' ? '--param=ggc-min-heapsize=400000' : []), language: 'cpp')

if host_machine.cpu_family() == 'aarch64'
  # A char is signed as on amd64, so that both decide the same. The notes about the ABI of older compilers do not apply.
  add_project_arguments('-fsigned-char', '-Wno-psabi', language: 'cpp')
endif

if get_option('b_pgo') == 'use' and cpp.get_id() == 'gcc'
  # Code that the training did not run is optimised as usual, and not for size. So is a function whose counts do
  # not fit, as has happened to one with the attribute `flatten`.
  add_project_arguments('-fprofile-partial-training', '-Wno-missing-profile', '-Wno-error=coverage-mismatch',
    language: 'cpp')
  # With a profile, g++ would copy and clear with `rep movs` and `rep stos`, which start slowly.
  add_project_arguments(cpp.get_supported_arguments('-mstringop-strategy=libcall', '-fno-plt'), language: 'cpp')
  # Across files, GCC 12 warns about the writes in Bytes::build, whose size it cannot know, and about the move
  # of a long std::string, which it takes for a short one.
  add_project_link_arguments('-Wno-stringop-overflow', '-Wno-stringop-overread', language: 'cpp')
endif

if part == 'checked'
  # AddressSanitizer sees what these three checks see. A trap at a misaligned pointer compiles faster than a report.
  add_project_arguments('-fsanitize=fuzzer-no-link', '-fno-sanitize=null,vptr,object-size', '-fsanitize-trap=alignment',
    '-fno-sanitize-recover=all', '-DMETASTORE_ADDRESS_SANITIZER', language: 'cpp')
else
  # Only for libraries, above all Abseil's B-trees. Our own ASSERT is always on.
  add_project_arguments('-DNDEBUG', language: 'cpp')
  if meson.version().version_compare('>1.0.1')
    # Newer versions of Meson turn on the assertions of the standard library.
    add_project_arguments('-U_GLIBCXX_ASSERTIONS', language: 'cpp')
  endif
endif

root_inc = include_directories('src')
protobuf_dep = dependency('protobuf').as_system()
threads_dep = dependency('threads')
# The second is needed by sanitized builds alone, whose B-trees check their iterators.
absl_dep = [cpp.find_library('absl_throw_delegate'), cpp.find_library('absl_raw_logging_internal')]
libcrypto_dep = dependency('libcrypto', version: '>=3').as_system()
nghttp2_dep = dependency('libnghttp2').as_system()
zlib_dep = dependency('zlib').as_system()
xxhash_dep = declare_dependency(compile_args: '-DXXH_INLINE_ALL')
# Libraries that consist of headers.
foreach header : ['nlohmann/json.hpp', 'xxhash.h'] + (part in ['product', 'pure'] ? [] : ['doctest/doctest.h'])
  cpp.has_header(header, required: true)
endforeach
protoc = find_program('protoc')
python = find_program('python3')

# No fuzz target tests the code below. With sanitizers, optimising it takes longer than running it.
unfuzzed_args = part == 'checked' ? ['-O0', '-fno-sanitize=fuzzer-no-link'] : []
# -Og compiles in about half the time of -O2, and even faster than -O0. It is for code that no request waits for.
cold_dep = declare_dependency(compile_args: optimises_less ? ['-Og', '-g0'] : unfuzzed_args)
# For the code that runs and judges each event of a seed.
seeds_dep = declare_dependency(compile_args: optimises_less ? ['-O1', '-g0'] : unfuzzed_args)
script_dep = declare_dependency(include_directories: include_directories('.'))
# doctest's macros use __COUNTER__, which clang calls an extension.
doctest_args = ['-DDOCTEST_CONFIG_SUPER_FAST_ASSERTS', cpp.get_id() == 'clang' ? '-Wno-c2y-extensions' : []]
doctest_dep = declare_dependency(compile_args: doctest_args, dependencies: [cold_dep, script_dep],
  link_with: static_library('doctest_main', 'tests/doctest_main.cc', dependencies: cold_dep, build_by_default: false,
    cpp_args: [doctest_args, '-DMETASTORE_ROOT="@0@"'.format(meson.project_source_root())]))
# Runs a test in Python, and reports the cases that it skips.
python_test = find_program('tests/run.py')

subdir('src/core')
subdir('src/cli')
subdir('src/sim/world')
subdir('src/storage')
subdir('src/backup')
subdir('src/archive')
subdir('src/recorder')
subdir('src/api')
subdir('src/net')
subdir('src/login')
subdir('src/server')
subdir('src/tools')
# The request path. A linker keeps the first copy of an inline function, so programs name these before all cold code.
hot_libs = [base_lib, raft_lib, mvcc_lib, lease_lib, auth_lib, kv_lib, watch_lib, replica_lib, storage_lib, api_lib,
  peer_lib, login_lib]
subdir('src/explain')
subdir('src/sim')
if part in ['all', 'product']
  subdir('src')
  subdir('packaging')
  # Both programs, with their manual pages and completion scripts.
  alias_target('shipped', shell_help)
endif
if part == 'checked'
  subdir('tests/fuzz')
endif
# A plain `meson test` checks the product in minutes. It installs and downloads nothing, and builds no second tree.
left_out = ['tidy', 'docs', 'slow', 'deep', 'ecosystem', 'console']
if part == 'all'
  subdir('tests')
elif part == 'product'
  subdir('tests/bench')
endif
foreach name, suites : {'quick': left_out, 'all': []}
  # The timeouts are for a test that hangs, not for a busy machine. Without MALLOC_PERTURB_=0, Meson makes glibc fill
  # each allocation. That is slow, because each store allocates megabytes.
  add_test_setup(name, exclude_suites: suites, is_default: name == 'quick', timeout_multiplier: 10,
    env: {'MALLOC_PERTURB_': '0'})
endforeach
