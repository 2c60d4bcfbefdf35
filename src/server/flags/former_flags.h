// Obeys flags under the names that they had in etcd 3.4 to 3.6. absent_flags.cc lists them.
#ifndef METASTORE_SERVER_FLAGS_FORMER_FLAGS_H_
#define METASTORE_SERVER_FLAGS_FORMER_FLAGS_H_

#include <string>

#include "core/base/result.h"
#include "server/flags/flags.h"

namespace metastore::server {

/// Sets the successors of the former flags. If both are given, the successor counts. Errors: a sentence.
Status<std::string> obey_former_flags(Flags& flags);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_FLAGS_FORMER_FLAGS_H_
