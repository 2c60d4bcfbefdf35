// Calls as clients of the JSON gateway and of /keys/ write and read them (docs/reference/http.md). Protobuf's own
// library converts the JSON, so that the member's converter is checked by another one.
#ifndef METASTORE_SIM_TRANSPORT_HTTP_FORMS_H_
#define METASTORE_SIM_TRANSPORT_HTTP_FORMS_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "core/base/bytes.h"
#include "sim/transport/exchange.h"

namespace google::protobuf {
class Message;
}

namespace metastore::sim {

/// Empty messages of the method's types.
std::unique_ptr<google::protobuf::Message> new_request(kv::Method method);
std::unique_ptr<google::protobuf::Message> new_response(kv::Method method);

/// Such as "/v3/kv/put"; empty if the gateway lacks the method.
std::string json_path(kv::Method method);
std::string json_of_request(kv::Method method, BytesView message);
/// None unless /keys/ can say all of the request and of its response.
std::optional<HttpForm> keys_form(kv::Method method, BytesView message);

/// These add a message to the exchange, or set its error or its fault. `line` is one JSON object.
void read_json_line(BytesView line, Exchange& exchange);
void read_keys_response(std::int64_t revision, BytesView body, Exchange& exchange);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_TRANSPORT_HTTP_FORMS_H_
