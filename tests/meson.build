# Stands for tests that this machine cannot build.
skip = find_program('skip')

subdir('tidy')
subdir('dev')
subdir('docs')
subdir('engine')
subdir('bench')
subdir('crash')
subdir('guards')
subdir('sim')
subdir('integration')
subdir('clients')
subdir('packaging')
