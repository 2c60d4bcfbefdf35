// Checks what the flight recorder relies on. Each input must decode to itself. At drawn turns, the member's state is
// saved and loaded into a second replica, which must emit the same effects from then on.
#ifndef METASTORE_SIM_RECORDINGS_TWIN_H_
#define METASTORE_SIM_RECORDINGS_TWIN_H_

#include <memory>
#include <string>

#include "core/base/prng.h"
#include "core/replica/replica.h"
#include "sim/world/counts.h"

namespace metastore::sim {

class Twin {
 public:
  /// Unless `is_loaded`, only inputs are checked.
  Twin(Prng prng, bool is_loaded) : prng_(prng), is_loaded_(is_loaded) {}

  void on_boot();
  /// These return what is wrong, or "".
  std::string on_input(const Input& input, BytesView encoded);
  std::string on_effects(const Effects& effects, const Replica& original);
  void count(Counts& counts) const;

 private:
  std::string load(const Replica& original);

  Prng prng_;
  const bool is_loaded_;
  std::unique_ptr<Replica> replica_;
  Effects effects_;
  std::uint64_t turns_ = 0;
  std::uint64_t loads_at_ = 0;
  std::uint64_t loads_ = 0;
  std::uint64_t compared_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_RECORDINGS_TWIN_H_
