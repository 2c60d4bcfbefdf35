// Writes the actions of a drawn run into a file, each before it is executed, because the run may crash the process. It
// must never change the actions that it writes.
#ifndef METASTORE_SIM_TOOLS_ACTION_WRITER_POSIX_H_
#define METASTORE_SIM_TOOLS_ACTION_WRITER_POSIX_H_

#include <cstdio>

#include "core/host/port/loop.h"
#include "sim/run/scenario.h"

namespace metastore::sim {

class ActionWriter final : public port::Task {
 public:
  explicit ActionWriter(std::FILE* out) : out_(out) {}
  void set(Simulation& simulation) { simulation_ = &simulation; }
  void run() override {
    for (const Action& action : simulation_->take_actions()) std::fputs(action_line(action).c_str(), out_);
    std::fflush(out_);
  }

 private:
  std::FILE* out_;
  Simulation* simulation_ = nullptr;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_TOOLS_ACTION_WRITER_POSIX_H_
