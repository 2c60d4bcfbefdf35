# Real processes with real clients. ./dev unpacks Debian's etcd under build/. The stubs are generated from our protos.
integration = files('etcdctl_session_test.py', 'process_test.py', 'durability_test.py',
  'differential_test.py', 'hostile_test.py', 'metrics_test.py', 'broken_machine_test.py', 'lists_test.py')
metrics_absent = files('metrics_absent.txt')
etcd = find_program(meson.project_source_root() / 'build/etcd/usr/bin/etcd', required: false)
# Debian's own Python, since another one on the path does not see Debian's gRPC module.
grpc_python = find_program('/usr/bin/python3', 'python3')
descriptors = custom_target('descriptors', input: meson.project_source_root() / 'src/core/proto/rpc.proto',
  output: 'rpc.descriptors',
  command: [protoc, '-I', meson.project_source_root() / 'src', '--include_imports', '-o', '@OUTPUT@',
    'core/proto/rpc.proto'])
differential = [python_test.full_path(), integration[3], metastore, descriptors]
foreach name, options : {'gRPC': [], 'JSON': ['--json']}
  test('differential, current etcd by ' + name, grpc_python, suite: 'ecosystem', timeout: 900,
    args: [differential, meson.project_source_root() / 'tests/bench/etcd', '--seeds', '1', '20', options])
endforeach
if have_grpc and etcd.found()
  grpc_client = executable('grpc_client', 'grpc_client.cc', dependencies: [stub_dep, cold_dep], build_by_default: false)
  sessions = files('sessions/kv.txt', 'sessions/txn.txt', 'sessions/compact.txt', 'sessions/cluster.txt',
    'sessions/lease.txt', 'sessions/watch.txt', 'sessions/alarm.txt', 'sessions/auth.txt')
  foreach engine, suite : {'lmdb': 'integration', 'memory': 'slow'}
    test('etcdctl session, ' + engine, python_test, args: [integration[0], metastore, etcd.full_path(), sessions],
      env: ['METASTORE_TEST_ENGINE=' + engine], suite: suite, timeout: 120)
    test('differential, ' + engine, grpc_python, args: [differential, etcd.full_path()],
      env: ['METASTORE_TEST_ENGINE=' + engine], suite: suite, timeout: 180)
    # With the memory engine, the tests that restart a member do not exist.
    foreach name, script : {'cluster': files('cluster_test.py'), 'membership': files('membership_test.py'),
      'snapshots': files('snapshot_test.py')}
      test(name + ', ' + engine, python_test, args: [script, metastore, grpc_client],
        env: ['METASTORE_TEST_ENGINE=' + engine], suite: 'slow', timeout: 180)
    endforeach
    test('process, ' + engine, python_test, args: [integration[1], metastore, grpc_client],
      env: ['METASTORE_TEST_ENGINE=' + engine], suite: suite, timeout: 120)
  endforeach
  test('auth', python_test, args: [files('auth_test.py'), metastore, etcd.full_path()],
    suite: 'integration', timeout: 120)
  test('durability', python_test, args: [integration[2], metastore, etcd.full_path(), grpc_client],
    suite: 'slow', timeout: 120)
  test('tls', python_test, args: [files('tls_test.py'), metastore, grpc_client, load_client], suite: 'integration',
    timeout: 180, priority: 1)
  backup_test = [files('backup_test.py'), metastore, load_client]
  test('backups', python_test, args: backup_test + [etcd.full_path(), '2000'], suite: 'slow', timeout: 300)
  foreach name, tools : {'3.4': etcd.full_path(), '3.7': meson.project_source_root() / 'tests/bench/etcd'}
    test('backups, etcd ' + name, python_test, args: backup_test + [tools, '100000'], suite: 'ecosystem', timeout: 900)
  endforeach
  foreach name, tools : {'3.4': etcd.full_path(), '3.7': meson.project_source_root() / 'tests/bench/etcd'}
    test('conversions, etcd ' + name, python_test, args: [files('conversion_test.py'), metastore, load_client, tools],
      suite: name == '3.4' ? 'slow' : 'ecosystem', timeout: 900)
    test('drift, etcd ' + name, python_test, args: [files('drift_test.py'), metastore, tools],
      suite: name == '3.4' ? 'slow' : 'ecosystem', timeout: 900)
    test('swaps, etcd ' + name, python_test, args: [files('swap_test.py'), metastore, tools], suite: 'ecosystem',
      timeout: 900)
  endforeach
  test('lists', python_test, args: [integration[7], metastore, etcd.full_path(), grpc_client], suite: 'integration',
    timeout: 120)
  test('metrics', python_test, args: [integration[5], metastore, etcd.full_path(), metrics_absent],
    suite: 'integration', timeout: 120)
  test('broken machine', python_test, args: [integration[6], metastore, etcd.full_path(), grpc_client],
    suite: 'slow', timeout: 180)
else
  test('beside etcd and with gRPC', skip, args: 'they need the package libgrpc++-dev and build/etcd',
    suite: 'integration')
