// What a caller presents to prove who it is. It travels beside each call, from the protocol to the inbox. It must never
// be logged, and is no part of the replica's input (law 7).
#ifndef METASTORE_CORE_HOST_PORT_CREDENTIALS_H_
#define METASTORE_CORE_HOST_PORT_CREDENTIALS_H_

#include <string>

namespace metastore::port {

struct Credentials {
  std::string token;        ///< As Authenticate has returned it. Not checked yet.
  std::string common_name;  ///< Of the client's verified TLS certificate.
  bool is_member = false;   ///< The call is one of the member's own health probes.
  bool operator==(const Credentials&) const = default;
};

}  // namespace metastore::port

#endif  // METASTORE_CORE_HOST_PORT_CREDENTIALS_H_
