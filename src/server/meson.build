# The simulator runs the same member over its own ports.
member_deps = [api_dep, host_dep, login_dep, peer_dep, backup_dep]
member_lib = static_library('member',
  'debug_variables.cc', 'log_lines.cc', 'member.cc', 'metrics.cc', 'metrics_page.cc',
  include_directories: root_inc, dependencies: member_deps)
member_dep = declare_dependency(link_with: member_lib, dependencies: member_deps)

if part != 'pure'
  git = find_program('git', required: false)
  build_version = vcs_tag(input: 'build_version.cc.in', output: 'build_version.cc', replace_string: '@GIT_SHA@',
    command: git.found() ? [git, 'describe', '--always', '--abbrev=12', '--dirty=+'] : ['false'], fallback: 'unknown')
  yaml_dep = dependency('yaml-0.1').as_system()
  server_lib = static_library('server',
    'absent_flags.cc', 'auth_flags.cc',
    'bootstrap.cc', 'configuration.cc', 'environment.cc', 'flags.cc', 'init_system_posix.cc',
    'initial_cluster.cc', 'log_posix.cc', 'process_posix.cc', 'tls_flags.cc', 'config_file.cc',
    'config_file_posix.cc', 'discovery_flags.cc', 'log_file_posix.cc', 'log_flags.cc', 'yaml_settings.cc',
    'feature_gates.cc', 'tuning_flags.cc',
    'backup_flags.cc', build_version,
    include_directories: root_inc, dependencies: [replica_dep, threads_dep, yaml_dep, zlib_dep])
  server_dep = declare_dependency(link_with: server_lib, dependencies: member_dep)
  discovery_dep = declare_dependency(link_with: static_library('discovery',
    'blocking_client_asio.cc', 'dns_discovery_asio.cc', 'token_discovery_asio.cc',
    dependencies: [member_dep, net_dep, proto_dep], build_by_default: false))
  if part != 'threads'
    test('server', executable('server_test',
      'bootstrap_test.cc', 'config_file_test.cc', 'environment_test.cc', 'flags_test.cc', 'init_system_test.cc',
      'initial_cluster_test.cc', 'log_lines_test.cc', 'metrics_page_test.cc', 'tls_flags_test.cc',
      dependencies: [server_dep, doctest_dep]), suite: 'unit')
  endif
  test('member', executable('member_test', 'member_test.cc',
    dependencies: [server_dep, net_dep, storage_lmdb_dep, storage_posix_dep, doctest_dep]),
    suite: part == 'threads' ? 'threads' : 'unit')
endif