endif
test('large answers', grpc_python, suite: 'slow', timeout: 180,
  args: [python_test.full_path(), files('large_answers_test.py'), metastore, descriptors])
test('hostile', python_test, args: [integration[4], metastore, load_client], suite: 'slow', timeout: 180)
test('backpressure', python_test, args: [files('backpressure_test.py'), metastore, load_client], suite: 'slow',
  timeout: 180)
test('memory', python_test, args: [files('memory_test.py'), metastore, load_client], suite: 'slow', timeout: 600)
test('memory campaign', python_test, args: [files('memory_campaign_test.py'), metastore, '--mebibytes', '128'],
  suite: 'slow', timeout: 300)
test('hostile peers', python_test, args: [files('hostile_peer_test.py'), metastore, load_client], suite: 'slow',
  timeout: 180)
test('reserves', python_test, args: [files('reserves_test.py'), metastore], suite: 'slow', timeout: 180)
test('accounting', python_test, args: [files('accounting_test.py'), metastore], suite: 'integration', timeout: 300)
test('undo', python_test, args: [files('undo/undo_test.py'), metastore, etcd.found() ? etcd.full_path() : ''],
  suite: 'integration', timeout: 180)
test('undo under Kubernetes', python_test, args: [files('undo/apiserver_test.py'), metastore], suite: 'ecosystem',
  timeout: 600)
test('flags', python_test, args: [files('flags_test.py'), metastore], suite: 'integration', timeout: 180)
test('container', python_test, args: [files('container_test.py'), metastore, metastore_sim], suite: 'integration',
  timeout: 180)
test('command line', python_test, args: [files('command_line_test.py'), metastore, metastore_sim],
  suite: 'integration', timeout: 180)
test('http', python_test, args: [files('http_test.py'), metastore], suite: 'integration', timeout: 300)
test('traces', python_test, args: [files('trace_test.py'), metastore, metastore_sim, load_client], suite: 'slow',
  timeout: 180)
test('shrink', python_test, args: [files('shrink_test.py'), metastore, metastore_sim], suite: 'integration',
  timeout: 120)
test('explain', python_test, args: [files('explain_test.py'), metastore, metastore_sim, load_client],
  suite: 'integration', timeout: 300)
test('values on disk', python_test, args: [files('values_test.py'), metastore, metastore_sim], suite: 'integration',
  timeout: 180)
test('locks', python_test, args: [files('locks_test.py'), metastore], suite: 'integration', timeout: 180)
test('h2spec', python_test, args: [files('h2spec_test.py'), metastore], suite: 'ecosystem', timeout: 600)
test('examples', python_test, args: [files('examples_test.py'), metastore], suite: 'ecosystem', timeout: 900)
test('gateway clients', python_test, args: [files('gateway_clients_test.py'), metastore],
  suite: 'ecosystem', timeout: 900)
test('recovery', python_test, args: [files('recovery/recovery_test.py'), metastore], suite: 'integration', timeout: 180)
test('rejoin', python_test, args: [files('recovery/rejoin_test.py'), metastore], suite: 'slow', timeout: 300,
  priority: 1)
test('startup', python_test, args: [files('recovery/startup_test.py'), metastore], suite: 'slow', timeout: 300,
  priority: 1)
test('archive', python_test, args: [files('recovery/archive_test.py'), metastore], suite: 'slow', timeout: 300)
test('failover', python_test, args: [files('failover_test.py'), metastore], suite: 'integration', timeout: 60)
test('field', python_test, args: [files('field_test.py'), metastore], suite: 'integration', timeout: 120)
test('peer changes', python_test, args: [files('peer_changes_test.py'), metastore], suite: 'integration', timeout: 120)
test('peer names', python_test, args: [files('names_test.py'), metastore], suite: 'integration', timeout: 60)
test('leader kills', python_test, args: [files('leader_kills_test.py'), metastore, load_client], suite: 'integration',
  timeout: 180)
# First and alone: its members have fixed ports, which the system may give to the connections of other tests.
foreach release : ['655dd7b', '7a16fd9', 'f565f3b', '5bf2ccc', '1067928']
  test('released data, ' + release, python_test, suite: 'integration', timeout: 180, is_parallel: false, priority: 2,
    args: [files('released_test.py'), metastore, metastore_sim, files('released' / release + '.tar.xz')])
endforeach
foreach engine : ['lmdb', 'memory']
  test('start, ' + engine, python_test, args: [files('start_test.py'), metastore],
    env: ['METASTORE_TEST_ENGINE=' + engine], suite: 'integration', timeout: 180)
endforeach
crowd = executable('crowd', 'crowd.cc', include_directories: root_inc,
  dependencies: [api_dep, script_dep, openssl_dep, cold_dep], build_by_default: false)
foreach engine : ['lmdb', 'memory']
  test('crowd, ' + engine, python_test, args: [files('crowd_test.py'), metastore, crowd],
    env: ['METASTORE_TEST_ENGINE=' + engine], suite: 'slow', timeout: 180)
endforeach
