// Fuzzes what a client sends by HTTP/1.1 or HTTP/2: the JSON gateway, WebSocket frames and the key API. JSON is also
// read directly, where protobuf's own parser judges the result.
#include <cstdint>
#include <string>
#include <utility>

#include "api/grpc/rpc.h"
#include "api/json/json_reader.h"
#include "api/json/json_writer.h"
#include "api/locks/lock_recipes.h"
#include "api/testing/test_member.h"
#include "core/proto/rpc.pb.h"
#include "tests/fuzz/property.h"

namespace metastore::api {
namespace {

/// What is accepted is valid protobuf, and survives the way to JSON and back.
void convert(kv::Method method, google::protobuf::MessageLite&& parsed, BytesView text) {
  const MessageType& type = rpc_type(method).request;
  const auto message = take_json_message(type, text);
  if (!message) return;
  google::protobuf::io::CodedInputStream in(reinterpret_cast<const std::uint8_t*>(message.value().data()),
                                            static_cast<int>(message.value().size()));
  in.SetRecursionLimit(1'000);
  PROPERTY(message.value().empty() || parsed.ParseFromCodedStream(&in));
  std::string json;
  append_json(json, type, message.value().view());
  BytesView rest = json;
  const auto again = take_json_message(type, rest);
  PROPERTY(again && rest.empty() && again.value() == message.value());
}

/// Refuses every unary call, and leaves streams open until the connection ends.
void serve(BytesView bytes) {
  testing::TestMember member({.limits = {.request_bytes_max = 500, .receive_slack_bytes = 0, .turn_requests = 2}});
  testing::FakeSocket& socket = member.connect();
  for (const BytesView piece : fuzz::cut(bytes)) {
    if (!socket.destroyed) member.exchange(socket, piece);
    while (!member.inbox.requests.empty()) {
      for (const ClientRequest& request : std::exchange(member.inbox.requests, {}))
        member.answer(request.id, ErrorCode::auth_not_enabled);
      member.settle();
    }
  }
  if (!socket.destroyed) member.close(socket);
  PROPERTY(member.gateway.connections() == 0);
  int open_streams = 0;
  for (const Event& event : member.inbox.stream_events) {
    open_streams += holds_alternative<StreamOpened>(event) - holds_alternative<StreamClosed>(event);
  }
  PROPERTY(open_streams == 0);
}

}  // namespace
}  // namespace metastore::api

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace api = metastore::api;
  using metastore::kv::Method;
  const metastore::BytesView bytes = metastore::fuzz::view(data, size);
  api::convert(Method::txn, etcdserverpb::TxnRequest(), bytes);
  api::convert(Method::watch, etcdserverpb::WatchRequest(), bytes);
  api::convert(Method::member_update, etcdserverpb::MemberUpdateRequest(), bytes);
  for (const Method method : {Method::campaign, Method::proclaim}) {
    auto recipe = api::recipe_for(method, bytes);
    PROPERTY(!recipe || visit([](auto& one) { return one.begin().requests.size(); }, recipe.value()) == 1);
  }
  api::serve(bytes);
  return 0;
}
