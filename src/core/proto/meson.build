# etcd's protobuf messages, generated and compiled once, without warnings and debug information. The request path
# has codecs of its own, so they are not optimised.
proto_names = ['auth', 'election', 'health', 'lock', 'mvcc', 'raft', 'raft_internal', 'rpc']
proto_sources = []
proto_headers = []
proto_files = ['stored.proto']
foreach name : proto_names
  generated = custom_target(name + '_pb',
    input: name + '.proto',
    output: ['@BASENAME@.pb.cc', '@BASENAME@.pb.h'],
    command: [protoc, '-I', meson.project_source_root() / 'src', '--cpp_out', meson.project_build_root() / 'src',
      'core/proto' / name + '.proto'])
  proto_sources += generated
  proto_headers += generated[1]
  proto_files += name + '.proto'
endforeach
# The field numbers for those codecs, because protoc's headers are slow to compile. It is written when the build is
# configured, so no target has to depend on it.
configure_file(input: ['field_numbers.py'] + proto_files, output: 'field_numbers.h', capture: true,
  command: [python, '@INPUT@'])
proto_lib = static_library('proto', proto_sources, include_directories: root_inc, dependencies: protobuf_dep,
  override_options: ['optimization=0', 'unity=off', 'werror=false', 'warning_level=0', 'debug=false'])
proto_dep = declare_dependency(link_with: proto_lib, sources: proto_headers, include_directories: root_inc,
  dependencies: protobuf_dep)

# Client stubs, for tools and tests outside the core. They need gRPC's C++ library, which the product does not use.
grpc_dep = dependency('grpc++', required: false)
grpc_plugin = find_program('grpc_cpp_plugin', required: false)
have_grpc = part == 'all' and grpc_dep.found() and grpc_plugin.found()
if have_grpc
  stub = custom_target('rpc_grpc_pb', input: 'rpc.proto', output: ['@BASENAME@.grpc.pb.cc', '@BASENAME@.grpc.pb.h'],
    command: [protoc, '-I', meson.project_source_root() / 'src', '--plugin=protoc-gen-grpc=' + grpc_plugin.full_path(),
      '--grpc_out', meson.project_build_root() / 'src', 'core/proto/rpc.proto'])
  stub_dep = declare_dependency(sources: stub, dependencies: [proto_dep, grpc_dep.as_system()])
endif
