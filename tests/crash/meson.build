# ./dev crash: the real process, killed at random moments.
crash = executable('crash', 'crash.cc', 'model.cc', 'process.cc', 'session.cc', include_directories: root_inc,
  dependencies: [api_dep, proto_dep, script_dep, openssl_dep, cold_dep], build_by_default: false)
