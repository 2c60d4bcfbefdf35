// A part of storage/finds-damage. Only a corrupt state makes a member say that it differs from its peers. From then on,
// it serves no keys, opens no watch and sends no snapshot. A restart does not undo the verdict of a majority.
#ifndef METASTORE_SIM_ORACLES_STORAGE_DIFFERENCES_H_
#define METASTORE_SIM_ORACLES_STORAGE_DIFFERENCES_H_

#include <cstdint>
#include <set>
#include <string>

#include "sim/oracles/subject.h"
#include "sim/world/counts.h"

namespace metastore::sim {

class DifferenceOracle {
 public:
  explicit DifferenceOracle(const Subject& subject) : subject_(subject) {}

  void on_booted();
  void on_input(const Input& input);
  void on_turn(const ReplicaStatus& status, const Effects& effects);
  void count(Counts& counts) const;

 private:
  void fail(const std::string& what);

  const Subject& subject_;
  std::set<RequestId> key_calls_;  ///< Of clients, since the member differs.
  DataId outvoted_;
  std::uint64_t checked_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_STORAGE_DIFFERENCES_H_
