#include "server/memory_meter.h"

#include <algorithm>
#include <string>

namespace metastore::server {
namespace {

constexpr Duration measure_interval = Duration::milliseconds(10);

}  // namespace

void MemoryMeter::measure(Instant now, std::vector<Input>& inputs) {
  const Memory& memory = of_.host.replica().memory();
  const auto report = [&](Use use, std::uint64_t bytes) {
    if (memory.level(use).is_outdated(bytes)) inputs.push_back({{}, MemoryCharged{use, bytes}});
  };
  report(Use::locks, of_.locks.held_bytes());
  report(Use::peers, of_.link.held_bytes());
  report(Use::recorder, of_.host.recorder_bytes() + (of_.archiver != nullptr ? of_.archiver->held_bytes() : 0));
  if (of_.process == nullptr) return;
  // The store's charge is an estimate. If it is much too low, the rest must not count as untracked.
  const mvcc::Store& store = of_.host.replica().store();
  const std::uint64_t charged = store.resident_bytes() + store.values().cached_bytes() + store.values().lent_bytes();
  report(Use::gaps, std::max(store.gap_bytes(), left_of(store.memory().total(), charged + memory.limit_bytes() / 16)));
  measure_process(now, memory, of_.gateway.budget().socket_bytes, inputs);
  if (const port::StorageStatus room = check_room(of_.host.replica()); !room) of_.host.storage_failed(room.error());
}

void MemoryMeter::measure_process(Instant now, const Memory& memory, std::uint64_t kernel_bytes,
                                  std::vector<Input>& inputs) {
  if (now >= reads_limit_at_) {
    reads_limit_at_ = now + measure_interval;
    const std::uint64_t found = of_.process->memory_limit_bytes();
    // It comes first, so that the requests of this turn find the new limit.
    if (const std::uint64_t limit = std::max(found, memory_bytes_min); found != 0 && limit != memory.limit_bytes())
      inputs.insert(inputs.begin(), {now, MemoryResized{limit}});
  }
  if (now < measures_at_) return;
  measures_at_ = now + measure_interval;
  const std::uint64_t explained = left_of(memory.total() - memory.charged(Use::other), kernel_bytes);
  std::uint64_t anonymous = of_.process->anonymous_bytes();
  // The allocator keeps freed pages for later. They must neither threaten the limit nor take much from the shares.
  const std::uint64_t tolerated = explained + memory.program_bytes() + memory.share(Use::log) / 2;
  if (anonymous > std::min(tolerated, memory.usable() - 4 * memory.reserve())) {
    of_.process->trim();
    anonymous = of_.process->anonymous_bytes();
  }
  const std::uint64_t other = left_of(anonymous, explained);
  if (memory.level(Use::other).is_outdated(other)) inputs.push_back({now, MemoryCharged{Use::other, other}});
}

port::StorageStatus MemoryMeter::check_room(const Replica& replica) {
  const Memory& memory = replica.memory();
  const mvcc::Store& store = replica.store();
  if (!replica.applier().is_half_applied()) settled_bytes_ = memory.kept();
  if (settled_bytes_ + store.deletion_bytes() <= memory.loadable()) return Done{};
  // The checkpoint copies all changes in one step, and may do so in the step that finishes the entry.
  const std::uint64_t rows_bytes = store.unsaved_bytes() + left_of(memory.kept(), settled_bytes_);
  const std::uint64_t coming_bytes = rows_bytes + 2 * memory.reserve();
  if (rows_bytes == 0 || memory.total() + coming_bytes <= memory.limit_bytes()) return Done{};
  const std::uint64_t real_bytes = of_.process->memory_limit_bytes();
  if (real_bytes == 0 || of_.process->anonymous_bytes() + coming_bytes <= real_bytes) return Done{};
  return port::StorageError{"the store outgrows " + std::to_string(real_bytes >> 20) + " MiB of memory",
                            "The data directory is whole: raise the limit to at least " +
                                std::to_string(memory_needed_for(settled_bytes_, store.deletion_bytes()) >> 20) +
                                " MiB, and start again",
                            port::StorageError::Kind::other, '.'};
}

}  // namespace metastore::server
