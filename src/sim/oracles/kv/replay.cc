#include "sim/oracles/kv/replay.h"

#include <string>
#include <utility>

namespace metastore::sim {

std::optional<Violation> ReplayOracle::on_applied(Instant now, std::uint64_t life, LogIndex applied,
                                                  std::uint64_t hash) {
  State& known = states_[applied];
  const std::uint64_t life_before = std::exchange(known.life, life);
  if (life_before == 0) known.hash = hash;
  if (life_before != 0 && life_before != life) ++checked_;
  if (known.hash == hash) return std::nullopt;
  return Violation{Oracle::members_agree, now,
                   "entries up to " + std::to_string(applied.value()) +
                       " led to a different state than on another member or in an earlier run"};
}

std::optional<Violation> ReplayOracle::on_told(Instant now, LogIndex applied, std::uint32_t hash) {
  const auto [known, is_new] = told_.try_emplace(applied, hash);
  if (!is_new) ++told_again_;
  if (known->second == hash) return std::nullopt;
  return Violation{Oracle::members_agree, now,
                   "the reported hash of the state after entry " + std::to_string(applied.value()) +
                       " differs from an earlier report"};
}

}  // namespace metastore::sim
