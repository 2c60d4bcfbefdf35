# Real processes with real clients. A test finds its programs through tests/options.py.
descriptors = custom_target('descriptors', input: meson.project_source_root() / 'src/core/proto/rpc.proto',
  output: 'rpc.descriptors',
  command: [protoc, '-I', meson.project_source_root() / 'src', '--include_imports', '-o', '@OUTPUT@',
    'core/proto/rpc.proto'])
crowd = executable('crowd', 'crowd.cc', include_directories: root_inc,
  dependencies: [api_dep, script_dep, openssl_dep, cold_dep], build_by_default: false)
grpc_client = []
if have_grpc
  grpc_client = executable('grpc_client', 'grpc_client.cc', dependencies: [stub_dep, cold_dep], build_by_default: false)
endif
current_etcd = ['--etcd', meson.project_source_root() / 'tests/bench/etcd']
quick = {'suite': 'integration', 'timeout': 300}
slow = {'suite': 'slow', 'timeout': 300}
ecosystem = {'suite': 'ecosystem', 'timeout': 900}
engines = {'lmdb': [], 'memory': ['METASTORE_TEST_ENGINE=memory'] + no_threads}

differential = files('differential_test.py')
foreach name, options : {'gRPC': [], 'JSON': ['--json']}
  test('differential, current etcd by ' + name, python_test, kwargs: ecosystem,
    args: [differential, current_etcd, '--seeds', '1', '20', options], depends: [metastore, metastore_sim, descriptors])
endforeach
foreach engine, suite : {'lmdb': quick, 'memory': slow}
  env = engines[engine]
  test('etcdctl session, ' + engine, python_test, args: files('etcdctl_session_test.py'), env: env, kwargs: suite,
    depends: metastore)
  test('differential, ' + engine, python_test, args: differential, env: env, kwargs: suite,
    depends: [metastore, metastore_sim, descriptors])
  # With the memory engine, the tests that restart a member do not exist.
  test('cluster, ' + engine, python_test, args: files('cluster_test.py'), env: env, kwargs: slow,
    depends: [metastore, grpc_client])
  test('membership, ' + engine, python_test, args: files('membership_test.py'), env: env, kwargs: slow,
    depends: [metastore, grpc_client])
  test('snapshots, ' + engine, python_test, args: files('snapshot_test.py'), env: env, kwargs: slow,
    depends: [metastore, grpc_client])
  test('process, ' + engine, python_test, args: files('process_test.py'), env: env, kwargs: suite,
    depends: [metastore, grpc_client])
endforeach
test('auth', python_test, args: files('auth_test.py'), kwargs: quick, depends: metastore)
test('durability', python_test, args: files('durability_test.py'), kwargs: slow, depends: [metastore, grpc_client])
test('tls, threads', python_test, args: files('tls_test.py'), kwargs: quick, priority: 1,
  depends: [metastore, load_client, grpc_client])
test('tls, no threads', python_test, args: files('tls_test.py'), env: no_threads, kwargs: slow,
  depends: [metastore, load_client, grpc_client])
test('http', python_test, args: files('http_test.py'), kwargs: quick, priority: 1, depends: metastore)
test('backpressure', python_test, args: files('backpressure_test.py'), kwargs: slow, depends: [metastore, load_client])
test('slow clients', python_test, args: files('slow_clients_test.py'), kwargs: slow, depends: metastore)
test('backups', python_test, args: files('backup_test.py'), kwargs: slow, depends: [metastore, load_client])
foreach name, tools : {'3.4': [], '3.7': current_etcd}
  suite = ecosystem + (name == '3.4' ? {'suite': 'slow'} : {})
  test('backups, etcd ' + name, python_test, args: [files('backup_test.py'), tools, '--keys', '100000'],
    kwargs: ecosystem, depends: [metastore, load_client])
  test('conversions, etcd ' + name, python_test, args: [files('conversion_test.py'), tools], kwargs: suite,
    depends: [metastore, load_client])
  test('drift, etcd ' + name, python_test, args: [files('drift_test.py'), tools], kwargs: suite, depends: metastore)
  test('swaps, etcd ' + name, python_test, args: [files('swap_test.py'), tools], kwargs: ecosystem, depends: metastore)
endforeach
test('settings', python_test, args: [files('settings_test.py'), current_etcd], kwargs: ecosystem, depends: metastore)
test('lists', python_test, args: files('lists_test.py'), kwargs: quick, depends: [metastore, grpc_client])
test('metrics', python_test, args: files('metrics_test.py'), kwargs: quick, depends: metastore)
test('broken machine', python_test, args: files('broken_machine_test.py'), kwargs: slow,
  depends: [metastore, grpc_client])
test('large answers', python_test, args: files('large_answers_test.py'), kwargs: slow,
  depends: [metastore, descriptors])
test('hostile', python_test, args: files('hostile_test.py'), kwargs: slow, depends: [metastore, load_client])
test('memory', python_test, args: files('memory_test.py'), kwargs: slow + {'timeout': 600},
  depends: [metastore, load_client])
test('memory campaign', python_test, args: [files('memory_campaign_test.py'), '--mebibytes', '128'], kwargs: slow,
  depends: metastore)
