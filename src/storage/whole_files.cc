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
  const StorageResult<std::unique_ptr<port::File>> file = files.open(path, port::OpenMode::read);
  if (!file) return file.error();
  const StorageResult<std::uint64_t> size = file.value()->size();
  if (!size) return size.error();
  std::string contents(size.value(), '\0');
  const StorageResult<std::size_t> got = file.value()->read_at(0, contents);
  if (!got) return got.error();
  contents.resize(got.value());
  return contents;
}

StorageStatus write_parts(port::Files& files, std::string_view path, std::span<const BytesView> parts) {
  if (files.exists(path)) {
    if (const StorageStatus status = files.remove(path); !status) return status;
  }
  const StorageResult<std::unique_ptr<port::File>> file = files.open(path, port::OpenMode::create);
  if (!file) return file.error();
  if (const StorageStatus status = file.value()->write_at(0, parts); !status) return status;
  return file.value()->sync();
}

StorageStatus write_file(port::Files& files, std::string_view path, BytesView contents) {
  return write_parts(files, path, {&contents, 1});
}

StorageStatus write_atomically(port::Files& files, std::string_view path, BytesView contents) {
  const std::string before = std::string(path) + ".tmp";
  if (const StorageStatus status = write_file(files, before, contents); !status) return status;
  if (const StorageStatus status = files.rename(before, path); !status) return status;
  return files.sync_directory(directory_of(path));
}

StorageStatus clear_directory(port::Files& files, std::string_view directory) {
  if (!files.exists(directory)) return Done{};
  const StorageResult<std::vector<std::string>> names = files.list(directory);
  if (!names) return names.error();
  for (const std::string& name : names.value()) {
    if (const StorageStatus status = files.remove(path_in(directory, name)); !status) return status;
  }
  return files.sync_directory(directory);
}

}  // namespace metastore::storage
