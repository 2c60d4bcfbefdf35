metastore = executable('metastore', 'main.cc', 'server/huge_pages_posix.cc', 'server/networks_asio.cc',
  'server/backup_commands_posix.cc', 'server/flight_recorder_asio.cc', 'server/trace_commands_posix.cc',
  dependencies: [discovery_dep, net_dep, tls_dep, server_dep, storage_lmdb_dep, storage_posix_dep, wal_dump_dep,
    crypto_dep, playback_dep],
  include_directories: root_inc, install: true)
