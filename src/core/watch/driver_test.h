// What the tests of the hub share: a store, a hub and their clients. It is test code, and no part of the product.
// The clients keep every response.
#ifndef METASTORE_CORE_WATCH_DRIVER_TEST_H_
#define METASTORE_CORE_WATCH_DRIVER_TEST_H_

#include <doctest/doctest.h>

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/proto/rpc.pb.h"
#include "core/watch/hub.h"

namespace metastore::watch {

constexpr RequestId first_stream(1);

struct Driver {
  explicit Driver(const Limits& given = {}, bool is_eager = false)
      : limits(given), hub(limits, {Duration::seconds(10), is_eager}, 1, holds, memory, scheduler) {}

  void put(const std::string& key, const std::string& value = "v") {
    mvcc::Transaction transaction(store);
    transaction.put(key, value, LeaseId());
    transaction.commit();
    hub.on_applied(store);
  }
  void erase(const std::string& key) {
    mvcc::Transaction transaction(store);
    transaction.delete_range({key, {}});
    transaction.commit();
    hub.on_applied(store);
  }
  void compact(std::int64_t revision) {
    REQUIRE(store.compact(Revision(revision)).ok());
    while (!hub.may_pin_before(Revision(revision)) && !store.compact_some(100, hub.pinned())) {
    }
    hub.on_applied(store);
  }
  /// One revision with a put for each letter, or a delete for each capital.
  void change(const std::string& letters) {
    mvcc::Transaction transaction(store);
    for (const char letter : letters) {
      const std::string key(1, static_cast<char>(letter | ' '));
      letter >= 'a' ? void(transaction.put(key, "v", LeaseId())) : void(transaction.delete_range({key, {}}));
    }
    transaction.commit();
    hub.on_applied(store);
  }
  void ask(const Request& request, RequestId id = first_stream) { hub.request(id, request, store, header, now, out); }
  void watch(CreateRequest request, RequestId id = first_stream) { ask(request, id); }

  /// Returns whether there is more to do.
  bool step() {
    hub.flush(store, header, now, out);
    while (const auto grant = scheduler.next()) hub.produce(grant->id, store, out);
    return hub.has_more() || scheduler.has_more();
  }

  /// Flushes until there is nothing more to do, and returns the decoded responses.
  std::vector<etcdserverpb::WatchResponse> flush() {
    while (step()) {
      hub.check_invariants();
    }
    hub.check_invariants();
    std::vector<etcdserverpb::WatchResponse> responses;
    for (const Response& response : std::exchange(out, {})) {
      sent_bytes[response.stream] += response.size_bytes();
      std::string bundle;
      if (!response.bundle.empty()) {
        for (const Bytes& part : response.parts) bundle += part.view();
      } else if (const auto whole = receive(response)) {
        responses.push_back(*whole);
      }
      for (BytesView left = bundle; !left.empty();)
        REQUIRE(responses.emplace_back().ParseFromString(std::string(take_response(left))));
    }
    return responses;
  }

  /// The message, once its last part has come.
  std::optional<etcdserverpb::WatchResponse> receive(const Response& response) {
    auto& [size, bytes] = arriving[response.stream];
    REQUIRE((response.message_bytes > 0) == bytes.empty());
    if (bytes.empty()) size = response.message_bytes;
    for (const Bytes& part : response.parts) bytes += part.view();
    if (bytes.size() < size) return std::nullopt;
    REQUIRE(bytes.size() == size);
    etcdserverpb::WatchResponse decoded;
    REQUIRE(decoded.ParseFromString(std::exchange(bytes, {})));
    return decoded;
  }

  std::map<RequestId, std::pair<std::uint64_t, std::string>> arriving;
  mvcc::Store store;
  mvcc::Holds holds;
  const Limits limits;
  Memory memory{limits};
  Scheduler scheduler{limits, memory};
  Hub hub;
  kv::Header header{ClusterId(1), MemberId(2), Term(3)};
  Instant now = Instant::from_nanoseconds(1);
  std::vector<Response> out;
  std::map<RequestId, std::uint64_t> sent_bytes;
};

/// One line per response, such as "1:put a=v@2, delete a@3".
inline std::string described(const std::vector<etcdserverpb::WatchResponse>& responses) {
  std::string text;
  for (const auto& response : responses) {
    text += std::to_string(response.watch_id()) + ":";
    if (response.created()) text += " created";
    if (response.canceled()) text += " canceled";
    if (response.compact_revision() != 0) text += " compacted@" + std::to_string(response.compact_revision());
    if (!response.cancel_reason().empty()) text += " (" + response.cancel_reason() + ")";
    for (const auto& event : response.events()) {
      text += event.type() == mvccpb::Event::DELETE ? " delete " : " put ";
      text += event.kv().key() + "@" + std::to_string(event.kv().mod_revision());
      if (event.has_prev_kv()) text += " was " + event.prev_kv().value();
    }
    text += " header@" + std::to_string(response.header().revision()) + "\n";
  }
  return text;
}

}  // namespace metastore::watch

#endif  // METASTORE_CORE_WATCH_DRIVER_TEST_H_
