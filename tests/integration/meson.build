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
differential = [integration[3], metastore, descriptors]
foreach name, options : {'gRPC': [], 'JSON': ['--json']}
  test('differential, current etcd by ' + name, grpc_python, suite: 'ecosystem', timeout: 900,
    args: [differential, meson.project_source_root() / 'tests/bench/etcd', '--seeds', '1', '20', options])
endforeach
if have_grpc and etcd.found()
  # Not optimized: gRPC's headers compile slowly, and these programs do little work.
  plain_client = {'dependencies': stub_dep, 'build_by_default': false,
    'override_options': ['optimization=0', 'debug=false']}
  grpc_client = executable('grpc_client', 'grpc_client.cc', kwargs: plain_client)
  list_client = executable('list_client', 'list_client.cc', kwargs: plain_client)
  sessions = files('sessions/kv.txt', 'sessions/txn.txt', 'sessions/compact.txt', 'sessions/cluster.txt',
    'sessions/lease.txt', 'sessions/watch.txt', 'sessions/alarm.txt', 'sessions/auth.txt')
  foreach engine : ['lmdb', 'memory']
    test('etcdctl session, ' + engine, python, args: [integration[0], metastore, etcd.full_path(), sessions],
      env: ['METASTORE_TEST_ENGINE=' + engine], suite: 'integration', timeout: 120)
    test('differential, ' + engine, grpc_python, args: [differential, etcd.full_path()],
      env: ['METASTORE_TEST_ENGINE=' + engine], suite: 'integration', timeout: 180)
    # With the memory engine, the tests that restart a member are skipped.
    foreach name, script : {'cluster': files('cluster_test.py'), 'membership': files('membership_test.py'),
      'snapshots': files('snapshot_test.py')}
      test(name + ', ' + engine, python, args: [script, metastore, grpc_client],
        env: ['METASTORE_TEST_ENGINE=' + engine], suite: 'integration', timeout: 180)
    endforeach
    test('process, ' + engine, python, args: [integration[1], metastore, grpc_client],
      env: ['METASTORE_TEST_ENGINE=' + engine], suite: 'integration', timeout: 120)
  endforeach
  test('auth', python, args: [files('auth_test.py'), metastore, etcd.full_path()], suite: 'integration', timeout: 120)
  test('durability', python, args: [integration[2], metastore, etcd.full_path(), grpc_client], suite: 'integration',
    timeout: 120)
  test('tls', python, args: [files('tls_test.py'), metastore, grpc_client, load_client], suite: 'integration',
    timeout: 180, priority: 1)
  backup_test = [files('backup_test.py'), metastore, load_client]
  test('backups', python, args: backup_test + [etcd.full_path(), '2000'], suite: 'integration', timeout: 300)
  foreach name, tools : {'3.4': etcd.full_path(), '3.7': meson.project_source_root() / 'tests/bench/etcd'}
    test('backups, etcd ' + name, python, args: backup_test + [tools, '100000'], suite: 'ecosystem', timeout: 900)
  endforeach
  test('lists', python, args: [integration[7], metastore, etcd.full_path(), list_client], suite: 'integration',
    timeout: 120)
  test('metrics', python, args: [integration[5], metastore, etcd.full_path(), metrics_absent], suite: 'integration',
    timeout: 120)
  test('broken machine', python, args: [integration[6], metastore, etcd.full_path(), grpc_client],
    suite: 'integration', timeout: 180)
endif
test('hostile', python, args: [integration[4], metastore, load_client], suite: 'integration', timeout: 180)
test('hostile peers', python, args: [files('hostile_peer_test.py'), metastore, load_client], suite: 'integration',
  timeout: 180)
test('flags', python, args: [files('flags_test.py'), metastore], suite: 'integration', timeout: 180)
test('http', python, args: [files('http_test.py'), metastore], suite: 'integration', timeout: 300)
test('traces', python, args: [files('trace_test.py'), metastore, metastore_sim, load_client], suite: 'integration',
  timeout: 180)
test('locks', python, args: [files('locks_test.py'), metastore], suite: 'integration', timeout: 180)
test('examples', python, args: [files('examples_test.py'), metastore], suite: 'ecosystem', timeout: 900)
test('gateway clients', python, args: [files('gateway_clients_test.py'), metastore], suite: 'ecosystem', timeout: 900)
test('peer names', python, args: [files('names_test.py'), metastore], suite: 'integration', timeout: 60)
test('leader kills', python, args: [files('leader_kills_test.py'), metastore, load_client], suite: 'integration',
  timeout: 180)
# First and alone: its members have fixed ports, which the system may give to the connections of other tests.
test('released data', python, args: [files('released_test.py'), metastore, files('released/655dd7b.tar.xz')],
  suite: 'integration', timeout: 180, is_parallel: false, priority: 2)
foreach engine : ['lmdb', 'memory']
  test('start, ' + engine, python, args: [files('start_test.py'), metastore],
    env: ['METASTORE_TEST_ENGINE=' + engine], suite: 'integration', timeout: 180)
endforeach
crowd = executable('crowd', 'crowd.cc', include_directories: root_inc, dependencies: [api_dep, script_dep, openssl_dep],
  build_by_default: false)
foreach engine : ['lmdb', 'memory']
  test('crowd, ' + engine, python, args: [files('crowd_test.py'), metastore, crowd],
    env: ['METASTORE_TEST_ENGINE=' + engine], suite: 'integration', timeout: 180)
endforeach
