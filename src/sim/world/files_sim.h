// A simulated disk that forgets what was not synced. It implements port::Files in memory and keeps apart what programs
// see and what the disk holds. On a power loss, each un-synced write, size change and name is kept, lost, torn at a
// 512-byte sector, or kept although an earlier one is lost, as drawn. Synced data is never lost.
// It must be neither more nor less reliable than a journaling file system on a drive that honours flushes: a sector
// holds one of its contents since the last sync, and a file's name is durable only once its directory was synced.
// Source: the fault models of ALICE (Pillai and others, 2014) and TigerBeetle's testing/storage.zig.
#ifndef METASTORE_SIM_WORLD_FILES_SIM_H_
#define METASTORE_SIM_WORLD_FILES_SIM_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/prng.h"
#include "core/host/port/files.h"
#include "sim/world/file_image.h"

namespace metastore::sim {

/// The ways in which a disk can fail while it has power.
enum class DiskFault : std::uint8_t {
  none,
  sync_error,   ///< One call of sync fails, for a file or a directory.
  write_error,  ///< One call that changes something fails after doing a part of it.
  full,         ///< No file can grow any more.
  read_error,   ///< One fetch of values fails, or returns other bytes.
};

/// How often a disk has failed. A kind of fault that stays at zero was not tested.
struct DiskFaultCounts {
  std::uint64_t sync_errors = 0;
  std::uint64_t write_errors = 0;
  std::uint64_t full = 0;
  std::uint64_t read_errors = 0;
};

class FilesSim final : public port::Files {
 public:
  explicit FilesSim(Prng prng, CrashWeights weights = {1, 1, 1, 1, 1});
  ~FilesSim() override;

  port::StorageResult<std::unique_ptr<port::File>> open(std::string_view path, port::OpenMode mode) override;
  bool exists(std::string_view path) override;
  port::StorageResult<std::vector<std::string>> list(std::string_view directory) override;
  port::StorageStatus create_directory(std::string_view path) override;
  port::StorageStatus rename(std::string_view from, std::string_view to) override;
  port::StorageStatus remove(std::string_view path) override;
  port::StorageStatus sync_directory(std::string_view directory) override;
  port::StorageResult<std::uint64_t> free_bytes(std::string_view) override { return room_bytes(); }
  /// Gives the disk a size. Each file takes its whole length, even a hole, and a call that needs more room fails.
  void set_size(std::uint64_t bytes) { size_bytes_ = bytes; }
  bool is_displaced() override { return is_displaced_; }
  /// Another disk is mounted over this one.
  void displace() { is_displaced_ = true; }

  /// The number of calls of Files and File so far, including reads. The k-th call makes operations() equal to k.
  std::uint64_t operations() const { return operations_; }
  /// The calls among them that synced records of the log, and not only zeros.
  std::uint64_t log_syncs() const { return log_syncs_; }
  /// Cuts the power during the call that makes operations() equal to `operation`. That call may be done in part. It and
  /// all later calls return a StorageError until power_on(). 0 cancels the order.
  void power_off_at(std::uint64_t operation) {
    power_off_at_ = operation;
    ends_process_alone_ = false;
    syncs_until_kill_ = 0;
  }
  /// The same, but only the process ends: the call is completed, and un-synced data is neither lost nor made durable.
  void kill_at(std::uint64_t operation) {
    power_off_at_ = operation;
    ends_process_alone_ = true;
  }
  /// Ends the process just before the n-th sync from now, or that of a directory.
  void kill_before_sync(std::uint64_t syncs, bool of_directory) {
    syncs_until_kill_ = syncs;
    kills_at_directory_ = of_directory;
  }
  /// Whether only the process has ended. Then, too, powered() is false until power_on().
  bool is_killed() const { return is_killed_; }
  /// Cuts the power now, and decides which un-synced changes survive. Open handles become invalid for good.
  void power_off();
  void power_on();
  bool powered() const { return powered_; }
  /// The number of power cuts and kills.
  std::uint64_t interruptions() const { return power_cycle_; }
  const CrashCounts& counts() const { return counts_; }

  /// From call number `operation` on, the first call that can fail in this way returns a StorageError.
  void break_at(std::uint64_t operation, DiskFault fault);
  /// Whether a call has failed in this way since the last repair.
  bool has_broken() const { return !broken_path_.empty(); }
  /// Whether a failed call was repeated as if it could succeed.
  bool has_retried() const { return has_retried_; }
  /// Makes the next calls succeed and cancels any ordered failure.
  void repair();
  /// Whether this fetch goes wrong.
  bool breaks_read(std::string_view reader) { return breaks(DiskFault::read_error, reader); }
  const DiskFaultCounts& fault_counts() const { return fault_counts_; }

  /// Replaces all files by those that programs see in `other`, durably. Requires: no file is open.
  void copy_from(const FilesSim& other);
  /// The paths of all files, sorted.
  std::vector<std::string> all_files() const;
  /// The current names in a directory, sorted; empty if it does not exist. Does not count as an operation.
  std::vector<std::string> names_in(std::string_view directory) const;
  /// Flips a bit durably. Does nothing beyond the file's end. Requires: the file exists.
  void flip(std::string_view path, std::uint64_t offset, unsigned bit);

  /// Overwrites a part of the file durably; it does not grow. Requires: the file exists.
  void overwrite(std::string_view path, std::uint64_t offset, BytesView bytes);
  /// Whether neither a write of the file nor its name waits for a sync. Requires: the file exists.
  bool is_synced(std::string_view path) const;

  /// Reads a file as programs see it, or replaces it durably from outside. Neither counts as an operation. Requires:
  /// the file exists.
  std::string contents(std::string_view path) const;
  void set_contents(std::string_view path, std::string contents);

 private:
  class Handle;
  struct Inode;
  using InodeId = std::uint64_t;

  /// Counts a call. Returns false if the power is off.
  bool begin_call();
  /// Whether the power fails during the current call. Must be called after the call has made its change, so that the
  /// crash decides how much of it survives.
  bool ends_powerless();
  bool ends_before_sync(bool of_directory);
  /// Whether the current call on `path` fails.
  bool breaks(DiskFault fault, std::string_view path);
  std::uint64_t room_bytes() const;
  /// Whether a file cannot grow from `size` to `end`.
  bool is_full(std::uint64_t size, std::uint64_t end, std::string_view path);
  Inode* find(std::string_view path) const;
  /// Returns the directory that holds `path`, or null. Sets `name` to the last part of `path`.
  Inode* find_parent(std::string_view path, std::string_view& name) const;
  void end_process();
  void crash_names(Inode& directory);
  void drop_unreachable();
  InodeId add_inode(bool is_directory);

  Prng prng_;
  CrashWeights weights_;
  CrashCounts counts_;
  std::map<InodeId, std::unique_ptr<Inode>> inodes_;  ///< 0 is the data directory.
  InodeId next_inode_ = 0;
  std::uint64_t size_bytes_ = UINT64_MAX;
  std::uint64_t operations_ = 0;
  std::uint64_t log_syncs_ = 0;
  std::uint64_t power_off_at_ = 0;
  bool ends_process_alone_ = false;
  std::uint64_t syncs_until_kill_ = 0;
  bool kills_at_directory_ = false;
  bool is_killed_ = false;
  std::uint64_t power_cycle_ = 0;
  bool powered_ = true;
  bool is_displaced_ = false;
  DiskFault fault_ = DiskFault::none;
  std::uint64_t break_at_ = 0;
  std::string broken_path_;  ///< "" while the disk works.
  bool has_retried_ = false;
  DiskFaultCounts fault_counts_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_WORLD_FILES_SIM_H_
