// The two ends of an archive: the host gives it the applied entries, and it writes them to a directory that may come
// and go.
#ifndef METASTORE_CORE_HOST_PORT_ARCHIVE_H_
#define METASTORE_CORE_HOST_PORT_ARCHIVE_H_

#include <string>
#include <vector>

#include "core/host/port/files.h"
#include "core/replica/boundary/applied_entry.h"
#include "core/replica/boundary/effects.h"

namespace metastore::port {

class AppliedSink {
 public:
  /// The entries of one turn. There is at least one.
  virtual void take(const std::vector<AppliedEntry>& entries) = 0;
  /// Takes the reply if it answers a read of the archive. The entries of that turn follow.
  virtual bool claim(const Reply& reply) = 0;

 protected:
  ~AppliedSink() = default;
};

class Directory {
 public:
  virtual ~Directory() = default;
  /// Finds the directory anew, or creates it. The result is valid until the next call. It blocks.
  virtual StorageResult<Files*> open() = 0;
  /// Locks a file in the open directory, and keeps that lock. False if another process holds it.
  virtual bool lock(const std::string& /*name*/) { return true; }
};

}  // namespace metastore::port

#endif  // METASTORE_CORE_HOST_PORT_ARCHIVE_H_
