# Asio is used header-only (Debian's libboost-dev, any version): no Boost library is linked.
asio_dep = dependency('boost').as_system().partial_dependency(compile_args: true, includes: true)

# The link to the peers. The simulator uses it too.
peer_lib = static_library('peer',
  'incoming_connection.cc', 'peer_acceptor.cc', 'peer_address.cc', 'peer_channel.cc', 'peer_codec.cc', 'peer_frame.cc',
  'peer_inquiry.cc', 'peer_link.cc',
  include_directories: root_inc, dependencies: [replica_dep, xxhash_dep])
peer_dep = declare_dependency(link_with: peer_lib, include_directories: root_inc, dependencies: replica_dep)

if part != 'pure'
  cares_dep = dependency('libcares').as_system()
  net_lib = static_library('net',
    'connect_asio.cc', 'connection_asio.cc', 'descriptors_posix.cc', 'loop_asio.cc', 'names_asio.cc',
    'network_asio.cc', 'signals_asio.cc', 'worker_asio.cc',
    include_directories: root_inc, dependencies: [asio_dep, cares_dep, threads_dep])
  net_dep = declare_dependency(link_with: net_lib, dependencies: [base_dep, asio_dep, cares_dep, threads_dep])

  openssl_dep = dependency('openssl', version: '>=3').as_system()
  tls_lib = static_library('tls',
    'self_signed_openssl.cc', 'tls_connection_openssl.cc', 'tls_context_openssl.cc', 'tls_handshake_openssl.cc',
    'tls_network_openssl.cc', 'pem_openssl.cc',
    include_directories: root_inc, dependencies: [base_dep, openssl_dep])
  tls_dep = declare_dependency(link_with: tls_lib, dependencies: [base_dep, openssl_dep])

  test('worker', executable('worker_test', 'worker_test.cc', dependencies: [net_dep, doctest_dep]),
    suite: part == 'threads' ? 'threads' : 'unit')
endif
# These run on the simulated network, which is built later.
tls_test_source = files('tls_network_test.cc')
peer_link_test_source = files('peer_acceptor_test.cc', 'peer_inquiry_test.cc', 'peer_link_test.cc')
if part == 'all' or part == 'checked'
  test('net', executable('net_test', 'loop_test.cc', 'network_test.cc',
    dependencies: [net_dep, doctest_dep]), suite: 'unit')
  test('names', executable('names_test', 'names_test.cc', dependencies: [net_dep, doctest_dep]), suite: 'unit')
  test('peer', executable('peer_test', 'peer_frame_test.cc', 'peer_link_asio_test.cc',
    dependencies: [peer_dep, net_dep, doctest_dep]), suite: 'unit')
endif
