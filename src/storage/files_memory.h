// Files in memory that never lose a write, for a member that stores nothing, and for tests. The disk that
// loses unsynced writes is in src/sim.
#ifndef METASTORE_STORAGE_FILES_MEMORY_H_
#define METASTORE_STORAGE_FILES_MEMORY_H_

#include <algorithm>
#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/host/port/files.h"

namespace metastore::storage {

class MemoryFiles final : public port::Files {
 public:
  /// Path to contents. Tests read and damage the contents here.
  std::map<std::string, std::string, std::less<>> contents;
  /// How many bytes can still be written. The write that needs more writes this many and fails.
  std::uint64_t room = std::numeric_limits<std::uint64_t>::max();
  /// The size of the disk, for free_bytes() only.
  std::uint64_t disk_bytes = std::numeric_limits<std::uint64_t>::max();

  port::StorageResult<std::unique_ptr<port::File>> open(std::string_view path, port::OpenMode mode) override {
    const bool create = mode == port::OpenMode::create;
    if (exists(path) == create) return port::StorageError{"cannot open " + std::string(path)};
    return std::unique_ptr<port::File>(new MemoryFile(contents.try_emplace(std::string(path)).first->second, room));
  }
  /// A directory exists while it contains a file.
  bool exists(std::string_view path) override {
    const auto found = contents.lower_bound(path);
    if (found != contents.end() && found->first == path) return true;
    const auto within = contents.lower_bound(std::string(path) + "/");
    return within != contents.end() && within->first.starts_with(std::string(path) + "/");
  }
  port::StorageResult<std::vector<std::string>> list(std::string_view directory) override {
    const std::string prefix = directory.empty() ? "" : std::string(directory) + "/";
    std::vector<std::string> names;
    for (const auto& [path, bytes] : contents) {
      if (path.starts_with(prefix)) names.push_back(path.substr(prefix.size()));
    }
    return names;
  }
  port::StorageStatus create_directory(std::string_view) override { return Done{}; }
  port::StorageStatus rename(std::string_view from, std::string_view to) override {
    auto node = contents.extract(std::string(from));
    if (node.empty()) return port::StorageError{"cannot rename " + std::string(from)};
    contents.erase(std::string(to));
    node.key() = to;
    contents.insert(std::move(node));
    return Done{};
  }
  port::StorageStatus remove(std::string_view path) override {
    if (contents.erase(std::string(path)) == 0) return port::StorageError{"cannot remove " + std::string(path)};
    return Done{};
  }
  port::StorageResult<std::uint64_t> free_bytes(std::string_view) override {
    std::uint64_t free = disk_bytes;
    for (const auto& [path, bytes] : contents) free -= std::min<std::uint64_t>(free, bytes.size());
    return free;
  }
  port::StorageStatus sync_directory(std::string_view) override { return Done{}; }

 private:
  /// Valid after a rename, because that does not move the string.
  class MemoryFile final : public port::File {
   public:
    MemoryFile(std::string& bytes, std::uint64_t& room) : bytes_(bytes), room_(room) {}
    port::StorageResult<std::uint64_t> size() override { return std::uint64_t{bytes_.size()}; }
    port::StorageResult<std::size_t> read_at(std::uint64_t offset, std::span<char> out) override {
      if (offset >= bytes_.size()) return std::size_t{0};
      return bytes_.copy(out.data(), out.size(), offset);
    }
    port::StorageStatus write_at(std::uint64_t offset, std::span<const BytesView> parts) override {
      for (const BytesView part : parts) {
        const BytesView written = part.substr(0, room_);
        bytes_.resize(std::max<std::size_t>(bytes_.size(), offset + written.size()));
        bytes_.replace(offset, written.size(), written);
        offset += written.size();
        room_ -= written.size();
        if (written.size() < part.size()) return port::StorageError{"the disk failed"};
      }
      return Done{};
    }
    port::StorageStatus sync() override { return Done{}; }
    port::StorageStatus truncate(std::uint64_t size) override {
      bytes_.resize(size);
      return Done{};
    }

   private:
    std::string& bytes_;
    std::uint64_t& room_;
  };
};

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_FILES_MEMORY_H_
