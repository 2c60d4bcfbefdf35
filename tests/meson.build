# Stands for tests that this machine cannot build.
skip = find_program('skip')
# ./dev unpacks Debian's etcd under build/.
etcd = find_program(meson.project_source_root() / 'build/etcd/usr/bin/etcd', 'etcd', required: false)

subdir('tidy')
subdir('dev')
subdir('docs')
subdir('engine')
subdir('bench')
subdir('crash')
subdir('guards')
subdir('sim')
subdir('integration')
subdir('drill')
subdir('certificates')
subdir('clients')
subdir('packaging')
subdir('console')

foreach tool : ['etcdctl', 'curl', 'openssl', 'strace']
  if not find_program(tool, required: false).found()
    left_out += 'integration'
    test('integration tests with ' + tool, skip, args: 'it is not on the path', suite: 'unit')
  endif
endforeach
