# The simulated outside world. The tests of storage and of the network run on it, too.
sim_world_lib = static_library('sim_world',
  'file_image.cc', 'files_sim.cc', 'loop_sim.cc', 'network_sim.cc', 'trace_log.cc', 'world.cc',
  include_directories: root_inc)
sim_world_dep = declare_dependency(link_with: sim_world_lib, dependencies: base_dep)
