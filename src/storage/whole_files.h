// Reads, writes and removes files as a whole. Each function says what is durable when it returns.
#ifndef METASTORE_STORAGE_WHOLE_FILES_H_
#define METASTORE_STORAGE_WHOLE_FILES_H_

#include <span>
#include <string>
#include <string_view>

#include "core/host/port/files.h"

namespace metastore::storage {

/// Empty for a name without a directory.
std::string_view directory_of(std::string_view path);

port::StorageResult<std::string> read_file(port::Files& files, std::string_view path);
/// Replaces the file, and syncs its contents. Its name is not durable yet.
port::StorageStatus write_file(port::Files& files, std::string_view path, BytesView contents);
port::StorageStatus write_parts(port::Files& files, std::string_view path, std::span<const BytesView> parts);
/// Replaces the file durably. After a crash, it has either its former or its new contents.
port::StorageStatus write_atomically(port::Files& files, std::string_view path, BytesView contents);
/// Removes the files in `directory` durably, if it exists.
port::StorageStatus clear_directory(port::Files& files, std::string_view directory);

/// Calls `write(port::File&)`. As with etcdctl, the file gets its name when it is complete and durable.
template <typename Write>
port::StorageStatus write_complete(port::Files& files, const std::string& name, Write&& write) {
  const std::string part = name + ".part";
  const auto remove_part = [&] { return files.exists(part) ? files.remove(part) : Done{}; };
  TRY(remove_part());
  const auto file = files.open(part, port::OpenMode::create);
  port::StorageStatus status = file ? write(*file.value()) : file.error();
  if (status) status = file.value()->sync();
  if (status) status = files.rename(part, name);
  if (status) status = files.sync_directory("");
  if (status) return status;
  const port::StorageStatus removed = remove_part();
  return removed ? status : status.error().followed_by(". Then: " + removed.error().message());
}

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_WHOLE_FILES_H_
