// The durable tables of the applied state (decisions: LMDB for checkpoints). Calls block; they are made at boot or on a
// Worker. Three implementations: LMDB (storage/engine_lmdb), one that keeps nothing (--engine=memory), and the
// simulator's (sim/engine_sim). Code above this interface must behave the same on all of them.
#ifndef METASTORE_CORE_HOST_PORT_ENGINE_H_
#define METASTORE_CORE_HOST_PORT_ENGINE_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "core/base/bytes.h"
#include "core/base/time.h"
#include "core/host/port/files.h"
#include "core/mvcc/holds.h"
#include "core/replica/stored/checkpoint.h"

namespace metastore::port {

/// Receives the rows of one table in key order. An error stops the reading.
class RowVisitor {
 public:
  virtual StorageStatus row(BytesView key, BytesView value) = 0;
  /// The engine skips the rows before this key.
  virtual BytesView first_key() const { return {}; }
  /// The engine asks after each row, and stops without an error if this is false.
  virtual bool wants_more() const { return true; }
  /// If true, the engine may pass the outline of a record in place of its row (state_rows.h).
  virtual bool wants_outlines() const { return false; }

 protected:
  ~RowVisitor() = default;
};

struct RecordRead {
  mvcc::Wanted record;
  char* message = nullptr;  ///< Has room for the size in the digest.
  bool is_found = false;
};

/// A file from which the missing values of a store can be read.
class RecordSource {
 public:
  /// One thread may read in each lane, beside all other calls. Further bulk lanes have the numbers after `bulk`.
  /// `scan` is for the thread that writes, while it goes through all records in their order.
  enum class Lane : std::uint8_t { light = 0, bulk = 1, last = 4, scan = 5 };
  static constexpr auto bulk_lanes_max = static_cast<std::size_t>(Lane::last);

  virtual ~RecordSource() = default;
  /// For errors.
  virtual std::string name() const { return "member/db"; }
  /// Reads the messages that exist. It checks only their sizes; the caller checks their hashes.
  virtual StorageStatus fetch(std::span<RecordRead> reads, Lane lane) = 0;
};

class Engine : public RecordSource {
 public:
  /// Atomic, and durable when it returns. A failed call is never retried (law 4).
  virtual StorageStatus write(const Checkpoint& checkpoint) = 0;
  /// The same without a sync. The next write() makes it durable too. Until then a power cut may damage the file, so it
  /// is only for a new file that no start reads yet (law 3).
  virtual StorageStatus write_unsynced(const Checkpoint& checkpoint) { return write(checkpoint); }
  /// Reads only checked rows: damage is an error that names the file and the row, never a wrong value.
  virtual StorageStatus read(Table table, RowVisitor& visitor) = 0;
  /// Executes the first of `erases` like a checkpoint, until about `bytes` of records are erased. Returns how many
  /// bytes of `erases` it has used.
  virtual StorageResult<std::size_t> erase_some(BytesView erases, std::uint64_t bytes) = 0;

  /// Rewrites the file without its unused space, about `bytes` in each call. Other calls may come in between. The rows
  /// stay the same, even if the power fails meanwhile. The result is none until the last call. Then it says why nothing
  /// was done, or is empty if the file was rewritten. An error stops the member. `yielded_bytes` of the disk count as
  /// free, because their writer removes them as the disk fills.
  virtual StorageResult<std::optional<std::string>> defragment_some(std::uint64_t bytes,
                                                                    std::uint64_t yielded_bytes) = 0;
  /// The same in one call.
  StorageResult<std::string> defragment() {
    for (;;) {
      std::optional<std::string> result = TRY(defragment_some(16 << 20, 0));
      if (result) return *std::move(result);
    }
  }

  /// Makes a second, empty engine beside this one; an existing second engine is replaced (law 3).
  virtual StorageResult<std::unique_ptr<Engine>> stage() = 0;
  /// The second engine that a former run has filled, or null. It has not been checked since.
  virtual StorageResult<std::unique_ptr<Engine>> staged() = 0;
  /// Reads and checks what open() does.
  virtual StorageStatus check() = 0;
  /// Replaces the contents of this engine by those of `staged`. Atomic, and durable when it returns.
  virtual StorageStatus install(std::unique_ptr<Engine> staged) = 0;
  /// Removes the second engine, if there is one.
  virtual StorageStatus drop_staged() = 0;

  /// The size of the file, for status pages; no decision may depend on it.
  virtual std::uint64_t file_bytes() = 0;
  /// See DiskMeasured. Call it after write().
  virtual StorageResult<std::uint64_t> room_bytes() { return UINT64_MAX; }
  /// About how much defragment() would free.
  virtual StorageResult<std::uint64_t> unused_bytes() { return std::uint64_t{0}; }

  /// How long the last write() took; for metrics, never for decisions.
  Duration write_took;
};

class Engines {
 public:
  virtual ~Engines() = default;
  /// Opens the engine of this data directory, or creates an empty one. A damaged file is an error that names it.
  virtual StorageResult<std::unique_ptr<Engine>> open() = 0;
};

}  // namespace metastore::port

#endif  // METASTORE_CORE_HOST_PORT_ENGINE_H_
