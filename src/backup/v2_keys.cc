#include "backup/v2_keys.h"

#include <algorithm>

#include "core/kv/fields.h"
#include "core/proto/field_numbers.h"

namespace metastore::backup {
namespace {

constexpr std::int64_t never_expires = INT64_MAX;

/// Reads "2026-01-02T15:04:05.123+01:00". A key without a time to live has the year 1.
std::int64_t expiry_of(BytesView text) {
  if (text.size() < 20) return never_expires;
  const auto number = [](BytesView digits, std::size_t count) {
    std::int64_t value = 0;
    for (std::size_t i = 0; i < count; ++i) value = value * 10 + (i < digits.size() ? (digits[i] & 15) % 10 : 0);
    return value;
  };
  const auto two = [&](std::size_t at) { return number(text.substr(at), 2); };
  // Years begin in March here, so that a leap day comes last.
  const std::int64_t year = number(text, 4) - (two(5) <= 2 ? 1 : 0);
  if (year < 1970 || year > 2200) return never_expires;
  constexpr std::int64_t days_before_1970 = 719'469;
  const std::int64_t days =
      year * 365 + year / 4 - year / 100 + year / 400 + ((two(5) + 9) % 12 * 153 + 2) / 5 + two(8) - days_before_1970;
  std::int64_t minutes = (days * 24 + two(11)) * 60 + two(14);
  const std::size_t zone = text.size() - (text.back() == 'Z' ? 1 : 6);
  if (text[zone] != 'Z') minutes += (text[zone] == '-' ? 1 : -1) * (two(zone + 1) * 60 + two(zone + 4));
  return (minutes * 60 + two(17)) * 1'000'000'000 + (zone > 20 ? number(text.substr(20, zone - 20), 9) : 0);
}

}  // namespace

std::optional<V2Request> v2_request(BytesView data) {
  using F = proto::V2Request;
  // Such a request is the whole entry, with its method in field 2, or it is field 2 of an InternalRaftRequest.
  BytesView second;
  if (!kv::read_fields(data, kv::field(F::Method, second)) || second.empty()) return std::nullopt;
  const bool is_method = std::ranges::all_of(second, [](char c) { return c >= 'A' && c <= 'Z'; });
  V2Request out;
  const bool is_valid = kv::read_fields(
      is_method ? data : second, kv::field(F::Method, out.method), kv::field(F::Path, out.path),
      kv::field(F::Val, out.value), kv::field(F::Dir, out.is_directory), kv::field(F::PrevValue, out.previous_value),
      kv::field(F::PrevIndex, out.previous_index), kv::field(F::PrevExist, out.must_exist),
      kv::field(F::Expiration, out.expires_at_ns), kv::field(F::Recursive, out.is_recursive),
      kv::field(F::Time, out.now_ns), kv::field(F::Refresh, out.keeps_value));
  return is_valid ? std::optional(out) : std::nullopt;
}

void V2Keys::restore(const std::string& path, const std::string& value, BytesView expires_at) {
  keys_[path] = {value, expiry_of(expires_at)};
}

void V2Keys::apply(const V2Request& request) {
  if (request.method == "SYNC" && request.now_ns >= next_expiry_ns_) {
    std::erase_if(keys_, [&](const auto& key) { return key.second.expires_at_ns <= request.now_ns; });
    next_expiry_ns_ = never_expires;
    for (const auto& [path, key] : keys_) next_expiry_ns_ = std::min(next_expiry_ns_, key.expires_at_ns);
  }
  if (!request.path.starts_with(v2_keys_root)) return;
  const std::string path(request.path.substr(v2_keys_root.size()));
  // The name of such a key is an index of the store. One key stands for all of them.
  if (request.method == "POST") put(path + "/", request);
  // The root cannot be changed.
  if (path.empty()) return;
  if (request.method == "PUT") put(path, request);
  if (request.method == "DELETE") erase(path, request);
}

void V2Keys::put(const std::string& path, const V2Request& request) {
  const bool compares = request.previous_index > 0 || !request.previous_value.empty();
  const auto found = keys_.find(path);
  const std::int64_t expires_at_ns = request.expires_at_ns == 0 ? never_expires : request.expires_at_ns;
  next_expiry_ns_ = std::min(next_expiry_ns_, expires_at_ns);
  const bool is_plain = request.method == "PUT" && !compares && !request.must_exist.has_value() &&
                        !request.keeps_value && !request.is_directory;
  if (found != keys_.end() && !is_plain) {
    found->second = {std::nullopt, std::max(found->second.expires_at_ns, expires_at_ns)};
  } else if (!request.is_directory && (request.method == "POST" || !request.must_exist.value_or(compares))) {
    keys_[path] = {std::string(request.value), expires_at_ns};
  }
}

void V2Keys::erase(const std::string& path, const V2Request& request) {
  if (request.previous_index > 0) return;
  if (!request.previous_value.empty()) {
    const auto found = keys_.find(path);
    if (found != keys_.end() && found->second.value == request.previous_value) keys_.erase(found);
    return;
  }
  keys_.erase(path);
  // The character '0' follows '/'.
  if (request.is_recursive) keys_.erase(keys_.lower_bound(path + "/"), keys_.lower_bound(path + "0"));
}

std::optional<std::string> V2Keys::first() const {
  return keys_.empty() ? std::nullopt : std::optional(keys_.begin()->first);
}

}  // namespace metastore::backup
