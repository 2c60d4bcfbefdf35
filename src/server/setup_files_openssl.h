// The facts for `metastore doctor` that only the member's files show. They are read once, at the start.
#ifndef METASTORE_SERVER_SETUP_FILES_OPENSSL_H_
#define METASTORE_SERVER_SETUP_FILES_OPENSSL_H_

#include "server/flags/configuration.h"

namespace metastore::server {

/// Completes `configuration.member.setup`. A file that cannot be read shows nothing; the start reports it.
void examine_files(Configuration& configuration);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_SETUP_FILES_OPENSSL_H_
