// One call of the HTTP key API. It becomes one ordinary request to the store, whose response becomes a value, JSON
// lines or server-sent events. Source: RFC 9110, 13 (preconditions).
#ifndef METASTORE_API_KEYS_KEY_CALL_H_
#define METASTORE_API_KEYS_KEY_CALL_H_

#include <cstddef>
#include <string>
#include <utility>

#include "api/calls/store_messages.h"
#include "api/grpc/grpc.h"
#include "api/http/http_message.h"
#include "api/keys/event_writer.h"
#include "api/keys/key_request.h"
#include "core/base/bytes.h"
#include "core/base/result.h"
#include "core/kv/method.h"

namespace metastore::api {

/// It has the functions of JsonCall.
class KeyCall {
 public:
  KeyCall(KeyRequest request, BytesView value);

  kv::Method method() const { return store_request_.method; }
  Result<Bytes, GrpcStatus> take_request() { return std::move(store_request_.message); }
  std::size_t held_bytes() const {
    return request_.keys.key.size() + request_.keys.end.size() + store_request_.message.size();
  }

  Result<bool, GrpcStatus> write(BytesView fields, bool ends_message, HttpResponse& response, std::size_t bytes_max);
  static HttpResponse error_response(const GrpcStatus& status);
  std::string error_part(const GrpcStatus& status) const;

 private:
  HttpResponse value_response(BytesView message) const;
  HttpResponse change_response(BytesView message) const;
  void write_lines(BytesView fields, HttpResponse& response) const;

  KeyRequest request_;
  StoreRequest store_request_;
  EventWriter events_{request_.start};
};

}  // namespace metastore::api

#endif  // METASTORE_API_KEYS_KEY_CALL_H_
