// Measures how much of a step's budget was used since its construction. The unit is a byte of a reply, and other
// work counts by its equivalent.
#ifndef METASTORE_CORE_REPLICA_REQUESTS_REPLY_COST_H_
#define METASTORE_CORE_REPLICA_REQUESTS_REPLY_COST_H_

#include <cstddef>
#include <cstdint>

#include "core/kv/applier.h"
#include "core/replica/boundary/effects.h"

namespace metastore {

class ReplyCost {
 public:
  ReplyCost(const Effects& effects, const kv::Applier& applier)
      : effects_(effects), applier_(applier), replies_(effects.replies.size()), work_bytes_(applier.work_bytes()) {}

  std::uint64_t bytes() const {
    // Each request costs something, even if its reply is empty.
    std::uint64_t cost = 64 + applier_.work_bytes() - work_bytes_;
    for (std::size_t i = replies_; i < effects_.replies.size(); ++i) {
      if (const auto* reply = get_if<Bytes>(&effects_.replies[i].result)) cost += reply->size();
    }
    return cost;
  }

 private:
  const Effects& effects_;
  const kv::Applier& applier_;
  const std::size_t replies_;
  const std::uint64_t work_bytes_;
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_REQUESTS_REPLY_COST_H_
