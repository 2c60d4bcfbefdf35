# What `meson install` adds to the two programs: the systemd unit, its user and settings, a unit that can replace
# etcd's, the alert rules, the manual pages and the completion scripts.
prefix = get_option('prefix')
settings = prefix / get_option('sysconfdir') / 'default/metastore'
share = prefix / get_option('datadir') / 'metastore'
unit_paths = {'PROGRAM': prefix / get_option('bindir') / 'metastore', 'SETTINGS': settings, 'SHARE': share}
foreach unit : ['metastore.service', 'metastore-checker.service']
  configure_file(input: unit + '.in', output: unit, configuration: unit_paths,
    install_dir: prefix / 'lib/systemd/system')
endforeach
configure_file(input: 'etcd.service.in', output: 'etcd.service', configuration: unit_paths, install_dir: share)
install_data('helm/metastore/alerts.yaml', 'prepare_directories', install_dir: share)
install_data('sysusers.conf', rename: 'metastore.conf', install_dir: prefix / 'lib/sysusers.d')
meson.add_install_script('install_settings', files('settings'), settings)

# The programs print these files. In a cross build, Meson runs them with the cross file's exe_wrapper.
zsh_functions = prefix == '/usr' ? 'zsh/vendor-completions' : 'zsh/site-functions'
shell_help = []
foreach name, program : {'metastore': metastore, 'metastore-sim': metastore_sim}
  foreach file : [
    [name + '.1', ['help', '-w', 'man'], get_option('mandir') / 'man1'],
    [name, ['completion', 'bash'], get_option('datadir') / 'bash-completion/completions'],
    ['_' + name, ['completion', 'zsh'], get_option('datadir') / zsh_functions],
  ]
    shell_help += custom_target('shell_help_' + file[0], output: file[0], command: [program, file[1]], capture: true,
      install: true, install_dir: file[2])
  endforeach
endforeach
