#include "storage/marks.h"

namespace metastore::storage {

port::StorageStatus mark(port::Files& files, std::string_view path) {
  const auto file = TRY(files.open(path, files.exists(path) ? port::OpenMode::read_write : port::OpenMode::create));
  TRY(file->sync());
  return files.sync_directory("member");
}

port::StorageStatus clear_mark(port::Files& files, std::string_view path) {
  if (!files.exists(path)) return Done{};
  const port::StorageStatus status = files.remove(path);
  return status ? files.sync_directory("member") : status;
}

}  // namespace metastore::storage
