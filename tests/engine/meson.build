# The real LMDB under power cuts. It is linked statically, because otherwise its system calls cannot be replaced.
lmdb_static = cpp.find_library('lmdb', static: true, required: false)
if not lmdb_static.found()
  test('power cuts of the engine', skip, args: 'it needs the static library of LMDB', suite: 'unit')
  subdir_done()
endif
wraps = []
foreach call : ['open', 'open64', 'close', 'close_range', 'pwrite', 'write', 'writev', 'fdatasync', 'fsync', 'mmap',
                'msync', 'munmap', 'stat64', 'truncate64']
  wraps += '-Wl,--wrap=' + call
endforeach
power_cuts = executable('power_cuts', 'power_cuts.cc', 'power_rig.cc',
  link_args: wraps, link_with: storage_lmdb_lib, dependencies: [storage_dep, script_dep, lmdb_static, cold_dep],
  include_directories: root_inc)
test('power cuts of the engine', power_cuts, args: '6', suite: 'unit', timeout: 120)
test('power cuts of the engine on a disk that lies', power_cuts, args: ['1', 'lying-disk'], suite: 'unit', timeout: 120)
