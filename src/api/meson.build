# The tables of schema.h, from protoc's descriptors.
schema_protos = files('../core/proto/auth.proto', '../core/proto/election.proto', '../core/proto/health.proto',
  '../core/proto/lock.proto', '../core/proto/mvcc.proto', '../core/proto/rpc.proto')
descriptors = custom_target('descriptors', output: 'descriptors.pb', depend_files: schema_protos,
  command: [protoc, '-I', meson.project_source_root() / 'src', '--include_imports', '--descriptor_set_out=@OUTPUT@',
    'core/proto/election.proto', 'core/proto/health.proto', 'core/proto/lock.proto'])
schema_tables = custom_target('schema_tables', input: ['json/schema_tables.py', descriptors],
  output: 'schema_tables.cc', command: [python, '@INPUT@', '@OUTPUT@'])

# A library of its own, so that a change of the page compiles nothing else.
console_page = []
foreach name : ['bytes.js', 'chart.js', 'client.js', 'cluster.js', 'cluster_view.js', 'console.css',
  'difference.js', 'dom.js', 'format.js', 'icon.svg', 'index.html', 'key_view.js', 'lease_views.js',
  'levels.js', 'load_view.js', 'main.js', 'protobuf.js', 'refresh.js', 'tree_view.js', 'treemap.js',
  'value.js', 'watch_view.js']
  console_page += files('console/page' / name)
endforeach
console_files_lib = static_library('console_files', include_directories: root_inc, dependencies: cold_dep,
  sources: custom_target('console_files', input: ['console/embed_files.py', console_page], output: 'console_files.cc',
    command: [python, '@INPUT@', '@OUTPUT@']))

api_lib = static_library('api', schema_tables,
  'accounting/labels.cc', 'accounting/ledger.cc', 'accounting/page_call.cc', 'accounting/rates.cc',
  'accounting/tally.cc', 'http/query.cc',
  'call_counts.cc', 'call_table.cc', 'client_connection.cc', 'gateway.cc', 'health.cc', 'memory_budget.cc',
  'read_scheduler.cc', 'stalled_clients.cc', 'store_messages.cc', 'grpc/grpc.cc', 'grpc/gzip.cc', 'grpc/http2_calls.cc',
  'grpc/http2_client.cc', 'grpc/rpc.cc', 'http/http1_exchanges.cc', 'http/http1_session.cc', 'http/http2_exchanges.cc',
  'http/http2_session.cc', 'http/http2_session_grpc.cc', 'http/http2_session_http.cc',
  'http/http2_session_room.cc', 'http/http_access.cc',
  'http/http_call.cc', 'http/http_exchange.cc', 'http/http_message.cc', 'http/request_head.cc', 'http/web_socket.cc',
  'http2/frame_parser.cc', 'http2/header_decoder.cc', 'http2/header_encoder.cc', 'http2/huffman.cc',
  'http2/transport.cc', 'http2/transport_input.cc',
  'json/json_gateway.cc', 'json/json_reader.cc', 'json/json_scanner.cc', 'json/json_writer.cc', 'keys/key_call.cc',
  'keys/key_request.cc', 'locks/lock_recipes.cc', 'locks/lock_service.cc', 'console/console.cc',
  include_directories: root_inc, dependencies: [base_dep, absl_dep, nghttp2_dep, zlib_dep],
  link_whole: console_files_lib, override_options: 'unity_size=64')
api_dep = declare_dependency(link_with: api_lib, dependencies: [base_dep, kv_dep, absl_dep, nghttp2_dep, zlib_dep])

if part == 'all' or part == 'checked'
  subdir('testing')
  test('api', executable('api_test',
    'budget_test.cc', 'call_counts_test.cc', 'deadlines_test.cc', 'fairness_test.cc', 'gateway_test.cc',
    'health_test.cc', 'grpc/grpc_test.cc', 'grpc/http2_client_test.cc', 'http/hostile_bytes_test.cc',
    'http/http1_session_test.cc', 'http/http2_exchanges_test.cc', 'http/http2_limits_test.cc',
    'http/http2_session_test.cc', 'http/http_call_test.cc', 'locks/lock_service_test.cc',
    'accounting/ledger_test.cc', 'http2/header_decoder_test.cc', 'http2/transport_test.cc',
    dependencies: [api_dep, doctest_dep], link_with: api_testing_lib), suite: 'unit', timeout: 120)
endif
