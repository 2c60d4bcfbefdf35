# The simulator runs the same member over its own ports.
member_deps = [api_dep, replica_dep, login_dep, peer_dep, archive_dep]
member_lib = static_library('member',
  'member.cc', 'memory_meter.cc', 'shutdown.cc', 'accounting/pages.cc', 'accounting/setup_page.cc',
  'logging/limit_log.cc', 'logging/log_lines.cc',
  'metrics/constant_metrics.cc', 'metrics/debug_variables.cc', 'metrics/metrics.cc', 'metrics/metrics_page.cc',
  'startup/bootstrap.cc', 'startup/directory.cc', 'startup/retirement.cc', 'startup/rules.cc', 'startup/startup.cc',
  include_directories: root_inc, dependencies: [member_deps, cold_dep])
member_dep = declare_dependency(link_with: member_lib, dependencies: member_deps)
exit_lib = static_library('exit', 'process/exit_posix.cc', include_directories: root_inc, dependencies: cold_dep)

if part != 'pure'
  git = find_program('git', required: false)
  # A library of its own, so that a new commit compiles nothing else.
  build_version_lib = static_library('build_version',
    vcs_tag(input: 'process/build_version.cc.in', output: 'build_version.cc', replace_string: '@GIT_SHA@',
      fallback: 'unknown',
      command: git.found() ? [git, 'describe', '--always', '--abbrev=12', '--dirty=+'] : ['false']),
    include_directories: root_inc)
  yaml_dep = dependency('yaml-0.1').as_system()
  server_lib = static_library('server',
    'archive_directory_posix.cc', 'flags/auth_flags.cc', 'flags/config_file.cc',
    'flags/config_file_posix.cc', 'flags/configuration.cc', 'flags/discovery_flags.cc', 'flags/environment.cc',
    'flags/default_host_posix.cc', 'flags/default_urls.cc', 'flags/dropped_settings.cc',
    'flags/feature_gates.cc', 'flags/flags.cc', 'flags/former_flags.cc', 'flags/initial_cluster.cc',
    'flags/log_flags.cc', 'flags/tls_flags.cc', 'flags/tuning_flags.cc', 'flags/yaml_settings.cc',
    'logging/log_file_posix.cc', 'logging/log_posix.cc', 'process/init_system_posix.cc', 'process/process_posix.cc',
    'flags/default_directory_posix.cc', 'flags/quota_flags.cc', 'flags/setup.cc',
    'logging/log_queue.cc', 'takeover/drift.cc',
    link_with: [build_version_lib, exit_lib],
    include_directories: root_inc, dependencies: [replica_dep, threads_dep, yaml_dep, zlib_dep, cold_dep])
  server_dep = declare_dependency(link_with: server_lib, dependencies: [cli_dep, member_dep, storage_posix_dep])
endif
# What only the server's program has.
program_sources = files(
  'flight_recorder_asio.cc', 'client/blocking_client_asio.cc', 'client/page_request_asio.cc',
  'discovery/dns_discovery_asio.cc', 'discovery/token_discovery_asio.cc', 'startup/networks_asio.cc',
  'takeover/drift_check_asio.cc', 'takeover/own_certificates_openssl.cc', 'takeover/takeover_asio.cc',
  'takeover/takeover_checks_posix.cc', 'takeover/early_ready_posix.cc', 'setup_files_openssl.cc',
)
member_test_source = files('member_test.cc')
if part == 'all' or part == 'checked'
  # One program, because the replica's headers take longer to compile than most of these tests.
  test('server', executable('server_test', backup_test_source, recorder_test_source, member_test_source,
    'process/init_system_test.cc', 'log_worker_test.cc', 'flags/config_file_test.cc',
    'flags/environment_test.cc', 'flags/flags_test.cc', 'flags/initial_cluster_test.cc', 'flags/tls_flags_test.cc',
    'flags/default_urls_test.cc', 'flags/dropped_settings_test.cc', 'takeover/drift_test.cc',
    'logging/limit_log_test.cc', 'logging/log_lines_test.cc', 'metrics/metrics_page_test.cc',
    'startup/directory_test.cc', 'startup/rules_test.cc',
    dependencies: [server_dep, recorder_dep, net_dep, storage_lmdb_dep, storage_posix_dep, sim_world_dep, doctest_dep]),
    suite: 'unit', timeout: 240)
elif part == 'threads'
  test('threads', executable('threads_test', worker_test_source, member_test_source, 'log_worker_test.cc',
    readers_test_source,
    dependencies: [server_dep, net_dep, tls_dep, storage_lmdb_dep, storage_posix_dep, doctest_dep]), suite: 'threads',
    timeout: 120)
endif
