// Reads revisions that no reply has mentioned directly from a member's store. That is for a compaction which the
// surveyor could not precede.
#ifndef METASTORE_SIM_ORACLES_KV_DIRECT_SURVEY_H_
#define METASTORE_SIM_ORACLES_KV_DIRECT_SURVEY_H_

#include <string>
#include <utility>

#include "core/mvcc/store.h"
#include "sim/history/history.h"

namespace metastore::sim {

/// Returns false if the store lacks one of these revisions.
inline bool survey_up_to(Revision last, const mvcc::Store& store, History& history, Instant now) {
  history.saw_revision(last.value());
  while (history.settled_revision() < last.value()) {
    const Revision revision(history.settled_revision() + 1);
    if (!store.check_readable(revision).ok()) return false;
    Survey survey{.invoked = now, .kvs = {}};
    store.range(mvcc::KeyRange::all(), revision, [&](mvcc::Record record) {
      survey.kvs.push_back({.key = std::string(record.key()),
                            .value = std::string(store.values().recall_value(record)),
                            .create_revision = record.create_revision().value(),
                            .mod_revision = record.mod_revision().value(),
                            .version = record.version(),
                            .lease = record.lease().value()});
      return true;
    });
    history.add_survey(revision.value(), std::move(survey));
  }
  return true;
}

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_KV_DIRECT_SURVEY_H_
