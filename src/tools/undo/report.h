// What `metastore undo` prints of a plan and of its result.
// Keys and values appear only in the notation of core/base/text.h.
#ifndef METASTORE_TOOLS_UNDO_REPORT_H_
#define METASTORE_TOOLS_UNDO_REPORT_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/json_text.h"
#include "core/base/tagged.h"
#include "tools/undo/plan.h"
#include "tools/undo/writer.h"

namespace metastore::tools::undo {

struct Warning {
  std::string text;
  std::vector<std::string> keys = {};
  std::string flag = {};  ///< If there is one, --apply is refused without it.
};

/// "1 key", "2 keys".
std::string keys_text(std::uint64_t count);
std::string number_text(Revision revision);
/// " at" and the time, if it is known.
std::string time_text(WallTime time);
/// The flags that select these revisions.
std::string flags_text(Revision revision, std::optional<Revision> until);
/// A line for each offer below the title, or nothing. `more_flags` follow those of each offer.
std::string describe(const std::string& title, const std::vector<Offer>& offers, const std::string& more_flags);
/// The keys that stay lost or come back stale, because they changed in the revisions that the plan undoes.
std::vector<Warning> losses(const UndoPlan& plan, const Wishes& wishes, const Changes& changes, Revisions undone);
/// Each list names up to `rows` keys.
std::string describe(const UndoPlan& plan, Revision until, std::size_t rows);
std::string describe(const std::vector<Warning>& warnings, std::size_t rows);
std::string describe(const std::vector<Unwritten>& unwritten, std::size_t rows);
/// All three, with every key.
void write_json(JsonText& json, const UndoPlan& plan, const std::vector<Warning>& warnings, const PlanWriter& writer);

}  // namespace metastore::tools::undo

#endif  // METASTORE_TOOLS_UNDO_REPORT_H_
