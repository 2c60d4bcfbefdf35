#include "sim/transport/http_forms.h"

#include <google/protobuf/util/json_util.h>
#include <google/protobuf/wrappers.pb.h>

#include <algorithm>

#include "api/json/json_gateway.h"
#include "core/base/assert.h"
#include "core/base/urls.h"
#include "core/proto/health.pb.h"
#include "core/proto/rpc.pb.h"
#include "sim/transport/wire.h"

namespace metastore::sim {
namespace {

using google::protobuf::Message;

const google::protobuf::MethodDescriptor& descriptor_of(kv::Method method) {
  std::string name(kv::path(method).substr(1));
  std::ranges::replace(name, '/', '.');
  // All messages are in one pool. Nothing else would make the linker keep those of this service.
  return *grpc::health::v1::HealthCheckRequest::descriptor()->file()->pool()->FindMethodByName(name);
}

std::unique_ptr<Message> new_message(const google::protobuf::Descriptor* type) {
  return std::unique_ptr<Message>(google::protobuf::MessageFactory::generated_factory()->GetPrototype(type)->New());
}

void parse_json(BytesView json, Message& message, Exchange& exchange) {
  if (google::protobuf::util::JsonStringToMessage(std::string(json), &message).ok()) return;
  exchange.fault = "this is no " + message.GetTypeName() + ": " + std::string(json.substr(0, 200));
}

bool is_json_error(BytesView line) { return line.starts_with(R"({"error":)"); }

/// The message of an error, with its quotes. Protobuf's Struct would find it, but its map is seeded by a clock.
BytesView quoted_message(BytesView error) {
  constexpr BytesView name = R"("message":)";
  if (!error.contains(name)) return error;
  error.remove_prefix(error.find(name) + name.size());
  std::size_t end = 1;
  while (end < error.size() && error[end] != '"') end += error[end] == '\\' ? 2 : 1;
  return error.substr(0, end + 1);
}

}  // namespace

std::unique_ptr<Message> new_request(kv::Method method) { return new_message(descriptor_of(method).input_type()); }
std::unique_ptr<Message> new_response(kv::Method method) { return new_message(descriptor_of(method).output_type()); }

std::string json_path(kv::Method method) {
  const auto route = std::ranges::find(api::json_routes(), kv::path(method), &api::JsonRoute::rpc);
  return route == api::json_routes().end() ? "" : "/v3/" + std::string(route->name);
}

std::string json_of_request(kv::Method method, BytesView message) {
  const std::unique_ptr<Message> request = new_request(method);
  ASSERT(request->ParseFromString(std::string(message)));
  // Clients differ in their spelling.
  google::protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = message.size() % 2 == 0;
  options.always_print_enums_as_ints = message.size() % 3 == 0;
  options.add_whitespace = message.size() % 5 == 0;
  std::string json;
  ASSERT(google::protobuf::util::MessageToJsonString(*request, &json, options).ok());
  return json;
}

std::optional<HttpForm> keys_form(kv::Method method, BytesView message) {
  const std::optional<Request> request = decode_request(method, message);
  if (!request) return std::nullopt;
  const auto is = [&](const Request& plain) { return encode_request(plain) == message; };
  const auto path = [](const std::string& key) { return "/keys/" + url_encoded(key); };
  const KeyRange prefix{"key/", "key0"};
  if (const auto* put = get_if<Put>(&*request); put != nullptr && is(Put{put->key, put->value, false, put->lease})) {
    return HttpForm{"PUT", path(put->key) + "?lease=" + std::to_string(put->lease), put->value};
  }
  if (const auto* remove = get_if<Delete>(&*request)) {
    if (is(Delete{prefix})) return HttpForm{"DELETE", path(prefix.begin) + "?prefix"};
    if (is(Delete{{remove->keys.begin, ""}})) return HttpForm{"DELETE", path(remove->keys.begin)};
  }
  const auto* get = get_if<Get>(&*request);
  if (get == nullptr ||
      !is(Get{.keys = prefix, .is_serializable = get->is_serializable, .is_keys_only = get->is_keys_only}))
    return std::nullopt;
  return HttpForm{"GET", path(prefix.begin) + "?prefix" + (get->is_serializable ? "&serializable" : "") +
                             (get->is_keys_only ? "&keys_only" : "")};
}

void read_json_line(BytesView line, Exchange& exchange) {
  if (is_json_error(line)) {
    google::protobuf::StringValue message;
    parse_json(quoted_message(line), message, exchange);
    exchange.error = message.value();
    return;
  }
  constexpr BytesView wrapper = R"({"result":)";
  if (descriptor_of(exchange.method).server_streaming()) {
    if (!line.starts_with(wrapper) || !line.ends_with('}')) {
      exchange.fault = "a line of a stream has no result";
      return;
    }
    line = line.substr(wrapper.size(), line.size() - wrapper.size() - 1);
  }
  // Protobuf's parser would merge them. Others keep only one.
  if (line.contains(R"(,"header":)")) exchange.fault = "a response has two headers";
  const std::unique_ptr<Message> response = new_response(exchange.method);
  parse_json(line, *response, exchange);
  exchange.messages.push_back(response->SerializeAsString());
}

void read_keys_response(std::int64_t revision, BytesView body, Exchange& exchange) {
  if (revision == 0) return read_json_line(body, exchange);
  // All three responses begin with a header.
  etcdserverpb::RangeResponse list;
  etcdserverpb::DeleteRangeResponse deletion;
  list.mutable_header()->set_revision(revision);
  // The error says that the key did not exist.
  if (exchange.method == kv::Method::delete_range && !is_json_error(body)) parse_json(body, deletion, exchange);
  while (exchange.method == kv::Method::range && !body.empty()) {
    const BytesView line = body.substr(0, std::min(body.find('\n'), body.size() - 1) + 1);
    parse_json(line, *list.add_kvs(), exchange);
    body.remove_prefix(line.size());
  }
  list.set_count(list.kvs_size());
  exchange.messages.push_back(list.SerializeAsString() + deletion.SerializeAsString());
}

}  // namespace metastore::sim
