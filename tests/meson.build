# Stands for tests that this machine cannot build.
skip = find_program('skip')
# ./dev unpacks Debian's etcd under build/.
etcd = find_program(meson.project_source_root() / 'build/etcd/usr/bin/etcd', 'etcd', required: false)
# Members have I/O threads in all other tests (host.py).
no_threads = ['METASTORE_IO_THREADS=0']

subdir('tidy')
subdir('dev')
subdir('engine')
subdir('bench')
subdir('crash')
subdir('docs')
subdir('guards')
subdir('sim')
subdir('integration')
subdir('drill')
subdir('certificates')
subdir('clients')
subdir('packaging')
subdir('console')
