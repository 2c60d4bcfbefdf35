// A disk in memory for the real LMDB. LMDB's system calls are linked to this rig (-Wl,--wrap). For each file, the rig
// keeps the contents that the process sees in a memfd, so that it can be mapped, and separately what is durable and
// what is not yet synced. It finds writes to a memory map by comparison, when the map is synced or removed.
// The power fails at a chosen operation. From then on nothing reaches the disk and every call fails. Then each file is
// rebuilt from its durable contents and a random selection of its unsynced sectors. There can be one rig per process.
#ifndef METASTORE_TESTS_ENGINE_POWER_RIG_H_
#define METASTORE_TESTS_ENGINE_POWER_RIG_H_

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/prng.h"
#include "core/host/port/files.h"

namespace metastore::rig {

enum Operation : std::uint8_t {
  write_page,
  write_meta,
  sync_data,
  sync_pages,
  create_file,
  cut_file,
  rename_file,
  sync_names,
  operations
};
inline constexpr std::array<std::string_view, operations> operation_names = {
    "write", "write_meta", "fdatasync", "msync", "create", "truncate", "rename", "sync_directory"};

/// The only instance is reached through Disk::current(), because the system calls have no other way to find it.
class Disk final : public port::Files {
 public:
  explicit Disk(Prng prng);
  ~Disk() override;
  Disk(const Disk&) = delete;
  Disk& operator=(const Disk&) = delete;
  static Disk* current() { return current_; }

  /// The power fails at this operation, counted from the beginning; 0: never.
  void power_off_at(std::uint64_t operation) { off_at_ = operation; }
  bool powered() const { return powered_; }
  std::uint64_t done() const { return count_; }
  Operation last() const { return last_; }
  /// Starts the machine again. Requires: no file is open.
  void power_on();
  /// From now on fdatasync and msync return at once without syncing, and O_DSYNC has no effect.
  void lie() { lies_ = true; }

  // The system calls. Paths are absolute. A descriptor belongs to the rig if the rig has returned it.
  bool has(std::string_view path) const { return path.starts_with(root); }
  bool has(int descriptor) const { return open_.contains(descriptor); }
  int open_file(std::string_view path, int flags);
  long write_file(int descriptor, BytesView bytes, std::uint64_t offset);
  int sync_file(int descriptor);
  void close_file(int descriptor) { open_.erase(descriptor); }
  int truncate_file(std::string_view path, std::uint64_t size);
  /// A real path to the contents that the process sees. Empty if there is no such file.
  std::string real_path(std::string_view path) const;
  /// There is at most one writable map. It begins at the start of its file.
  void on_mapped(int descriptor, BytesView bytes);
  int sync_map(BytesView part);
  void before_unmap(const void* address);

  // The parts of port::Files that the engine needs. There is one directory.
  port::StorageResult<std::unique_ptr<port::File>> open(std::string_view path, port::OpenMode mode) override;
  bool exists(std::string_view path) override { return names_.contains(path); }
  port::StorageResult<std::vector<std::string>> list(std::string_view directory) override;
  port::StorageStatus create_directory(std::string_view) override { return Done{}; }
  port::StorageStatus rename(std::string_view from, std::string_view to) override;
  port::StorageStatus remove(std::string_view path) override;
  port::StorageStatus sync_directory(std::string_view directory) override;

  static constexpr std::string_view root = "/power-rig";

 private:
  struct Write {
    std::uint64_t offset = 0;
    std::string bytes;
  };
  struct Image {
    ~Image();
    int seen = -1;  ///< A memfd with the contents that the process sees.
    std::string durable;
    std::vector<Write> pending;
  };
  struct Open {
    std::shared_ptr<Image> image;
    bool writes_through = false;
  };
  using Names = std::map<std::string, std::shared_ptr<Image>, std::less<>>;

  /// Counts an operation. Returns false if the power is off or fails at this operation.
  bool begin(Operation operation);
  static void put(std::string& bytes, const Write& write);
  /// Compares the map with the disk. Each page that differs becomes a pending write.
  void find_mapped_writes();
  void rebuild(Image& image);

  static Disk* current_;
  Prng prng_;
  bool powered_ = true;
  bool lies_ = false;
  std::uint64_t off_at_ = 0;
  std::uint64_t count_ = 0;
  Operation last_ = write_page;
  Names names_;
  Names durable_names_;
  std::map<int, Open> open_;
  std::shared_ptr<Image> mapped_;
  BytesView map_;
};

}  // namespace metastore::rig

#endif  // METASTORE_TESTS_ENGINE_POWER_RIG_H_
