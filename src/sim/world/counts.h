// How often each fault happened in a run, and how much each oracle checked. Every part of the simulator adds its own
// rows. A row that stays zero in a whole swarm is an error: that fault or oracle did nothing.
#ifndef METASTORE_SIM_WORLD_COUNTS_H_
#define METASTORE_SIM_WORLD_COUNTS_H_

#include <cstdint>
#include <map>
#include <string>
#include <utility>

namespace metastore::sim {

class Counts {
 public:
  /// Several parts may add to one row. The first word says what it counts: fault, judged, done, mark, excuse or
  /// transport.
  void add(std::string name, std::uint64_t count) { rows_[std::move(name)] += count; }
  /// 0 if no part has added this row.
  std::uint64_t of(const std::string& name) const { return rows_.contains(name) ? rows_.at(name) : 0; }
  const std::map<std::string, std::uint64_t>& rows() const { return rows_; }

 private:
  std::map<std::string, std::uint64_t> rows_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_WORLD_COUNTS_H_
