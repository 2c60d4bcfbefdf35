// Executes the requests of the Auth service on users, roles and tokens. Each request has been authorized before.
#ifndef METASTORE_CORE_KV_AUTH_SERVICE_H_
#define METASTORE_CORE_KV_AUTH_SERVICE_H_

#include "core/auth/accounts.h"
#include "core/auth/tokens.h"
#include "core/base/log_line.h"
#include "core/base/result.h"
#include "core/kv/auth_messages.h"
#include "core/kv/response.h"

namespace metastore::kv {

/// Applies a change or a login. Returns the line for the member's log.
Result<LogLine> apply_auth(auth::Accounts& accounts, auth::Tokens& tokens, const AuthRequest& request, Instant now);

/// The response to a read, or to a change that was applied.
Result<Bytes> auth_response(const auth::Accounts& accounts, const AuthRequest& request, const Header& header,
                            Revision revision);
/// Its size without the header.
std::uint64_t listed_auth_bytes(const auth::Accounts& accounts, const AuthRequest& request);

}  // namespace metastore::kv

#endif  // METASTORE_CORE_KV_AUTH_SERVICE_H_
