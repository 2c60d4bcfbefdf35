# The simulator's commands read times too.
times_lib = static_library('times', 'terminal/times_posix.cc',
  include_directories: root_inc, dependencies: [dependency('absl_time').as_system(), cold_dep])

if part != 'pure'
  # Optimized, so that it does not limit the rate that it measures.
  load_lib = static_library('load', 'bench/load_openssl.cc', include_directories: root_inc,
    dependencies: [api_dep, openssl_dep])
  load_dep = declare_dependency(link_with: load_lib, dependencies: [api_dep, openssl_dep])
  # The parts that unit tests cover.
  tools_lib = static_library('tools',
    'archive/archive_flags_posix.cc', 'archive/archive_text.cc', 'bench/results.cc', 'client/accounting_answers.cc',
    'client/client_flags.cc', 'doctor/cluster_checks.cc', 'doctor/diagnosis.cc', 'doctor/member_checks.cc',
    'undo/changes.cc', 'undo/kubernetes.cc', 'undo/plan.cc', 'undo/report.cc', 'undo/selection.cc',
    'undo/undo_flags.cc', 'undo/writer.cc',
    link_with: times_lib, include_directories: root_inc, dependencies: [server_dep, cold_dep])
  tools_dep = declare_dependency(link_with: tools_lib, dependencies: server_dep)
  bench_lib = static_library('bench',
    'bench/bench_command_posix.cc', 'bench/disk_posix.cc', 'bench/member_posix.cc', 'bench/trial_posix.cc',
    include_directories: root_inc, dependencies: [load_dep, tools_dep, cold_dep])
  bench_dep = declare_dependency(link_with: bench_lib, dependencies: [load_dep, tools_dep])
endif
# The rest is compiled with main.cc, because it reads the same headers.
program_sources += files(
  'pod_command_posix.cc', 'preflight_asio.cc', 'simulator_posix.cc', 'trace_commands_posix.cc', 'wal_command_posix.cc',
  'archive/archive_command_posix.cc',
  'backup/as_owner_posix.cc', 'backup/backup_commands_posix.cc', 'backup/stopped_member_posix.cc',
  'backup/backup_series.cc', 'backup/backup_source_asio.cc', 'backup/earlier_backups.cc',
  'backup/running_member_asio.cc',
  'client/accounting_client_asio.cc', 'client/cluster_client_asio.cc', 'doctor/doctor_command_asio.cc',
  'client/client_networks_asio.cc', 'terminal/progress_lines_posix.cc', 'top/top_command_asio.cc',
  'top/top_screen.cc', 'undo/cluster_asio.cc', 'undo/sources_asio.cc', 'undo/undo_command_asio.cc',
  'undo/lineage_asio.cc', 'undo/warnings_asio.cc', 'terminal/keyboard_posix.cc',
)
if part == 'all' or part == 'checked'
  test('tools', executable('tools_test', 'archive/archive_test.cc', 'bench/results_test.cc',
    'doctor/doctor_test.cc', 'undo/undo_test.cc',
    dependencies: [tools_dep, sim_world_dep, doctest_dep]), suite: 'unit', timeout: 240)
endif
