// What all jobs of the engine's worker share. After one has failed, no other one begins, and the failure is reported
// once (law 4).
#ifndef METASTORE_STORAGE_ENGINE_JOBS_H_
#define METASTORE_STORAGE_ENGINE_JOBS_H_

#include <memory>

#include "core/host/port/engine.h"
#include "core/host/port/executors.h"
#include "core/host/port/loop.h"

namespace metastore::storage {

struct EngineJobs {
  /// Called on the loop when a job is done. Only the first failure is reported.
  bool has_succeeded(const port::StorageStatus& status) {
    if (is_failure_reported) return false;
    is_failure_reported = !status;
    if (is_failure_reported) inbox.storage_failed(status.error());
    return !is_failure_reported;
  }

  std::unique_ptr<port::Engine> engine;
  port::Worker& worker;
  port::Inbox& inbox;
  bool worker_has_failed = false;    ///< Used by the worker only.
  bool is_failure_reported = false;  ///< Used by the loop only.
};

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_ENGINE_JOBS_H_