test('hostile peers', python_test, args: files('hostile_peer_test.py'), kwargs: slow, depends: [metastore, load_client])
test('reserves', python_test, args: files('reserves_test.py'), kwargs: slow, depends: metastore)
test('bench', python_test, args: files('bench_test.py'), kwargs: slow, depends: metastore)
test('doctor', python_test, args: files('doctor_test.py'), kwargs: quick, depends: metastore)
test('accounting', python_test, args: files('accounting_test.py'), kwargs: quick, depends: metastore)
test('undo', python_test, args: files('undo/undo_test.py'), kwargs: quick, depends: metastore)
test('undo under Kubernetes', python_test, args: files('undo/apiserver_test.py'), kwargs: ecosystem, depends: metastore)
test('quotas', python_test, args: files('quotas_test.py'), kwargs: quick, depends: [metastore, metastore_sim])
test('quotas under Kubernetes', python_test, args: files('quotas_apiserver_test.py'), kwargs: ecosystem,
  depends: metastore)
test('flags', python_test, args: files('flags_test.py'), kwargs: quick, depends: metastore)
test('container', python_test, args: files('container_test.py'), kwargs: quick, depends: [metastore, metastore_sim])
test('command line', python_test, args: files('command_line_test.py'), kwargs: quick,
  depends: [metastore, metastore_sim])
test('traces', python_test, args: files('trace_test.py'), kwargs: slow,
  depends: [metastore, metastore_sim, load_client])
test('purge', python_test, args: files('purge_test.py'), kwargs: quick, depends: [metastore, metastore_sim])
test('save', python_test, args: files('save_test.py'), kwargs: slow, depends: metastore)
test('older etcd', python_test, args: files('older_etcd_test.py'), kwargs: slow, depends: metastore)
test('sick member', python_test, args: files('sick_member_test.py'), kwargs: slow, depends: [metastore, metastore_sim])
test('root password', python_test, args: files('root_password_test.py'), kwargs: slow, depends: metastore)
test('age', python_test, args: files('age_test.py'), kwargs: slow, depends: [metastore, metastore_sim, load_client])
test('false alarms', python_test, args: files('false_alarms_test.py'), kwargs: slow,
  depends: [metastore, metastore_sim, descriptors])
test('follow', python_test, args: files('follow_test.py'), kwargs: slow, depends: [metastore, metastore_sim])
test('shrink, traces', python_test, args: files('shrink_test.py'), kwargs: quick, depends: [metastore, metastore_sim])
test('explain', python_test, args: files('explain_test.py'), kwargs: quick, priority: 1,
  depends: [metastore, metastore_sim, load_client])
test('values on disk', python_test, args: files('values_test.py'), kwargs: quick, depends: [metastore, metastore_sim])
test('locks', python_test, args: files('locks_test.py'), kwargs: quick, depends: metastore)
test('h2spec', python_test, args: files('h2spec_test.py'), kwargs: ecosystem, depends: metastore)
test('examples', python_test, args: files('examples_test.py'), kwargs: ecosystem, depends: metastore)
test('gateway clients', python_test, args: files('gateway_clients_test.py'), kwargs: ecosystem, depends: metastore)
test('recovery', python_test, args: files('recovery/recovery_test.py'), kwargs: quick, depends: metastore)
test('raise', python_test, args: files('recovery/raise_test.py'), kwargs: quick, depends: [metastore, metastore_sim])
test('rejoin', python_test, args: files('recovery/rejoin_test.py'), kwargs: slow, priority: 1, depends: metastore)
test('first start', python_test, args: files('recovery/first_start_test.py'), kwargs: slow, depends: metastore)
test('startup', python_test, args: files('recovery/startup_test.py'), kwargs: slow, priority: 1, depends: metastore)
test('archive', python_test, args: files('recovery/archive_test.py'), kwargs: slow, depends: metastore)
test('different data', python_test, args: files('different_data_test.py'), kwargs: quick, depends: metastore)
test('failover', python_test, args: files('failover_test.py'), kwargs: quick, depends: metastore)
test('field', python_test, args: files('field_test.py'), kwargs: quick, depends: metastore)
test('peer changes', python_test, args: files('peer_changes_test.py'), kwargs: quick, depends: metastore)
test('peer names', python_test, args: files('names_test.py'), kwargs: quick, depends: metastore)
test('leader kills', python_test, args: files('leader_kills_test.py'), kwargs: quick, depends: [metastore, load_client])
# Its members have fixed ports, which the system may give to the connections of other tests. So it needs a network
# namespace, or else runs first and alone.
has_namespaces = run_command('sh', '-c', 'unshare --net --mount true', check: false).returncode() == 0
foreach release : ['655dd7b', '7a16fd9', 'f565f3b', '5bf2ccc', '1067928', 'cc935b4', '98d261a', 'f73b91f',
    'a88646c', '208c840']
  test('released data, ' + release, python_test, args: [files('released_test.py'), '--release', release], kwargs: quick,
    is_parallel: has_namespaces, priority: 2, depends: [metastore, metastore_sim])
endforeach
foreach engine : ['lmdb', 'memory']
  env = engines[engine]
  test('start, ' + engine, python_test, args: files('start_test.py'), env: env, kwargs: quick, depends: metastore)
  test('crowd, ' + engine, python_test, args: files('crowd_test.py'), env: env, kwargs: slow,
    depends: [metastore, crowd])
endforeach
