// Reads the file of --config-file. It may be a pipe; config_file.h interprets its text.
#ifndef METASTORE_SERVER_FLAGS_CONFIG_FILE_POSIX_H_
#define METASTORE_SERVER_FLAGS_CONFIG_FILE_POSIX_H_

#include "core/base/result.h"
#include "server/flags/flags.h"

namespace metastore::server {

Result<Flags, Exit> read_config_file(const Flags& typed);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_FLAGS_CONFIG_FILE_POSIX_H_
