#include "api/http/query.h"

#include <algorithm>

#include "core/base/base64.h"
#include "core/base/integer.h"
#include "core/base/text.h"

namespace metastore::api {
namespace {

constexpr std::string_view basic_scheme = "basic ";

}  // namespace

std::optional<std::int64_t> decimal(std::string_view text, std::int64_t min) {
  const auto number = to_integer<std::int64_t>(text);
  return number >= min ? number : std::nullopt;
}

std::optional<std::string> url_decoded(std::string_view text) {
  std::string bytes = percent_decode(text);
  if (bytes.size() + 2 * static_cast<std::size_t>(std::ranges::count(text, '%')) != text.size()) return std::nullopt;
  return bytes;
}

bool Query::take_flag(std::string_view name) {
  const std::string_view value = take(name).value_or("false");
  if (!value.empty() && value != "true" && value != "false") refuse(name, value, "true or false");
  return value != "false";
}

bool Query::take_choice(std::string_view name, std::string_view usual, std::string_view other) {
  const std::string_view value = take(name).value_or(usual);
  if (value != usual && value != other) refuse(name, value, std::string(usual) + " or " + std::string(other));
  return value == other;
}

std::int64_t Query::take_number(std::string_view name, std::int64_t min) {
  const std::string_view value = take(name).value_or("0");
  const auto number = decimal(value, min);
  if (!number) refuse(name, value, min == 0 ? "a decimal number from 0 on" : "a decimal number");
  return number.value_or(0);
}

std::int64_t Query::take_between(std::string_view name, std::int64_t min, std::int64_t max, std::int64_t usual) {
  const std::optional<std::string_view> value = take(name);
  if (!value) return usual;
  if (const auto number = decimal(*value, min); number && *number <= max) return *number;
  refuse(name, *value, "a decimal number from " + std::to_string(min) + " to " + std::to_string(max));
  return usual;
}

std::optional<std::int64_t> Query::take_id(std::string_view name) {
  const std::optional<std::string_view> value = take(name);
  if (!value) return std::nullopt;
  const auto id = to_integer<std::int64_t>(*value, 16);
  if (!id) refuse(name, *value, "a hexadecimal id");
  return id.value_or(0);
}

std::string Query::take_bytes(std::string_view name) {
  const std::string_view value = take(name).value_or("");
  const std::optional<std::string> bytes = url_decoded(value);
  if (!bytes) refuse(name, value, "percent-encoded");
  return bytes.value_or("");
}

std::string Query::error() const {
  if (!error_.empty() || left_.empty()) return error_;
  return "unexpected parameter " + in_quotes(left_.front().name) + "; this request takes " +
         (names_.empty() ? "none" : names_ + ", each at most once");
}

std::optional<std::string_view> Query::take(std::string_view name) {
  names_.append(names_.empty() ? "" : ", ").append(name);
  const auto found = std::ranges::find(left_, name, &Parameter::name);
  if (found == left_.end()) return std::nullopt;
  const std::string_view value = found->value;
  left_.erase(found);
  return value;
}

void Query::refuse(std::string_view name, std::string_view value, const std::string& wanted) {
  error_ = "the parameter " + std::string(name) + " must be " + wanted + ", not " + in_quotes(value);
}

bool is_basic(std::string_view authorization) {
  return lower_case(authorization.substr(0, basic_scheme.size())) == basic_scheme;
}

Result<BasicLogin, GrpcStatus> basic_login(std::string_view authorization) {
  const std::string login = decode_base64(authorization.substr(basic_scheme.size())).value_or("");
  const std::size_t colon = login.find(':');
  if (colon == std::string::npos) {
    return GrpcStatus{StatusCode::invalid_argument, "Authorization: Basic takes USER:PASSWORD in base64"};
  }
  return BasicLogin{login.substr(0, colon), login.substr(colon + 1)};
}

}  // namespace metastore::api
