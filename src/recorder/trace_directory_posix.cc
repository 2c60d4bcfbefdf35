#include "recorder/trace_directory_posix.h"

#include <fcntl.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "storage/disk_reserve.h"
#include "storage/each_row.h"
#include "storage/lmdb/engine_check_lmdb.h"
#include "storage/lmdb/engine_lmdb.h"
#include "storage/posix/path_slips_posix.h"
#include "storage/wal_segment.h"

namespace metastore::recorder {

using port::StorageError;
using port::StorageResult;
using port::StorageStatus;
using storage::PosixFiles;

namespace {

namespace fs = std::filesystem;

constexpr std::string_view sources_name = "sources";
constexpr std::size_t rows_block_bytes = 1 << 20;

StorageStatus status_of(const std::error_code& error, const std::string& operation) {
  if (!error) return Done{};
  return StorageError{"cannot " + operation + ": " + error.message()};
}

/// Whether `bytes` of the file `source` fit. By default, the whole file must fit.
StorageStatus check_room(const std::string& source, PosixFiles& to, std::optional<std::uint64_t> bytes = {}) {
  const std::uint64_t free = TRY(to.free_bytes(""));
  std::error_code error;
  if (!bytes) bytes = fs::file_size(source, error);
  if (!error && *bytes > storage::spare_bytes(free)) error = std::make_error_code(std::errc::no_space_on_device);
  return status_of(error, "copy " + source);
}

StorageStatus copy_file(const PosixFiles& from, const std::string& name, PosixFiles& to) {
  TRY(check_room(from.full_path(name), to));
  std::error_code error;
  fs::copy_file(from.full_path(name), to.full_path(name), error);
  return status_of(error, "copy " + from.full_path(name));
}

/// Only the last two files can still change. Hard links to the others spare a failed member the copy of gigabytes.
StorageStatus copy_files(const PosixFiles& from, const std::vector<std::string>& names, PosixFiles& to, bool may_link) {
  for (std::size_t i = 0; i < names.size(); ++i) {
    // A link fails if the copy is on another file system.
    if (may_link && i + 2 < names.size() &&
        ::link(from.full_path(names[i]).c_str(), to.full_path(names[i]).c_str()) == 0)
      continue;
    TRY(copy_file(from, names[i], to));
  }
  return Done{};
}

}  // namespace

StorageStatus write_sources(PosixFiles& ring, const PosixFiles* data) {
  TRY(ring.exists(sources_name) ? ring.remove(sources_name) : Done{});
  if (data == nullptr) return Done{};
  // Relative, so that the directories can be moved together.
  std::string lines;
  for (const std::string_view directory : {storage::wal_directory, storage::engine_directory}) {
    std::error_code error;
    lines += fs::relative(data->full_path(directory), ring.full_path(""), error).string() + "\n";
    if (error) return status_of(error, "find " + data->full_path(directory));
  }
  const auto file = ring.open(sources_name, port::OpenMode::create);
  const BytesView parts[] = {lines};
  return file ? file.value()->write_at(0, parts) : file.error();
}

StorageStatus RowsFile::row(BytesView key, BytesView value) {
  add_row(block_, key, value);
  return block_.size() < rows_block_bytes ? Done{} : file_.append(std::exchange(block_, {BlockKind::rows}));
}

StorageStatus RowsFile::finish() {
  const StorageStatus status = file_.append(block_);
  return status ? file_.append({BlockKind::note}) : status;
}

StorageResult<std::unique_ptr<NewDirectory>> NewDirectory::create(const std::string& path) {
  TRY(storage::check_new_directory(path));
  auto directory = std::make_unique<NewDirectory>();
  directory->path_ = path.substr(0, path.find_last_not_of('/') + 1);
  std::string partial = directory->path_ + ".partial-XXXXXX";
  if (::mkdtemp(partial.data()) == nullptr)
    return status_of({errno, std::generic_category()}, "create " + path).error();
  directory->partial_ = partial;
  directory->files_ = TRY(PosixFiles::open_existing(partial));
  return directory;
}

NewDirectory::~NewDirectory() {
  // The error that left it incomplete was reported.
  std::error_code error;
  if (!partial_.empty()) fs::remove_all(partial_, error);
}

StorageStatus NewDirectory::complete() {
  std::error_code error;
  fs::rename(partial_, path_, error);
  return status_of(error, "create " + path_);
}

StorageResult<TraceDirectory> TraceDirectory::open(std::string path, User user) {
  const std::string within = storage::path_in(path, storage::default_trace_directory);
  const bool is_tool = user == User::tool || user == User::observer;
  if (is_tool && ::access(within.c_str(), F_OK) == 0) path = within;
  TraceDirectory trace;
  trace.user_ = user;
  trace.is_live_ = is_tool && PosixFiles::is_held(path + "/lock");
  if (user == User::tool && trace.is_live_) {
    return StorageError{"a member is writing " + path, "stop it, or send it SIGUSR1 to get a copy"};
  }
  std::ifstream sources(storage::path_in(path, sources_name));
  std::string directory = path;
  for (auto* place : {&trace.files_, &trace.log_, &trace.engine_}) {
    *place = TRY(PosixFiles::open_existing(directory));
    if (std::string line; std::getline(sources, line)) directory = fs::path(path) / line;
  }
  const auto numbers = TRY(trace.numbers());
  if (is_tool && numbers.empty()) return StorageError{path + " holds no trace"};
  TRY(user == User::observer ? trace.engine_reader_->start_child() : Done{});
  return trace;
}

StorageResult<std::vector<std::uint64_t>> TraceDirectory::numbers() const {
  const auto names = TRY(files_->list(""));
  std::vector<std::uint64_t> found;
  for (const std::string& name : names) {
    if (const auto number = number_in(name, turns_suffix)) found.push_back(*number);
  }
  return found;
}

TraceHead TraceDirectory::newest_head() const {
  const auto all = numbers();
  for (std::size_t i = all ? all.value().size() : 0; i-- > 0;) {
    if (const auto head = read_head(*files_, all.value()[i])) return head.value();
  }
  return {};
}

StorageResult<std::vector<FileRange>> TraceDirectory::bases() const {
  const auto names = TRY(files_->list(""));
  std::vector<FileRange> found;
  for (const std::string& name : names) {
    if (const auto files = files_of_base(name)) found.push_back(*files);
  }
  return found;
}

StorageResult<std::map<std::uint64_t, std::string>> TraceDirectory::record_files() const {
  const auto names = TRY(engine_->list(""));
  std::map<std::uint64_t, std::string> found;
  for (const std::string& name : names) {
    if (storage::path_in(storage::engine_directory, name) == storage::engine_file) found[UINT64_MAX] = name;
    for (const std::string_view suffix : {engine_link_suffix, rows_suffix}) {
      if (const auto number = number_in(name, suffix)) found[*number] = name;
    }
  }
  return found;
}

StorageStatus TraceDirectory::read_records(std::uint64_t number, port::RowVisitor& visitor) const {
  const auto names = TRY(record_files());
  const auto found = names.lower_bound(number);
  if (found == names.end()) return StorageError{"the records are missing in " + engine_->full_path("")};
  if (found->second.ends_with(rows_suffix)) return read_rows(*engine_, found->second, visitor);
  const std::string path = engine_->full_path(found->second);
  if (user_ == User::observer) return engine_reader_->read(path, visitor);
  TRY(user_ == User::member ? Done{} : storage::check_in_child(path));
  return storage::read_table(path, Table::records, visitor);
}

StorageStatus TraceDirectory::copy_turns(PosixFiles& to, FileRange wanted) const {
  const auto turns = numbers();
  const auto all_bases = bases();
  if (!turns || !all_bases) return turns ? all_bases.error() : turns.error();
  std::vector<std::string> names;
  for (const FileRange& files : all_bases.value()) {
    if (files.last >= wanted.first && files.first - 1 <= wanted.last) names.push_back(base_name(files));
  }
  LogIndex first_entry(UINT64_MAX);
  for (const std::uint64_t number : turns.value()) {
    if (!wanted.contains(number)) continue;
    names.push_back(numbered_name(number, turns_suffix));
    // The replay of the copy reports a damaged head.
    const auto head = read_head(*files_, number);
    first_entry = std::min(first_entry, head ? head.value().first_entry : LogIndex());
  }
  const bool may_link = user_ == User::member || user_ == User::failing_member;
  TRY(copy_files(*files_, names, to, may_link));
  // The log comes last, so that it has all entries of the copied turns.
  const auto segments = segment_files(*log_, first_entry);
  return segments ? copy_files(*log_, segments.value(), to, may_link) : segments.error();
}

StorageStatus TraceDirectory::copy_records(PosixFiles& to) const {
  const auto names = TRY(record_files());
  for (const auto& [number, name] : names) {
    const std::string source = engine_->full_path(name);
    TRY(check_room(source, to));
    auto file = TRY(FileWriter::create(to, numbered_name(number, rows_suffix)));
    RowsFile rows(std::move(file));
    // The copy can take minutes, and the log grows meanwhile.
    std::uint64_t unchecked_bytes = 0;
    storage::EachRow copy([&](BytesView key, BytesView value) {
      unchecked_bytes += key.size() + value.size();
      const StorageStatus room =
          unchecked_bytes < rows_block_bytes ? Done{} : check_room(source, to, std::exchange(unchecked_bytes, 0));
      return room ? rows.row(key, value) : room;
    });
    TRY(read_records(number, copy));
    TRY(rows.finish());
  }
  return Done{};
}

}  // namespace metastore::recorder
