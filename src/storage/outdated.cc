#include "storage/outdated.h"

#include <string>

#include "core/host/port/remedy.h"

namespace metastore::storage {

port::StorageError outdated_error() {
  return {
      "this member has lost entries that it acknowledged, so its data directory is an older copy and it must not vote "
      "again: " +
      std::string(port::replace_member) +
      "; otherwise start the member with the newest data once with --force-new-cluster"};
}

port::StorageStatus mark_outdated(port::Files& files) {
  const auto file = files.open(outdated_path, port::OpenMode::create);
  if (!file) return file.error();
  if (const port::StorageStatus status = file.value()->sync(); !status) return status;
  return files.sync_directory("member");
}

port::StorageStatus clear_outdated(port::Files& files) {
  if (!files.exists(outdated_path)) return Done{};
  if (const port::StorageStatus status = files.remove(outdated_path); !status) return status;
  return files.sync_directory("member");
}

}  // namespace metastore::storage
