#include "storage/lmdb/environment_lmdb.h"

#include <cerrno>
#include <cstring>

#include "core/base/encoder.h"
#include "core/host/port/remedy.h"
#include "storage/posix/remedy_posix.h"

namespace metastore::storage {

using port::StorageError;
using port::StorageResult;

StorageError damaged(const std::string& path, std::string_view what) {
  return port::damage_error(path + " is damaged: " + std::string(what));
}

StorageError failed(std::string_view operation, const std::string& path, int code) {
  switch (code) {
    case MDB_CORRUPTED:
    case MDB_PAGE_NOTFOUND:
    case MDB_INVALID:
    case MDB_CURSOR_FULL:
    case MDB_INCOMPATIBLE:
      return damaged(path, std::string(::mdb_strerror(code)) + " (LMDB " + std::to_string(code) + ")");
    case MDB_VERSION_MISMATCH:
      return {damaged(path, ::mdb_strerror(code)).cause, port::remedy_for_damage, StorageError::Kind::possible_damage};
    default:
      break;
  }
  std::string cause = "cannot " + std::string(operation) + " " + path + ": " + ::mdb_strerror(code);
  // A bad sector fails the read, and so does a damaged byte on a file system with checksums.
  if (operation == "read" && code == EIO) return port::damage_error(std::move(cause));
  return StorageError{std::move(cause), remedy_for(code)};
}

std::string encode_error(const StorageError& error) {
  std::string bytes;
  Encoder out(bytes);
  out.bytes(BytesView(error.cause));
  out.bytes(BytesView(error.remedy));
  out.u64(static_cast<std::uint64_t>(error.kind));
  out.u64(static_cast<unsigned char>(error.punctuation));
  return bytes;
}

std::optional<StorageError> decode_error(BytesView bytes) {
  Decoder in(bytes);
  StorageError error{std::string(in.bytes()), std::string(in.bytes()), static_cast<StorageError::Kind>(in.u64()),
                     static_cast<char>(in.u64())};
  if (!in.ok()) return std::nullopt;
  return error;
}

StorageResult<std::unique_ptr<Environment>> Environment::open(const std::string& path, std::uint64_t map_bytes,
                                                              unsigned flags) {
  catch_map_faults();
  MDB_env* created = nullptr;
  if (const int code = ::mdb_env_create(&created); code != 0) return failed("open", path, code);
  std::unique_ptr<Environment> environment(new Environment(path, created));
  constexpr unsigned handles = tables.size() + 2;
  if (const int code = ::mdb_env_set_maxdbs(created, handles); code != 0) return failed("open", path, code);
  if (const int code = ::mdb_env_set_mapsize(created, map_bytes); code != 0) return failed("map", path, code);
  const int code = ::mdb_env_open(created, path.c_str(), MDB_NOSUBDIR | MDB_NOLOCK | flags, 0600);
  if (code != 0) return failed("open", path, code);
  ::mdb_env_get_fd(created, &environment->descriptor_);
  MDB_stat status{};
  ::mdb_env_stat(created, &status);
  environment->page_bytes_ = status.ms_psize;
  return environment;
}

int Environment::find_pages(const Transaction& transaction) {
  MDB_dbi names = 0;
  TableCursor cursor;
  MDB_val name{};
  MDB_val item{};
  int code = ::mdb_dbi_open(transaction.get(), nullptr, 0, &names);
  if (code == 0) code = cursor.open(transaction, names);
  if (code == 0) code = cursor.last(name, item);
  // LMDB fills a page from its end, and the few names of tables take less than the smallest page of any kernel.
  constexpr std::uintptr_t smallest_page_bytes = 4'096;
  page_boundary_ = (reinterpret_cast<std::uintptr_t>(name.mv_data) | (smallest_page_bytes - 1)) + 1;
  return code == MDB_NOTFOUND ? 0 : code;
}

std::uint64_t Environment::offset_of(const MDB_val& key, const void* item) const {
  // A page begins with its own number.
  const auto place = reinterpret_cast<std::uintptr_t>(key.mv_data);
  const std::uintptr_t page = place - ((place - page_boundary_) & (page_bytes_ - 1));
  std::uint64_t number = 0;
  std::memcpy(&number, reinterpret_cast<const void*>(page), sizeof number);
  return number * page_bytes_ + (reinterpret_cast<std::uintptr_t>(item) - page);
}

int open_tables(const Transaction& transaction, unsigned flags, TableHandles& handles) {
  const auto open = [&](std::string_view name, MDB_dbi& handle) {
    const int code = ::mdb_dbi_open(transaction.get(), std::string(name).c_str(), flags, &handle);
    if (code != MDB_NOTFOUND) return code;
    handle = TableHandles::absent;
    return 0;
  };
  for (const Table table : tables) {
    if (const int code = open(table_name(table), handles.rows[static_cast<std::size_t>(table)]); code != 0) return code;
  }
  if (const int code = open(parts_name, handles.parts); code != 0) return code;
  return open(format_name, handles.format);
}

int find_tables(Opened& file) {
  Transaction transaction;
  int code = transaction.begin(*file.environment, MDB_RDONLY);
  if (code == 0) code = open_tables(transaction, 0, file.handles);
  if (code == 0) code = file.environment->find_pages(transaction);
  // Handles outlive only a transaction that is committed.
  return code == 0 ? transaction.commit() : code;
}

}  // namespace metastore::storage
