#include "api/keys/key_request.h"

#include <algorithm>
#include <cstddef>
#include <limits>
#include <string>
#include <utility>

#include "api/http/query.h"

namespace metastore::api {
namespace {

GrpcStatus bad_request(std::string reason) { return {StatusCode::invalid_argument, std::move(reason), 400}; }

/// Reads If-Match, or If-None-Match if `must_match` is false. The quotes around a revision may be missing, because a
/// shell removes them.
std::optional<Condition> precondition(const Keys& keys, std::string_view tag, bool must_match) {
  const bool is_any = tag == "*";
  // A proxy that compresses makes tags weak. They match in If-None-Match (RFC 9110, 13.1.2).
  if (!must_match && tag.starts_with("W/")) tag.remove_prefix(2);
  if (tag.size() > 2 && tag.starts_with('"') && tag.ends_with('"')) tag = tag.substr(1, tag.size() - 2);
  const auto revision = decimal(is_any ? "0" : tag);
  if (!revision) return std::nullopt;
  return Condition{keys, Condition::Of::mod_revision,
                   must_match != is_any ? Condition::Is::equal : Condition::Is::not_equal, *revision};
}

/// "7" stands behind all events of revision 7, and "7.2" behind its first two.
std::optional<EventPosition> position_behind(std::string_view id) {
  const std::size_t dot = id.find('.');
  const auto revision = decimal(id.substr(0, dot));
  if (!revision || *revision == std::numeric_limits<std::int64_t>::max()) return std::nullopt;
  if (dot == std::string_view::npos) return EventPosition{*revision + 1};
  const auto events = decimal(id.substr(dot + 1));
  if (!events || *revision == 0) return std::nullopt;
  return EventPosition{*revision, *events};
}

/// Sets the kind and the options, and returns whether the key is a prefix.
bool take_parameters(const HttpRequest& request, Query& query, KeyRequest& out) {
  if (request.method == "PUT") {
    out.kind = KeyRequest::Kind::put;
    out.lease = query.take_number("lease", std::numeric_limits<std::int64_t>::min());
    return false;
  }
  if (request.method == "DELETE") {
    out.kind = KeyRequest::Kind::remove;
    return query.take_flag("prefix");
  }
  const bool is_get = request.method == "GET";
  const bool is_prefix = is_get && query.take_flag("prefix");
  if (is_get && (query.take_flag("watch") || request.header("accept") == "text/event-stream")) {
    out.kind = KeyRequest::Kind::watch;
    out.start.revision = query.take_number("revision");
    return is_prefix;
  }
  out.range.revision = query.take_number("revision");
  out.range.is_serializable = query.take_flag("serializable");
  if (!is_prefix) return false;
  out.kind = KeyRequest::Kind::list;
  out.range.limit = query.take_number("limit");
  out.range.is_keys_only = query.take_flag("keys_only");
  return true;
}

}  // namespace

Result<KeyRequest, GrpcStatus> parse_key_request(const HttpRequest& request) {
  if (request.method != "GET" && request.method != "HEAD" && request.method != "PUT" && request.method != "DELETE") {
    return GrpcStatus{StatusCode::unimplemented, "keys take GET, HEAD, PUT and DELETE", 405};
  }
  const std::optional<std::string> decoded = url_decoded(path_of(request.target).substr(keys_path.size()));
  if (!decoded) return bad_request("the key has a % without two hexadecimal digits; write %25 for the sign itself");
  const std::string& key = *decoded;
  KeyRequest out;
  Query query(request.target);
  const bool is_prefix = take_parameters(request, query, out);
  if (std::string error = query.error(); !error.empty()) return bad_request(std::move(error));
  if (key.empty() && !is_prefix) return bad_request(std::string(text(ErrorCode::empty_key)));
  out.keys = is_prefix ? with_prefix(key) : Keys{key};
  const bool is_watch = out.kind == KeyRequest::Kind::watch;
  for (const auto& [name, value] : request.headers) {
    if (name == "last-event-id" && is_watch && !value.empty()) {
      const auto position = position_behind(value);
      if (!position)
        return bad_request("Last-Event-ID must be a revision or the id of an event, not " + in_quotes(value));
      out.start = *position;
    } else if (name == "if-match" || name == "if-none-match") {
      if (is_prefix || is_watch) return bad_request(name + " applies to one key, not to a prefix or a watch");
      std::optional<Condition>& condition = name == "if-match" ? out.if_match : out.if_none_match;
      condition = condition ? std::nullopt : precondition(out.keys, value, name == "if-match");
      if (!condition) return bad_request(name + " takes one revision or *, not " + in_quotes(value));
    }
  }
  return out;
}

}  // namespace metastore::api
