// Decides what an undo writes. It compares each selected key at the earlier point with the same key now. It undoes only
// what happened up to the revision `until`, so a second run with the same revisions writes only what the first one has
// not written.
#ifndef METASTORE_TOOLS_UNDO_PLAN_H_
#define METASTORE_TOOLS_UNDO_PLAN_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/tagged.h"
#include "tools/undo/changes.h"

namespace metastore::tools::undo {

/// A key at one revision.
struct KeyState {
  std::string key;
  std::string value = {};
  Revision created = {};
  Revision modified = {};
  LeaseId lease = {};
};

/// What happened to a key since the earlier point.
enum class Change : std::uint8_t { deleted, changed, created };
/// What the undo does about it.
enum class Verdict : std::uint8_t { write, skip_leased, skip_later, not_asked };

struct Wishes {
  bool reverts_changed = false;
  bool deletes_created = false;
  bool includes_leased = false;
  bool reverts_marks = false;
  /// Where Kubernetes began to delete the namespace. Each unreadable update from there on counts as a deletion mark.
  std::optional<Revision> marks_from = {};

  bool is_mark(DeletionMark mark, Revision revision) const {
    return mark == DeletionMark::present || (mark == DeletionMark::unreadable && marks_from && revision >= *marks_from);
  }
};

struct Difference {
  std::string key;
  Change change = Change::deleted;
  Verdict verdict = Verdict::write;
  bool is_marked = false;       ///< The value that comes back has a deletion mark.
  Revision created = {};        ///< At the earlier point; of a created key, now.
  Revision expected = {};       ///< The key's last change now, or 0 if it is missing. The write requires it.
  LeaseId lease = {};           ///< Of a deleted key at the earlier point; of any other, now.
  std::size_t value_bytes = 0;  ///< Of the value that comes back.
  /// That value, if it is to be written and the plan had room for it.
  std::optional<std::string> value = {};
  std::string excerpt = {};         ///< Of the values, ready to be printed.
  std::string encryption_key = {};  ///< Of the value that comes back.
};

struct UndoPlan {
  /// In the order of the writes: keys that come back or change in the order of their creation, then deletions.
  std::vector<Difference> differences;
  std::uint64_t equal_keys = 0;

  std::uint64_t writes() const;
  /// Whether it writes a key that is missing. No condition of a write can tell when such a key was last deleted.
  bool revives() const;
  /// Takes back the plan for the missing keys that `changes` has deleted in these revisions.
  void skip_deleted(const Changes& changes, Revisions among);
};

/// Values that a plan keeps in memory. Further ones are read again when they are written.
inline constexpr std::size_t kept_value_bytes_max = 32 << 20;

class Planner {
 public:
  Planner(const Wishes& wishes, Revision until, std::size_t kept_bytes_max = kept_value_bytes_max)
      : wishes_(wishes), until_(until), room_bytes_(kept_bytes_max) {}

  /// Takes one key. `then` or `now` is null if the key is missing there. Keys must come in their order.
  void add(const KeyState* then, const KeyState* now);
  UndoPlan finish() &&;

 private:
  Wishes wishes_;
  Revision until_;
  std::size_t room_bytes_;
  UndoPlan plan_;
};

}  // namespace metastore::tools::undo

#endif  // METASTORE_TOOLS_UNDO_PLAN_H_
