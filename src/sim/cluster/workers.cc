#include "sim/cluster/workers.h"

#include <algorithm>

namespace metastore::sim {

std::unique_ptr<WorkerSim> Workers::create(const std::string& stream) const {
  return std::make_unique<WorkerSim>(world_, Prng(plan_.seed, stream), plan_.disk);
}

server::StoragePorts Workers::create_for_storage(Disks& disks, const std::string& boot_name) {
  const auto worker = [&](std::size_t place, const std::string& stream) {
    auto created = create(stream + " " + boot_name);
    storage_[place] = created.get();
    return created;
  };
  return {.files = disks.files(),
          .engines = disks.engines(),
          .log_worker = worker(0, "worker"),
          .engine_worker = worker(1, "engine worker"),
          .light_fetch_worker = worker(2, "fetch worker 0"),
          .bulk_fetch_worker = worker(3, "fetch worker 1")};
}

std::unique_ptr<WorkerSim> Workers::create_for_crypto(const std::string& boot_name) {
  auto created = create("crypto " + boot_name);
  crypto_ = created.get();
  return created;
}

void Workers::on_stopping() {
  if (storage_[0] != nullptr) stalls_ += log().stalls();
  storage_ = {};
}

void Workers::pause() {
  for (WorkerSim* worker : storage_) worker->pause();
}

void Workers::resume() {
  for (WorkerSim* worker : storage_) worker->resume();
}

Instant Workers::end_stalls() {
  Instant over = crypto_->end_stalls();
  for (WorkerSim* worker : storage_) over = std::max(over, worker->end_stalls());
  return over;
}

}  // namespace metastore::sim
