// Finds out what a member's times are worth, and says so in notes. It makes a linearizable read every second. If that
// read finds no new entry, the state was the cluster's newest when the read began, and a mark may vouch for that time.
// A member that is cut off gets no response, so it vouches for nothing.
#ifndef METASTORE_ARCHIVE_TIMEKEEPER_H_
#define METASTORE_ARCHIVE_TIMEKEEPER_H_

#include <optional>
#include <vector>

#include "archive/archive_file.h"
#include "archive/options.h"
#include "core/host/port/executors.h"
#include "core/host/port/loop.h"

namespace metastore::archive {

/// Clients count from 1, and the steps of locks from twice this number.
inline constexpr std::uint64_t first_read_id = std::uint64_t{1} << 61;
inline bool is_own_read(RequestId id) { return id.value() / first_read_id == 1; }

class Timekeeper {
 public:
  /// The ports outlive it.
  Timekeeper(const Options& options, port::Loop& loop, port::Inbox& replica, port::Logger& logger);

  /// The wall clock as the archive has it.
  WallTime now() const;
  /// Call it once, before run(), with the entry at which this run begins to archive.
  void begin(const Stamp& first) { confirmed_ = {first}; }
  /// Returns the notes that are due, and begins the next read in time. `last` is the newest applied entry.
  std::vector<FileHead> run(const Stamp& last, bool may_mark);
  /// The member stops: one more read begins now, and a mark follows it.
  void read_last_time(const Stamp& last);
  /// Takes the reply if it answers one of its reads. Call run() after the entries of that turn.
  bool claim(const Reply& reply);
  bool is_reading() const { return read_.has_value(); }

 private:
  struct Read {
    Stamp from;  ///< The newest entry and the time when it began.
    Instant began;
    std::optional<bool> has_succeeded = {};
  };
  /// The last read that has succeeded.
  struct Confirmation {
    Stamp at;  ///< The newest entry and the time when it ended.
    std::optional<Instant> began = {};
  };

  void begin_read(const Stamp& last, Instant deadline);
  /// Adds a note if the member was stopped or cut off, and has applied writes since.
  void note_lapse(const Stamp& last, std::vector<FileHead>& notes);
  void end_read(const Stamp& last, bool may_mark, std::vector<FileHead>& notes);

  const Options options_;
  port::Loop& loop_;
  port::Inbox& replica_;
  port::Logger& logger_;
  RequestId id_;
  std::optional<Read> read_;
  Confirmation confirmed_;
  std::optional<Stamp> unmarked_;  ///< Where that read began, until a mark says so.
  Revision late_revision_;         ///< Of the last note of a lapse.
  Instant notes_lapse_at_;
  Instant reads_at_;
  Instant marks_at_;
  Instant looked_at_ = loop_.now();
  WallTime looked_time_ = now();
};

}  // namespace metastore::archive

#endif  // METASTORE_ARCHIVE_TIMEKEEPER_H_
