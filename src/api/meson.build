# The tables of schema.h, from protoc's descriptors.
schema_protos = files('../core/proto/auth.proto', '../core/proto/election.proto', '../core/proto/health.proto',
  '../core/proto/lock.proto', '../core/proto/mvcc.proto', '../core/proto/rpc.proto')
descriptors = custom_target('descriptors', output: 'descriptors.pb', depend_files: schema_protos,
  command: [protoc, '-I', meson.project_source_root() / 'src', '--include_imports', '--descriptor_set_out=@OUTPUT@',
    'core/proto/election.proto', 'core/proto/health.proto', 'core/proto/lock.proto'])
schema_tables = custom_target('schema_tables', input: ['schema_tables.py', descriptors], output: 'schema_tables.cc',
  command: [python, '@INPUT@', '@OUTPUT@'])

api_lib = static_library('api', schema_tables,
  'call_counts.cc', 'call_table.cc', 'client_connection.cc', 'gateway.cc', 'grpc.cc', 'gzip.cc', 'health.cc',
  'http1_exchanges.cc', 'http1_session.cc', 'http2_calls.cc', 'http2_client.cc', 'http2_exchanges.cc',
  'http2_session.cc', 'http2_session_grpc.cc', 'http2_session_http.cc', 'http_access.cc', 'http_call.cc',
  'http_exchange.cc', 'http_message.cc', 'json_gateway.cc', 'json_reader.cc', 'json_scanner.cc', 'json_writer.cc',
  'key_call.cc', 'key_request.cc', 'lock_recipes.cc', 'lock_service.cc', 'memory_budget.cc', 'read_scheduler.cc',
  'request_head.cc', 'rpc.cc', 'store_messages.cc', 'web_socket.cc',
  include_directories: root_inc, dependencies: [base_dep, absl_dep, nghttp2_dep, zlib_dep])
api_dep = declare_dependency(link_with: api_lib, dependencies: [base_dep, kv_dep, absl_dep, nghttp2_dep, zlib_dep])

if part != 'threads'
  subdir('testing')
  test('api', executable('api_test',
    'budget_test.cc', 'call_counts_test.cc', 'deadlines_test.cc', 'fairness_test.cc', 'gateway_test.cc', 'grpc_test.cc',
    'health_test.cc', 'hostile_bytes_test.cc', 'http1_session_test.cc', 'http2_client_test.cc', 'http2_limits_test.cc',
    'http2_exchanges_test.cc', 'http2_session_test.cc', 'http_call_test.cc', 'lock_service_test.cc',
    dependencies: [api_dep, doctest_dep], link_with: api_testing_lib), suite: 'unit', timeout: 120)
endif
