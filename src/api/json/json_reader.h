// Converts a request from JSON to protobuf, by the tables of schema.h. It accepts what etcd's gateway accepts: both
// spellings of a name, numbers with or without quotes, enumerations by name or number, both alphabets of base64. It
// ignores unknown fields and unknown names of enumerations. Source: Go's protojson with DiscardUnknown.
#ifndef METASTORE_API_JSON_JSON_READER_H_
#define METASTORE_API_JSON_JSON_READER_H_

#include <string>
#include <string_view>

#include "api/grpc/schema.h"
#include "core/base/bytes.h"
#include "core/base/result.h"

namespace metastore::api {

/// Removes one JSON object and the white space around it from the front of `text`.
/// Bounds: linear in the object's size.
/// Errors: a sentence with line and column. It never quotes a string field, which may be a password.
Result<Bytes, std::string> take_json_message(const MessageType& type, std::string_view& text);

}  // namespace metastore::api

#endif  // METASTORE_API_JSON_JSON_READER_H_
