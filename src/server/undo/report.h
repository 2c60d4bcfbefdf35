// What `metastore undo` prints of a plan and of its result.
// Keys and values appear only in the notation of notation.h.
#ifndef METASTORE_SERVER_UNDO_REPORT_H_
#define METASTORE_SERVER_UNDO_REPORT_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "core/base/tagged.h"
#include "server/undo/plan.h"
#include "server/undo/writer.h"

namespace metastore::server::undo {

struct Deletion {
  std::string key;
  Revision revision;
};

/// "1 key", "2 keys".
std::string keys_text(std::uint64_t count);
/// The revisions before `last` that have deleted the most keys.
std::string describe_earlier(const std::vector<Deletion>& deletions, Revision last);
/// Each list names up to `rows` keys.
std::string describe(const Plan& plan, Revision until, std::size_t rows);
std::string describe(const std::vector<Unwritten>& unwritten, std::size_t rows);

}  // namespace metastore::server::undo

#endif  // METASTORE_SERVER_UNDO_REPORT_H_
