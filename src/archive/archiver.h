// Writes a member's archive: the applied entries every few seconds, a base now and then, and the timekeeper's notes. A
// worker of its own does all I/O, and nothing waits for it. Entries that do not fit into memory meanwhile are dropped:
// that leaves a gap.
#ifndef METASTORE_ARCHIVE_ARCHIVER_H_
#define METASTORE_ARCHIVE_ARCHIVER_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "archive/base_reader.h"
#include "archive/shelf.h"
#include "archive/timekeeper.h"
#include "core/host/port/executors.h"
#include "core/replica/replica.h"
#include "storage/checkpointer.h"
#include "storage/scrub.h"

namespace metastore::archive {

/// All of them outlive the archiver. The workers must end before it.
struct ArchiverPorts {
  port::Loop& loop;
  port::Directory& directory;
  port::Worker& worker;
  storage::Checkpointer& checkpointer;
  storage::Scrub& scrub;
  port::Inbox& replica;
  port::Logger& logger;
};

struct Figures {
  LogIndex restorable;  ///< The newest entry that can be restored; 0 if none.
  Duration age;         ///< Of that entry. Without one, the time since the start.
  Duration lag;         ///< The age of the oldest write that cannot be restored yet.
  std::uint64_t oldest_unix_seconds = 0;
  std::uint64_t newest_unix_seconds = 0;
  std::uint64_t bytes = 0;
  std::uint64_t gaps = 0;
  std::uint64_t bases = 0;
  bool is_failing = false;
  bool is_name_in_use = false;
};

class Archiver final : public port::AppliedSink, private port::Task {
 public:
  /// Requires: the replica has had no turn.
  Archiver(const Replica& replica, const Options& options, bool is_forced, const ArchiverPorts& ports);
  ~Archiver() { ports_.loop.cancel(*this); }

  void take(const std::vector<AppliedEntry>& entries) override;
  bool claim(const Reply& reply) override;
  /// The member stops: entries wait no longer, and a last mark follows, and no base begins.
  void hurry();
  /// Whether all entries and that mark are written, or cannot be.
  bool is_settled() const {
    return figures_.is_failing || (pieces_.empty() && !writing_.piece && !timekeeper_.is_reading());
  }
  Figures figures() const;
  std::uint64_t held_bytes() const;

 private:
  /// A file of entries, or a note, that is not written yet.
  struct Piece {
    FileHead head;
    std::vector<std::string> blocks = {};
    std::uint64_t bytes = 0;
    std::uint64_t room_until = 0;  ///< The last block is full at this value of `bytes`.
    Instant began;
  };
  struct Writing final : port::Job {
    Writing(Archiver& owner_, Shelf shelf_) : owner(owner_), shelf(std::move(shelf_)) {}
    void run() override;
    void done() override { owner.on_written(); }
    port::StorageStatus write();

    Archiver& owner;
    Shelf shelf;
    bool is_busy = false;
    WallTime now;
    WallTime base_time;
    std::optional<Piece> piece;  ///< After a failure, it stays for the next attempt.
    std::optional<BaseReader::Slice> slice;
    bool drops_base = false;
    bool compares = false;
    bool has_piece_written = false;
    port::StorageStatus status = Done{};
    Stock stock;
  };
  struct Reading final : port::Job {
    explicit Reading(Archiver& owner_) : owner(owner_) {}
    void run() override;
    void done() override { owner.on_read(); }

    Archiver& owner;
    bool is_busy = false;
    std::optional<BaseReader> base;
    port::StorageResult<BaseReader::Slice> slice = BaseReader::Slice();
  };

  /// Whether the state is marked as one of this history (decisions: Archive).
  bool may_begin() const;
  void begin_at(const Stamp& stamp, std::string gap);
  void add(const Stamp& stamp, BytesView command);
  void report_gap(LogIndex after, const std::string& cause);

  void run() override;
  bool is_due(const Piece& piece) const;
  void write_next();
  void on_written();
  void take_findings();
  void on_failed(const port::StorageError& error);

  bool is_base_due() const;
  void read_next();
  void on_read();
  void end_base(bool is_usable);

  const Replica& replica_;
  const Options options_;
  const ArchiverPorts ports_;
  const std::uint64_t waiting_bytes_max_;
  const std::uint64_t slice_bytes_;  ///< Of a base.
  const LogIndex begins_at_;         ///< No earlier state is archived.
  Timekeeper timekeeper_;
  std::optional<Stamp> last_;  ///< None until the archive begins.
  std::deque<Piece> pieces_;
  std::uint64_t waiting_bytes_ = 0;  ///< Of these.
  Writing writing_;
  Reading reading_{*this};
  std::optional<BaseReader::Slice> slice_;  ///< Read, and not given to the worker yet.
  std::optional<Stock> stock_;              ///< None until the first file is written.
  std::string failure_;
  Instant writes_at_;  ///< After a failure.
  Instant compares_at_;
  Instant reads_at_;
  Duration base_pause_;
  std::uint64_t freed_before_base_ = 0;
  std::optional<Instant> broken_since_;  ///< While the newest entries have no base.
  bool has_warned_ = false;              ///< Of a gap, since then.
  bool is_hurried_ = false;
  WallTime restorable_time_ = timekeeper_.now();
  Figures figures_;
};

}  // namespace metastore::archive

#endif  // METASTORE_ARCHIVE_ARCHIVER_H_
