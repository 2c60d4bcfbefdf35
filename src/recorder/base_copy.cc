#include "recorder/base_copy.h"

#include "core/replica/stored/state_rows.h"

namespace metastore::recorder {

void BaseCopy::copy_slice(std::uint64_t bytes) {
  slice_bytes_ = bytes;
  step_ = Step::read;
  ports_.checkpointer->jobs().worker.submit(*this);
}

void BaseCopy::discard() {
  step_ = Step::discard;
  ports_.worker.submit(*this);
}

port::StorageStatus BaseCopy::row(BytesView key, BytesView value) {
  is_past_revision_ = key >= NumberKey(mvcc::RevisionPair{revision_.next()}).view();
  if (!is_past_revision_) add_row(rows_, last_key_.assign(key), value);
  return Done{};
}

void BaseCopy::run() {
  if (step_ == Step::read) {
    storage::EngineJobs& jobs = ports_.checkpointer->jobs();
    if (jobs.worker_has_failed) return;
    status_ = jobs.engine->read(Table::records, *this);
    jobs.worker_has_failed = !status_;
    first_key_ = last_key_ + '\0';
    return;
  }
  is_over_ = step_ == Step::discard || rows_.size() < slice_bytes_;
  status_ = step_ == Step::discard ? ring_.discard_base() : ring_.append_to_base(files_, rows_, is_over_);
  rows_.fields.clear();
}

void BaseCopy::done() {
  if (step_ == Step::read) {
    // A failure of the engine stops the member (law 4).
    if (!ports_.checkpointer->jobs().has_succeeded(status_)) return;
    step_ = Step::write;
    return ports_.worker.submit(*this);
  }
  step_ = Step::idle;
  idle_since_ = ports_.loop.now();
  ports_.loop.run_soon(owner_);
}

}  // namespace metastore::recorder
