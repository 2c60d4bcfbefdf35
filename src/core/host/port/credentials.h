// What a caller presents to prove who it is. It travels beside each call, from the protocol to the inbox. It must never
// be logged, and is no part of the replica's input (law 7).
#ifndef METASTORE_CORE_HOST_PORT_CREDENTIALS_H_
#define METASTORE_CORE_HOST_PORT_CREDENTIALS_H_

#include <cstdint>
#include <string>

#include "core/base/bytes.h"

namespace metastore::port {

struct Credentials {
  std::string token;        ///< As Authenticate has returned it. Not checked yet.
  std::string common_name;  ///< Of the client's verified TLS certificate.
  bool is_member = false;   ///< The call is one of the member's own health probes.
  bool is_local = false;    ///< Authenticate asks no other member. Its result is good only for the accounting's pages.
  /// For HTTP's Basic scheme. Authenticate issues no token to such a caller, and so writes no log entry. In place of a
  /// token it returns the revision of the accounts at which the password was right.
  std::string user;
  std::uint64_t auth_revision = 0;  ///< 0 until Authenticate has returned it.
  Bytes address = {};               ///< Of the connection. It proves nothing, and reaches the replica with the caller.
  std::uint64_t connection = 0;     ///< Its number; likewise.
  bool operator==(const Credentials&) const = default;
};

}  // namespace metastore::port

#endif  // METASTORE_CORE_HOST_PORT_CREDENTIALS_H_
