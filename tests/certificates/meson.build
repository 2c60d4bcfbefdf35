# MetaStore's verdicts on drawn certificates against those of Go, as etcd sets it up.
go = find_program('go', required: false)
if go.found()
  certificate_judge = executable('judge', 'judge.cc', dependencies: [tls_dep, cold_dep])
  test('certificates', go, args: ['run', '.', '-cases', '2500', certificate_judge.full_path()],
    workdir: meson.current_source_dir() / 'trials', depends: certificate_judge, suite: 'ecosystem', timeout: 300)
else
  test('certificates', skip, args: 'there is no Go toolchain', suite: 'ecosystem')
endif
