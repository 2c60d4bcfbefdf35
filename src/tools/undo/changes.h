// What happened to the selected keys, without their values. An archive, a snapshot and the store's history each
// continue it where the one before has ended. An undo finds its earlier point in it, and what that point lacks.
#ifndef METASTORE_TOOLS_UNDO_CHANGES_H_
#define METASTORE_TOOLS_UNDO_CHANGES_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/base/tagged.h"
#include "tools/undo/kubernetes.h"

namespace metastore::tools::undo {

struct Event {
  enum class Kind : std::uint8_t { creation, update, deletion };
  Revision revision;
  Kind kind = Kind::deletion;
  DeletionMark mark = DeletionMark::unreadable;
  bool has_lease = false;
  WallTime time = {};  ///< Only an archive has it.
};

struct Revisions {
  Revision first;
  Revision last;
};

class Changes {
 public:
  /// It begins after this revision.
  explicit Changes(Revision start) : end_(start) {}

  /// The events of a key must come in their order, and may be repeated. Of many updates in a row only some are kept.
  void add(const std::string& key, const Event& event);
  /// The revisions after end() up to `last` are complete, or cannot be known.
  void complete_to(Revision last) { end_ = std::max(end_, last); }
  void skip_to(Revision last);

  Revision end() const { return end_; }
  const std::map<std::string, std::vector<Event>>& by_key() const { return by_key_; }
  std::span<const Event> of(const std::string& key) const;
  bool has_deletion(const std::string& key, Revisions among) const;
  /// From the first to the last of these revisions that is not known.
  std::optional<Revisions> unknown(Revisions among) const;

 private:
  Revision end_;
  std::map<std::string, std::vector<Event>> by_key_;
  std::vector<Revisions> gaps_;
};

/// An earlier point that a preview can take.
struct Offer {
  Revision revision;
  std::optional<Revision> until;  ///< None: the present.
  std::uint64_t keys = 0;         ///< That existed then, and were deleted since.
  std::string key;                ///< It changed in the next revision, at `time`.
  WallTime time;
  bool is_guess = false;  ///< That change is taken for a deletion mark, though its value is unreadable.
};

/// The deletions up to a revision.
class Deletions {
 public:
  /// `changes` must outlive this, and not change.
  Deletions(const Changes& changes, Revision until, bool takes_leased = false);

  std::optional<Offer> last() const;
  /// The revisions before the last one that have deleted the most keys.
  std::vector<Offer> largest_earlier() const;
  /// The starts of ever longer runs of deletions that have more keys than `shown`, and end with it. A run ends where
  /// the distance between two deletions is far larger than within it.
  std::vector<Offer> runs(const Offer& shown) const;
  /// Each time that Kubernetes began to delete this key, oldest first: it marks the key, deletes what depends on it,
  /// and deletes the key. Among unreadable updates, the mark is taken to be the last one before which the most keys
  /// exist.
  std::vector<Offer> marks(const std::string& key) const;

 private:
  struct Deletion {
    const std::string* key;
    const Event* event;
    bool can_be_undone;
    Revision revision() const { return event->revision; }
  };

  Offer before(const std::string& key, const Event& event, std::optional<Revision> until) const;

  const Changes& changes_;
  Revision until_;
  std::vector<Deletion> deletions_;  ///< Oldest first.
  std::vector<Revision> creations_;  ///< Of the deleted keys, sorted. 0 if it lies before the changes.
};

}  // namespace metastore::tools::undo

#endif  // METASTORE_TOOLS_UNDO_CHANGES_H_
