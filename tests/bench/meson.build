# The load generators of ./dev bench, and a smoke test of the benchmark that is too short to measure anything.
load_client = executable('load_client', 'load_client.cc', include_directories: root_inc,
  dependencies: [load_dep, script_dep, allocator_dep], build_by_default: false)
kubernetes_client = executable('kubernetes_client', 'kubernetes_client.cc', include_directories: root_inc,
  dependencies: [api_dep, script_dep, openssl_dep], build_by_default: false)
floor_server = executable('floor_server', 'floor_server.cc', include_directories: root_inc,
  dependencies: [api_dep, net_dep, tls_dep, storage_posix_dep, script_dep, allocator_dep], build_by_default: false)
slow_disk = executable('slow_disk', 'slow_disk.cc', dependencies: threads_dep, build_by_default: false)
if part != 'all'
  subdir_done()
endif
test('bench rounds', python_test, args: files('calibration_test.py'), suite: 'unit')
test('bench failures', python_test, args: files('failures_test.py'), suite: 'unit')
test('bench noise', python_test, args: files('noise_test.py'), suite: 'unit')
test('bench smoke, sweep', python_test, args: files('sweep_test.py'), depends: [metastore, floor_server],
  suite: 'ecosystem', timeout: 900)
test('training', python_test, suite: 'slow', timeout: 120,
  depends: [metastore, load_client, kubernetes_client, floor_server],
  args: [files('training.py'), meson.project_build_root(), '--smoke'])
if etcd.found()
  test('bench smoke', python_test, suite: 'slow', timeout: 240, depends: [floor_server, slow_disk],
    args: [files('bench.py'), metastore, etcd.full_path(), load_client, '--smoke',
      '--json=' + meson.current_build_dir() / 'smoke.json'])
  test('bench smoke, Kubernetes', python_test, suite: 'slow', timeout: 180, depends: [kubernetes_client, slow_disk],
    args: [files('bench.py'), metastore, etcd.full_path(), load_client, 'kubernetes', '--smoke',
      '--json=' + meson.current_build_dir() / 'smoke_kubernetes.json'])
  test('bench smoke, field', python_test, suite: 'ecosystem', timeout: 300, depends: slow_disk,
    args: [files('bench.py'), metastore, metastore, load_client, 'field', '--smoke',
      '--json=' + meson.current_build_dir() / 'smoke_field.json'])
  test('bench smoke, a large store', python_test, suite: 'ecosystem', timeout: 300, depends: kubernetes_client,
    args: [files('bench.py'), metastore, etcd.full_path(), load_client, 'store', '--smoke',
      '--json=' + meson.current_build_dir() / 'smoke_store.json'])
else
  test('bench smoke', skip, args: 'it needs etcd', suite: 'slow')
endif
