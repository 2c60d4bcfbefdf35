// Decompresses requests that a client sent with `grpc-encoding: gzip`. zlib works in memory only.
#ifndef METASTORE_API_GRPC_GZIP_H_
#define METASTORE_API_GRPC_GZIP_H_

#include <cstdint>
#include <string>

#include "api/grpc/grpc.h"
#include "core/base/bytes.h"
#include "core/base/result.h"

namespace metastore::api {

/// Stops as soon as the result exceeds `bytes_max`, however much would follow. Errors: grpc-go's.
Result<std::string, GrpcStatus> gunzip(BytesView compressed, std::uint64_t bytes_max);

}  // namespace metastore::api

#endif  // METASTORE_API_GRPC_GZIP_H_
