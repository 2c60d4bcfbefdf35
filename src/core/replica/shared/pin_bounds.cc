#include "core/replica/shared/pin_bounds.h"

#include <algorithm>
#include <string>

#include "core/base/limit_line.h"
#include "core/kv/cost.h"

namespace metastore {

LogLine PinBounds::Cause::line() const {
  LogLine line = limit_line(limit);
  const char* const cause = is_disk ? "the disk has no room for a reader's compacted history; no higher limit helps"
                                    : "a reader has kept too much compacted history";
  line.fields.push_back({"cause", std::string(cause)});
  return line;
}

std::uint64_t PinBounds::disk_bytes(Yields yields, std::uint64_t kept_bytes) const {
  // The rest takes the writes until the erases are done. So little as one checkpoint is written in any case.
  const std::uint64_t room = state_.disk_room_bytes + kept_bytes;
  return std::max(state_.config.limits.checkpoint_bytes, yields == Yields::first ? room / 4 : room - room / 8);
}

PinBounds::Footprint PinBounds::footprint() const {
  const mvcc::Store& store = state_.store();
  return {kv::resident_bytes(*state_.applier, state_.config.has_engine), store.encoded_bytes() + store.unfreed_bytes()};
}

PinBounds::Bound PinBounds::of_store(Yields yields, Limit limit, Footprint before) const {
  const mvcc::Store& store = state_.store();
  const Memory& memory = state_.memory;
  const Footprint now = footprint();
  const std::uint64_t share = yields == Yields::first ? memory.share_of_pins() : UINT64_MAX;
  const std::uint64_t memory_bytes = memory.is_tight()                                        ? memory.reserve()
                                     : left_of(now.memory_bytes, before.memory_bytes) > share ? share
                                                                                              : UINT64_MAX;
  const std::uint64_t kept_bytes = store.unfreed_bytes();
  const bool has_grown_on_disk = left_of(now.disk_bytes, before.disk_bytes) > disk_bytes(yields, kept_bytes);
  // Without an engine, large values take memory too.
  const Revision of_values = store.oldest_within(state_.config.has_engine ? UINT64_MAX : memory_bytes);
  return std::ranges::max(
      {Bound{store.oldest_within(state_.config.limits.*limit), {limit}},
       Bound{std::max(store.oldest_within_memory(memory_bytes), of_values), {&Limits::memory_bytes_max}},
       Bound{store.oldest_within(disk_bytes(has_grown_on_disk ? yields : Yields::last, kept_bytes)), {limit, true}}},
      {}, &Bound::oldest);
}

std::optional<PinBounds::Cause> PinBounds::exceeded_in_engine(Yields yields, std::uint64_t kept_bytes) const {
  if (kept_bytes > state_.config.limits.pinned_bytes_max) return Cause{&Limits::pinned_bytes_max};
  if (kept_bytes > disk_bytes(yields, kept_bytes)) return Cause{&Limits::pinned_bytes_max, true};
  return std::nullopt;
}

}  // namespace metastore
