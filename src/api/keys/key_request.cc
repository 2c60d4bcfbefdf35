#include "api/keys/key_request.h"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <limits>
#include <string>
#include <utility>
#include <vector>

namespace metastore::api {
namespace {

GrpcStatus bad_request(std::string reason) { return {StatusCode::invalid_argument, std::move(reason), 400}; }

std::optional<std::int64_t> decimal(std::string_view text, std::int64_t min = 0) {
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size() && number >= min ? std::optional(number)
                                                                                   : std::nullopt;
}

/// The parameters of one request. Each is taken once, and none may be left.
class Query {
 public:
  explicit Query(std::string_view target) : left_(parameters(target)) {}

  bool take_flag(std::string_view name) {
    const std::string_view value = take(name).value_or("false");
    if (!value.empty() && value != "true" && value != "false") refuse(name, value, "true or false");
    return value != "false";
  }
  std::int64_t take_number(std::string_view name, std::int64_t min = 0) {
    const std::string_view value = take(name).value_or("0");
    const auto number = decimal(value, min);
    if (!number) refuse(name, value, min == 0 ? "a decimal number from 0 on" : "a decimal number");
    return number.value_or(0);
  }
  /// Empty if there is none.
  std::string error() const {
    if (!error_.empty() || left_.empty()) return error_;
    return "unexpected parameter " + quoted(left_.front().name) + "; this request takes " + names_ +
           ", each at most once";
  }

 private:
  std::optional<std::string_view> take(std::string_view name) {
    names_.append(names_.empty() ? "" : ", ").append(name);
    const auto found = std::ranges::find(left_, name, &Parameter::name);
    if (found == left_.end()) return std::nullopt;
    const std::string_view value = found->value;
    left_.erase(found);
    return value;
  }
  void refuse(std::string_view name, std::string_view value, const std::string& wanted) {
    error_ = "the parameter " + std::string(name) + " must be " + wanted + ", not " + quoted(value);
  }

  std::vector<Parameter> left_;
  std::string names_;
  std::string error_;
};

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
  const std::string_view encoded = path_of(request.target).substr(keys_path.size());
  const std::string key = percent_decode(encoded);
  if (key.size() + 2 * static_cast<std::size_t>(std::ranges::count(encoded, '%')) != encoded.size()) {
    return bad_request("the key has a % without two hexadecimal digits; write %25 for the sign itself");
  }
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
      if (!position) return bad_request("Last-Event-ID must be a revision or the id of an event, not " + quoted(value));
      out.start = *position;
    } else if (name == "if-match" || name == "if-none-match") {
      if (is_prefix || is_watch) return bad_request(name + " applies to one key, not to a prefix or a watch");
      std::optional<Condition>& condition = name == "if-match" ? out.if_match : out.if_none_match;
      condition = condition ? std::nullopt : precondition(out.keys, value, name == "if-match");
      if (!condition) return bad_request(name + " takes one revision or *, not " + quoted(value));
    }
  }
  return out;
}

}  // namespace metastore::api
