#include "api/calls/call_counts.h"

#include <algorithm>

#include "api/grpc/rpc.h"

namespace metastore::api {
namespace {

/// A client may report anything. Past this number, new versions are counted as "other".
constexpr std::size_t versions_max = 32;

}  // namespace

void CallCounts::started(kv::Method method, const ClientVersion& version) {
  ++at(method).started;
  const auto is = [](const ClientVersion& wanted) {
    return [&wanted](const VersionCounts& counts) { return counts.version == wanted; };
  };
  auto found = std::find_if(versions_.begin(), versions_.end(), is(version));
  if (found == versions_.end()) {
    const ClientVersion counted = versions_.size() < versions_max ? version : ClientVersion("other");
    found = std::find_if(versions_.begin(), versions_.end(), is(counted));
    if (found == versions_.end()) found = versions_.insert(versions_.end(), VersionCounts{.version = counted});
  }
  ++(streams_responses(method) ? found->streams : found->unary);
}

void CallCounts::received(kv::Method method, std::uint64_t message_bytes) {
  ++at(method).messages_received;
  received_bytes_ += message_bytes;
}

void CallCounts::sent(kv::Method method, std::uint64_t bytes, std::uint64_t messages) {
  at(method).messages_sent += messages;
  sent_bytes_ += bytes;
}

void CallCounts::handled(kv::Method method, StatusCode status, Duration took) {
  ++at(method).handled[static_cast<std::size_t>(status)];
  const auto nanoseconds = static_cast<std::uint64_t>(took.nanoseconds());
  at(method).handling_nanoseconds.record(nanoseconds);
  (status == StatusCode::ok ? at(method).success_nanoseconds : at(method).failure_nanoseconds).record(nanoseconds);
  if (status != StatusCode::ok) return;
  if (method == kv::Method::hash) long_calls_.hash.record(nanoseconds);
  if (method == kv::Method::hash_kv) long_calls_.hash_kv.record(nanoseconds);
  if (method == kv::Method::snapshot) long_calls_.snapshot.record(nanoseconds);
}

}  // namespace metastore::api
