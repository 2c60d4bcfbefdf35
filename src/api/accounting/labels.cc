#include "api/accounting/labels.h"

#include <string>

#include "core/base/urls.h"
#include "core/kv/first_key.h"
#include "core/mvcc/hash.h"
#include "core/mvcc/prefixes.h"
#include "core/proto/field_numbers.h"

namespace metastore::api {
namespace {

/// Longer names of users and certificates are cut.
constexpr std::size_t label_name_bytes_max = 128;

}  // namespace

ClientParts::ClientParts(BytesView label) {
  const auto take = [&label] {
    const BytesView part = label.substr(0, label.find(' '));
    label.remove_prefix(std::min(label.size(), part.size() + 1));
    return part;
  };
  user = take();
  certificate = take();
  address = label;
}

BytesView without_port(BytesView label) {
  BytesView host = label;
  while (!host.empty() && host.back() >= '0' && host.back() <= '9') host.remove_suffix(1);
  return host.ends_with(':') ? host.substr(0, host.size() - 1) : label;
}

const Label& ClientLabel::renew(const port::Credentials& credentials, const port::MemberFacts& facts) {
  const bool has_password = credentials.auth_revision != 0;
  const std::string& secret = has_password ? credentials.user : credentials.token;
  // A connection has one certificate, but a request of a web page may not use it.
  std::uint64_t proof = 2 * credentials.common_name.size() + (has_password ? 1 : 0);
  if (!secret.empty()) proof += mvcc::hash_of(secret);
  if (proof_ == proof) return label_;
  const std::string user = has_password || secret.empty() ? secret : facts.user_of(credentials);
  // The entry that issues a token may not be applied here yet.
  proof_ = user.empty() && !secret.empty() ? std::nullopt : std::optional(proof);
  std::string label;
  for (const BytesView name : {BytesView(user), BytesView(credentials.common_name)}) {
    label.append(url_encoded(name.substr(0, label_name_bytes_max))).append(" ");
  }
  label += credentials.address.view();
  return label_ = {Bytes::copy_of(label), mvcc::hash_of(label)};
}

BytesView row_prefix(BytesView key) {
  key = key.substr(0, mvcc::row_prefix_bytes_max);
  std::size_t size = key.starts_with('/') ? 1 : 0;
  for (std::size_t segments = 0; segments < mvcc::row_segments_max; ++segments) {
    const std::size_t slash = key.find('/', size);
    if (slash == BytesView::npos) break;
    size = slash + 1;
  }
  return key.substr(0, size);
}

BytesView parent_prefix(BytesView prefix) {
  prefix.remove_suffix(1);
  return prefix.substr(0, prefix.rfind('/') + 1);
}

BytesView watched_key(BytesView request) {
  return kv::first_field(kv::first_field(request, proto::WatchRequest::create_request), proto::WatchCreateRequest::key);
}

BytesView first_event_key(std::span<const Bytes> parts) {
  // The first part may end before a long record, which is then the second.
  if (parts.empty()) return {};
  Decoder event(parts[0].view());
  event.u64();  // Its tag.
  event.u64();  // Its length.
  const BytesView record = kv::first_field(event.rest(), proto::Event::kv);
  return kv::first_field(record.empty() && parts.size() > 1 ? parts[1].view() : record, proto::KeyValue::key);
}

}  // namespace metastore::api
