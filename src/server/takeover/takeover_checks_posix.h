// What a conversion checks outside etcd's data before it changes a file: the layout of the directories, and the
// certificates. `metastore preflight` makes the same checks. Nothing here changes a file.
#ifndef METASTORE_SERVER_TAKEOVER_TAKEOVER_CHECKS_POSIX_H_
#define METASTORE_SERVER_TAKEOVER_TAKEOVER_CHECKS_POSIX_H_

#include <string>
#include <vector>

#include "backup/conversion.h"
#include "server/flags/configuration.h"
#include "storage/posix/files_posix.h"

namespace metastore::server {

/// Whether this user can write to `path`, or create it. Errors: a sentence, here and below.
Status<std::string> check_writable(const std::string& path);
/// Refuses a slip in the path of any directory that the member would create, before it creates the first one.
Status<std::string> check_new_directories(const Configuration& configuration);
/// `has_log_elsewhere`: --wal-dir is ignored, because the data directory has a log.
Status<std::string> check_layout(const Configuration& configuration, storage::PosixFiles& files,
                                 bool has_log_elsewhere);
/// Recognizes installers that need etcd's own files by the path of the data directory.
Status<std::string> check_installer(const Configuration& configuration);
Status<std::string> check_certificates(const Configuration& configuration, std::vector<std::string>& notes);

/// What an etcd with the flags of `configuration` would use.
backup::EtcdSettings etcd_settings(const Configuration& configuration);

/// Patterns for the shell that name the files which a swap has put aside.
std::string kept_files(const storage::PosixFiles& files, const std::string& suffix);

backup::ConversionOptions conversion_options(const Configuration& configuration, const storage::PosixFiles& files);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_TAKEOVER_TAKEOVER_CHECKS_POSIX_H_
