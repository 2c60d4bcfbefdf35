# The house rules: their own examples, then the real tree.
test('rules', python_test, args: files('rules_test.py'), suite: 'tidy')
test('house', python_test, args: [files('check.py'), meson.project_source_root()], suite: 'tidy', timeout: 300)
test('mutant files', python_test, args: files('mutants_test.py'), suite: 'tidy', timeout: 300)

# Purity: what the archives need from outside. The wire vocabulary is generated and not ours. Another level of
# optimisation needs other symbols, and may put constants among the variables.
purity = [files('purity.py')]
if not (cpp.version().startswith(oldest_gcc + '.') and asio_dep.version() == '1.74.0' and
    host_machine.cpu_family() == 'x86_64')
  purity += ['--other-toolchain', files('purity_toolchains.txt')]
endif
test('purity check', python_test, args: [files('purity_test.py'), cpp.cmd_array()], suite: 'tidy', timeout: 300)
if is_quick and get_option('optimization') == '2'
  core_libs = [base_lib, raft_lib, mvcc_lib, lease_lib, auth_lib, kv_lib, watch_lib, replica_lib]
  test('core is pure', python, suite: 'tidy',
    args: [purity, files('purity_core.txt'), '--known', proto_lib, api_lib, sha256_lib,
      '--own', core_libs, storage_lib, backup_lib, archive_lib, recorder_lib, trace_reader_lib, build_id_lib,
      peer_lib, login_lib, member_lib, sim_world_lib, sim_oracles_lib, sim_lib, sim_replay_lib, explain_lib, cli_lib])
  # The API runs in the simulator too, and nghttp2 with it.
  nghttp2_static = nghttp2_dep.get_variable(pkgconfig: 'libdir') / 'libnghttp2.a'
  if import('fs').exists(nghttp2_static)
    test('api is pure', python, suite: 'tidy',
      args: [purity, files('purity_api.txt'), '--own', api_lib, '--known', proto_lib, core_libs,
        '--others', nghttp2_static])
  else
    test('api is pure', skip, args: 'it needs the static library of nghttp2', suite: 'tidy')
  endif
endif
test('server and simulator are one', python_test, suite: 'tidy',
  args: [files('archives_test.py'), '--ninja', find_program('ninja').full_path()])
