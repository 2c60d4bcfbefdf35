#include "api/keys/key_call.h"

#include <cstdint>
#include <optional>
#include <vector>

#include "api/grpc/schema.h"
#include "api/json/json_gateway.h"
#include "api/json/json_writer.h"

namespace metastore::api {
namespace {

using KeyKind = KeyRequest::Kind;

StoreRequest store_request_for(const KeyRequest& request, BytesView value) {
  if (request.kind == KeyKind::get || request.kind == KeyKind::list) return range_request(request.keys, request.range);
  if (request.kind == KeyKind::watch) return watch_request(request.keys, request.start.revision, true);
  StoreRequest change =
      request.kind == KeyKind::put ? put_request(request.keys.key, value, request.lease) : delete_request(request.keys);
  std::vector<Condition> conditions;
  if (request.if_match) conditions.push_back(*request.if_match);
  if (request.if_none_match) conditions.push_back(*request.if_none_match);
  return conditions.empty() ? change : txn_request(conditions, {change});
}

bool is_met(const std::optional<Condition>& condition, std::int64_t revision) {
  return !condition || (condition->revision == revision) == (condition->is == Condition::Is::equal);
}

std::string etag_line(std::int64_t revision) { return header_line("ETag", '"' + std::to_string(revision) + '"'); }

HttpResponse key_missing() {
  return KeyCall::error_response({StatusCode::not_found, std::string(text(ErrorCode::key_not_found))});
}

HttpResponse precondition_failed() {
  return KeyCall::error_response(
      {StatusCode::failed_precondition, "the key's revision does not meet the precondition", 412});
}

/// Errors for which HTTP has a more exact status than their gRPC code gives.
constexpr std::pair<ErrorCode, int> exact_statuses[] = {
    {ErrorCode::user_empty, 401},        {ErrorCode::auth_failed, 401}, {ErrorCode::auth_old_revision, 401},
    {ErrorCode::no_password_user, 401},  {ErrorCode::compacted, 410},   {ErrorCode::request_too_large, 413},
    {ErrorCode::too_many_requests, 429},
};

}  // namespace

KeyCall::KeyCall(KeyRequest request, BytesView value)
    : request_(std::move(request)), store_request_(store_request_for(request_, value)) {}

Result<bool, GrpcStatus> KeyCall::write(BytesView fields, bool ends_message, HttpResponse& response,
                                        std::size_t bytes_max) {
  if (request_.kind == KeyKind::watch) {
    const Result<bool> is_finished = events_.write(fields, ends_message, response.body, bytes_max);
    if (!is_finished) return status_of(is_finished.error());
    response.content_type = "text/event-stream";
    response.headers = "Cache-Control: no-cache\r\n";
    return is_finished.value();
  }
  if (request_.kind == KeyKind::list) {
    write_lines(fields, response);
  } else {
    response = request_.kind == KeyKind::get ? value_response(fields) : change_response(fields);
  }
  if (const HeaderView header = header_of(fields); !header.encoded.empty()) {
    const std::int64_t revision = request_.range.revision != 0 ? request_.range.revision : header.revision;
    response.headers += header_line("Metastore-Revision", std::to_string(revision)) + "Cache-Control: no-cache\r\n";
  }
  return true;
}

HttpResponse KeyCall::value_response(BytesView message) const {
  const std::vector<KeyValueView> kvs = kvs_of(message);
  if (kvs.empty()) return key_missing();
  const std::int64_t revision = kvs.front().mod_revision;
  if (!is_met(request_.if_match, revision)) return precondition_failed();
  if (!is_met(request_.if_none_match, revision)) return {.status = 304, .headers = etag_line(revision)};
  // A browser must not run a value as a script or show it as a page.
  return {200, "application/octet-stream", std::string(kvs.front().value),
          etag_line(revision) + "X-Content-Type-Options: nosniff\r\n"};
}

HttpResponse KeyCall::change_response(BytesView message) const {
  const std::int64_t revision = header_of(message).revision;
  if (method() == kv::Method::txn) {
    const TxnView txn = view_txn(message);
    if (!txn.has_succeeded) return precondition_failed();
    message = txn.responses.front();
  }
  if (request_.kind == KeyKind::put) return {.status = 204, .headers = etag_line(revision)};
  const std::int64_t deleted = deleted_of(message);
  if (deleted == 0 && request_.keys.end.empty()) return key_missing();
  return {200, json_text, R"({"deleted":")" + std::to_string(deleted) + "\"}\n"};
}

void KeyCall::write_lines(BytesView fields, HttpResponse& response) const {
  response.content_type = "application/x-ndjson";
  for (const KeyValueView& kv : kvs_of(fields)) {
    append_json(response.body, mvccpb_KeyValue, kv.encoded);
    response.body += '\n';
  }
}

HttpResponse KeyCall::error_response(const GrpcStatus& status) {
  HttpResponse response = json_error(status);
  response.body += '\n';
  if (status.http_status != 200) response.status = status.http_status;
  for (const auto& [error, exact] : exact_statuses) {
    if (status.message == text(error)) response.status = exact;
  }
  if (response.status == 401) response.headers = header_line("WWW-Authenticate", R"(Basic realm="metastore")");
  if (response.status == 405) response.headers = header_line("Allow", "GET, HEAD, PUT, DELETE");
  return response;
}

std::string KeyCall::error_part(const GrpcStatus& status) const {
  const std::string line = error_response(status).body;
  return request_.kind == KeyKind::watch ? events_.unfinished_text() + "event: error\ndata: " + line + "\n" : line;
}

}  // namespace metastore::api
