host_lib = static_library('host', 'host.cc', 'turn_times.cc',
  include_directories: root_inc, dependencies: replica_dep)
host_dep = declare_dependency(link_with: host_lib, include_directories: root_inc, dependencies: replica_dep)
