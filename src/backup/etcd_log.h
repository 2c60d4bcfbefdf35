// Applies the entries of an etcd member's log that its database lacks. All of them count, committed or not, because the
// cluster may have acknowledged an entry before this member learned of its commit. etcd also logs writes that it then
// refuses, so each entry is judged as etcd judges it. The log is only read.
#ifndef METASTORE_BACKUP_ETCD_LOG_H_
#define METASTORE_BACKUP_ETCD_LOG_H_

#include <string>

#include "backup/etcd_database.h"
#include "core/host/port/executors.h"
#include "core/host/port/files.h"

namespace metastore::backup {

struct LogEnd {
  Term term;
  LogIndex index;
};

/// Returns the bcrypt hash of a password, which etcd 3.4 logs in clear text.
using HashPassword = std::string (*)(BytesView password);

/// `log`: the directory of the segments. `progress` may be null.
port::StorageResult<LogEnd> apply_etcd_log(port::Files& log, Database& database, HashPassword hash_password,
                                           port::Logger* progress);

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_ETCD_LOG_H_
