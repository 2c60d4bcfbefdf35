# Asio is used header-only (Debian's libboost-dev, any version): no Boost library is linked.
asio_dep = dependency('boost').as_system().partial_dependency(compile_args: true, includes: true)

# The link to the peers. The simulator uses it too.
peer_lib = static_library('peer',
  'peer/health_exchange.cc', 'peer/incoming_connection.cc', 'peer/outgoing_connection.cc', 'peer/peer_acceptor.cc',
  'peer/peer_address.cc', 'peer/peer_channel.cc', 'peer/peer_codec.cc', 'peer/peer_directory.cc', 'peer/peer_frame.cc',
  'peer/peer_inquiry.cc', 'peer/peer_link.cc', 'peer/peer_reversal.cc', 'peer/url_match.cc', 'peer/waiting_port.cc',
  include_directories: root_inc, dependencies: replica_dep)
peer_dep = declare_dependency(link_with: peer_lib, include_directories: root_inc, dependencies: replica_dep)

if part != 'pure'
  cares_dep = dependency('libcares').as_system()
  net_lib = static_library('net',
    'connection_asio.cc', 'descriptors_posix.cc', 'io_threads_asio.cc', 'loop_asio.cc', 'names_asio.cc',
    'network_asio.cc', 'poller_asio.cc', 'search_domains_posix.cc', 'signals_asio.cc', 'worker_asio.cc',
    include_directories: root_inc, dependencies: [asio_dep, cares_dep, threads_dep])
  net_dep = declare_dependency(link_with: net_lib, dependencies: [base_dep, asio_dep, cares_dep, threads_dep])

  openssl_dep = dependency('openssl', version: '>=3').as_system()
  tls_lib = static_library('tls',
    'tls/certificate_check_openssl.cc', 'tls/certificate_form_openssl.cc', 'tls/certificate_names_openssl.cc',
    'tls/pem_openssl.cc', 'tls/revocations_openssl.cc', 'tls/self_signed_openssl.cc', 'tls/tls_connection_openssl.cc',
    'tls/tls_context_openssl.cc', 'tls/tls_handshake_openssl.cc', 'tls/tls_network_openssl.cc',
    'tls/tls_input_openssl.cc', 'tls/tls_output_openssl.cc', 'tls/trust_review_openssl.cc',
    'tls/address_check_posix.cc',
    include_directories: root_inc, dependencies: [base_dep, openssl_dep])
  tls_dep = declare_dependency(link_with: tls_lib, dependencies: [base_dep, openssl_dep, threads_dep])
endif
worker_test_source = files('io_threads_test.cc', 'worker_test.cc')
if part == 'all' or part == 'checked'
  test('net', executable('net_test', worker_test_source, 'peer/health_exchange_test.cc',
    'loop_test.cc', 'names_test.cc', 'network_test.cc', 'peer/peer_acceptor_test.cc', 'peer/peer_frame_test.cc',
    'peer/url_match_test.cc',
    'peer/peer_inquiry_test.cc', 'peer/peer_link_asio_test.cc', 'peer/peer_link_test.cc',
    'peer/peer_process_test.cc', 'peer/ping_tracker_test.cc',
    'peer/peer_channel_test.cc', 'peer/peer_reversal_test.cc', 'peer/waiting_port_test.cc', 'tls/tls_network_test.cc',
    dependencies: [peer_dep, net_dep, tls_dep, sim_world_dep, doctest_dep]), suite: 'unit', timeout: 120)
endif
