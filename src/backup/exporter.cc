#include "backup/exporter.h"

#include <utility>

#include "core/base/assert.h"

namespace metastore::backup {

void Exporter::take(std::vector<BackupStep> steps) {
  for (BackupStep& step : steps) {
    if (step.kind == BackupStep::Kind::drop) {
      calls_.erase(step.id);
      continue;
    }
    Call& call = calls_.try_emplace(step.id, *this, step.id).first->second;
    if (step.expected) call.writer.expect(*step.expected);
    if (step.kind == BackupStep::Kind::rows) {
      ASSERT(call.copy.open().value()->write({{}, std::move(step.rows)}).ok());
    } else if (worker_ != nullptr) {
      worker_->submit(call);
    } else {
      call.run();
      call.done();
    }
  }
}

void Exporter::Call::run() {
  slice = writer.next(owner.engine_ != nullptr ? *owner.engine_ : *copy.open().value(), owner.slice_bytes_);
}

void Exporter::Call::done() {
  if (!slice) {
    if (owner.scrub_ != nullptr) owner.scrub_->add_finding(slice.error());
    return owner.inbox_.post(BackupFailed{id, Bytes::copy_of(slice.error().cause)});
  }
  // From here on, only the loop's thread has the pages.
  SnapshotWriter::Slice read = std::move(slice).value();
  owner.inbox_.post(BackupRead{id, std::move(read.pages), read.remaining_bytes, Bytes::copy_of(read.digest)});
}

}  // namespace metastore::backup
