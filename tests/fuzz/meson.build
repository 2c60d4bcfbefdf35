# Only in the build with sanitizers, because every object must also be instrumented for the fuzzer.
foreach name, dependencies : {
  'grpc': [api_dep],
  'http': [api_dep, proto_dep],
  'http2_session': [api_dep, declare_dependency(link_with: api_testing_lib)],
  'jwt': [crypto_dep],
  'peer': [peer_dep],
  'request': [kv_dep, watch_dep, proto_dep],
  'snapshot': [backup_dep],
  'tls': [tls_dep],
  'wal': [storage_dep],
}
  executable(name + '_fuzz', name + '_fuzz.cc', dependencies: [base_dep, script_dep] + dependencies,
    include_directories: root_inc, link_args: '-fsanitize=fuzzer')
endforeach
