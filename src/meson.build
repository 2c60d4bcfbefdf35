program_deps = [net_dep, tls_dep, server_dep, storage_lmdb_dep, storage_posix_dep, wal_dump_dep, crypto_dep,
  playback_dep, tools_dep, bench_dep]
program_lib = static_library('program', 'main.cc', program_sources, dependencies: [program_deps, cold_dep])
allocator_dep = declare_dependency(sources: files('server/process/allocation_posix.cc'),
  dependencies: dependency('jemalloc').as_system())
metastore = executable('metastore', 'server/process/static_linking_openssl.cc',
  dependencies: [program_deps, allocator_dep],
  link_whole: [hot_libs, recorder_lib, net_lib, tls_lib, storage_lmdb_lib, storage_posix_lib], link_with: program_lib,
  install: true)
