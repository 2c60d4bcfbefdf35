#include "storage/whole_files.h"

#include <memory>
#include <vector>

#include "storage/paths.h"

namespace metastore::storage {

using port::StorageResult;
using port::StorageStatus;

std::string_view directory_of(std::string_view path) {
  const std::size_t slash = path.rfind('/');
  return slash == std::string_view::npos ? "" : path.substr(0, slash);
}

StorageResult<std::string> read_file(port::Files& files, std::string_view path) {
  const std::unique_ptr<port::File> file = TRY(files.open(path, port::OpenMode::read));
  const std::uint64_t size = TRY(file->size());
  std::string contents(size, '\0');
  const std::size_t got = TRY(file->read_at(0, contents));
  contents.resize(got);
  return contents;
}

StorageStatus write_parts(port::Files& files, std::string_view path, std::span<const BytesView> parts) {
  if (files.exists(path)) {
    TRY(files.remove(path));
  }
  const std::unique_ptr<port::File> file = TRY(files.open(path, port::OpenMode::create));
  TRY(file->write_at(0, parts));
  return file->sync();
}

StorageStatus write_file(port::Files& files, std::string_view path, BytesView contents) {
  return write_parts(files, path, {&contents, 1});
}

StorageStatus write_atomically(port::Files& files, std::string_view path, BytesView contents) {
  const std::string before = std::string(path) + ".tmp";
  TRY(write_file(files, before, contents));
  TRY(files.rename(before, path));
  return files.sync_directory(directory_of(path));
}

StorageStatus clear_directory(port::Files& files, std::string_view directory) {
  if (!files.exists(directory)) return Done{};
  const std::vector<std::string> names = TRY(files.list(directory));
  for (const std::string& name : names) {
    TRY(files.remove(path_in(directory, name)));
  }
  return files.sync_directory(directory);
}

}  // namespace metastore::storage
