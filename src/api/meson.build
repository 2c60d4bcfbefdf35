# The tables of schema.h, from protoc's descriptors.
schema_protos = files('../core/proto/auth.proto', '../core/proto/election.proto', '../core/proto/health.proto',
  '../core/proto/lock.proto', '../core/proto/mvcc.proto', '../core/proto/rpc.proto')
descriptors = custom_target('descriptors', output: 'descriptors.pb', depend_files: schema_protos,
  command: [protoc, '-I', meson.project_source_root() / 'src', '--include_imports', '--descriptor_set_out=@OUTPUT@',
    'core/proto/election.proto', 'core/proto/health.proto', 'core/proto/lock.proto'])
schema_tables = custom_target('schema_tables', input: ['grpc/schema_tables.py', descriptors],
  output: 'schema_tables.cc', command: [python, '@INPUT@', '@OUTPUT@'])

# A library of its own, so that a change of the page compiles nothing else.
console_page = []
foreach name : ['bytes.js', 'chart.js', 'client.js', 'cluster.js', 'cluster_view.js', 'console.css',
  'difference.js', 'dom.js', 'format.js', 'icon.svg', 'index.html', 'key_view.js', 'lease_views.js',
  'levels.js', 'load_view.js', 'login.js', 'main.js', 'place.js', 'protobuf.js', 'refresh.js', 'restore_points.js',
  'tree_view.js', 'treemap.js', 'undo.js', 'undo_view.js', 'value.js', 'watch_view.js']
  console_page += files('console/page' / name)
endforeach
console_files_lib = static_library('console_files', include_directories: root_inc, dependencies: cold_dep,
  sources: custom_target('console_files', input: ['console/embed_files.py', console_page], output: 'console_files.cc',
    command: [python, '@INPUT@', '@OUTPUT@']))

api_lib = static_library('api', schema_tables,
  'accounting/labels.cc', 'accounting/ledger.cc', 'accounting/rates.cc', 'accounting/tally.cc', 'calls/call_counts.cc',
  'calls/call_table.cc', 'calls/logged_request.cc',
  'calls/log_queue.cc', 'calls/memory_budget.cc', 'calls/store_messages.cc',
  'client_connection.cc', 'evictions.cc', 'gateway.cc',
  'grpc/grpc.cc', 'grpc/gzip.cc', 'grpc/rpc.cc', 'http/http1_session.cc', 'http/http_message.cc', 'http/query.cc',
  'http/web_socket.cc', 'http1_exchanges.cc', 'http2/frame_parser.cc', 'http2/header_decoder.cc',
  'http2/header_encoder.cc', 'http2/http2_calls.cc', 'http2/http2_client.cc', 'http2/http2_exchanges.cc',
  'http2/http2_session.cc', 'http2/huffman.cc', 'http2/outgoing_body.cc', 'http2/request_head.cc',
  'http2/reservations.cc', 'http2/transport.cc', 'json/json_gateway.cc',
  'json/json_reader.cc', 'json/json_scanner.cc', 'json/json_writer.cc',
  'keys/event_writer.cc', 'keys/key_call.cc', 'keys/key_request.cc',
  'locks/lock_recipes.cc', 'locks/lock_service.cc', 'routes/console.cc', 'routes/health.cc', 'routes/http_access.cc',
  'routes/http_call.cc', 'routes/http_exchange.cc', 'routes/page_call.cc', 'socket_queues.cc',
  include_directories: root_inc, dependencies: [base_dep, absl_dep, nghttp2_dep, zlib_dep],
  link_whole: console_files_lib, override_options: 'unity_size=64')
api_dep = declare_dependency(link_with: api_lib, dependencies: [base_dep, kv_dep, absl_dep, nghttp2_dep, zlib_dep])

if part == 'all' or part == 'checked'
  subdir('testing')
  test('api', executable('api_test',
    'accounting/ledger_test.cc', 'budget_test.cc', 'calls/call_counts_test.cc',
  'calls/log_queue_test.cc', 'deadlines_test.cc', 'fairness_test.cc',
    'gateway_test.cc', 'grpc/grpc_test.cc', 'hostile_bytes_test.cc', 'http/http1_session_test.cc',
    'http2/header_decoder_test.cc', 'http2/http2_client_test.cc', 'http2/http2_exchanges_test.cc',
    'http2/http2_limits_test.cc', 'http2/http2_session_test.cc', 'http2/transport_test.cc',
    'locks/lock_service_test.cc', 'routes/health_test.cc', 'routes/http_access_test.cc', 'routes/http_call_test.cc',
    dependencies: [api_dep, doctest_dep], link_with: api_testing_lib), suite: 'unit', timeout: 120)
endif
