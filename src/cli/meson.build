cli_lib = static_library('cli',
  'absent_flags.cc', 'arguments.cc', 'command_line.cc', 'completion.cc', 'help.cc', 'parser.cc', 'table.cc',
  'values.cc',
  include_directories: root_inc, dependencies: cold_dep)
cli_dep = declare_dependency(link_with: [cli_lib, base_lib])
