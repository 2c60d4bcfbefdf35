#include "storage/lmdb/engine_lmdb.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <string_view>
#include <utility>

#include "core/base/assert.h"
#include "core/base/memory.h"
#include "core/host/port/remedy.h"
#include "storage/disk_reserve.h"
#include "storage/fetcher.h"
#include "storage/lmdb/engine_check_lmdb.h"
#include "storage/lmdb/environment_lmdb.h"
#include "storage/lmdb/read_ahead_lmdb.h"
#include "storage/lmdb/readers_lmdb.h"
#include "storage/lmdb/rows_lmdb.h"
#include "storage/lmdb/writer_lmdb.h"
#include "storage/packed_size.h"
#include "storage/posix/stopwatch_posix.h"
#include "storage/schema.h"

namespace metastore::storage {

using port::StorageError;
using port::StorageResult;
using port::StorageStatus;

namespace {

constexpr std::string_view file_before = "member/db/next.tmp";
/// The row of put_bump() is an empty file with this name and the revision. It stays when the checkpoint is
/// replaced. A cluster's bump never changes.
constexpr std::string_view bump_prefix = "bump-";

constexpr std::uint64_t map_bytes_min = 1 << 20;
/// Rows take at most so many times their size in the file.
constexpr std::uint64_t page_overhead_factor = 3;

std::uint64_t size_of(const std::string& path) {
  struct stat status{};
  return ::stat(path.c_str(), &status) == 0 ? static_cast<std::uint64_t>(status.st_size) : 0;
}

/// Whether the rows have the tombstones of a very large delete. All other checkpoints are bounded by back-pressure.
bool has_many_tombstones(BytesView rows, std::uint64_t many_bytes) {
  if (rows.size() < many_bytes) return false;
  std::uint64_t bytes = 0;
  for (RowReader reader(rows); const std::optional<Row> row = reader.next();) {
    const auto record = row->table == Table::records && row->value ? decode_record_row(*row->value) : std::nullopt;
    if (record && record->is_tombstone) bytes += row_size(row->key, row->value->size());
  }
  return bytes >= many_bytes;
}

/// Gives the file blocks from `begin` to `end`. False if the disk or its file system cannot.
bool allocate_blocks(const std::string& path, std::uint64_t begin, std::uint64_t end) {
  const int file = ::open(path.c_str(), O_WRONLY | O_CLOEXEC);
  if (file < 0) return false;
  const bool is_done = ::fallocate(file, 0, static_cast<off_t>(begin), static_cast<off_t>(end - begin)) == 0;
  ::close(file);
  return is_done;
}

/// Waits for the pages that the last call has sent to the disk, and sends the new ones. So the disk works beside the
/// writer, and few pages are dirty. It makes nothing durable.   Source: sync_file_range(2).
StorageStatus write_behind(const std::string& path) {
  const int file = ::open(path.c_str(), O_WRONLY | O_CLOEXEC);
  if (file < 0) return failed("open", path, errno);
  // The wait takes the errors of those pages, so a later sync would not report them.
  int code = ::sync_file_range(file, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE) == 0 ? 0 : errno;
  if (code == ENOSYS || code == EPERM) code = ::fdatasync(file) == 0 ? 0 : errno;
  ::close(file);
  if (code != 0) return failed("write", path, code);
  return Done{};
}

/// Collects the rows of a table from a key on, until they have a given size. Large values keep their outlines, so they
/// are hashed only once.
class Slice final : public port::RowVisitor {
 public:
  Slice(Table table, std::string& next_key, std::uint64_t bytes) : table_(table), next_key_(next_key), bytes_(bytes) {}

  StorageStatus row(BytesView key, BytesView value) override {
    rows_.put(table_, key, value);
    next_key_.assign(key) += '\0';
    if (const std::optional<Outline> outline = table_ == Table::records ? decode_outline(value) : std::nullopt) {
      const mvcc::Wanted record{*decode_revision(key), outline->digest};
      messages_.push_back(Bytes::build(record.digest.size, [&](char* out) { reads.push_back({record, out}); }));
      messages_bytes_ += record.digest.size;
    }
    return Done{};
  }
  BytesView first_key() const override { return next_key_; }
  bool wants_more() const override { return rows_.size() + messages_bytes_ < bytes_; }
  bool wants_outlines() const override { return true; }

  /// Requires: `reads` were fetched.
  Checkpoint take() { return {.rows = rows_.take(), .messages = std::move(messages_)}; }

  std::vector<port::RecordRead> reads;

 private:
  const Table table_;
  std::string& next_key_;
  const std::uint64_t bytes_;
  RowWriter rows_;
  std::vector<Bytes> messages_;
  std::uint64_t messages_bytes_ = 0;
};

/// Measures the records on their way to a visitor that reads all outlines. Without a visitor it only measures.
class Measuring final : public port::RowVisitor {
 public:
  explicit Measuring(port::RowVisitor* visitor) : visitor_(visitor) {}

  StorageStatus row(BytesView key, BytesView value) override {
    const std::optional<Outline> outline = decode_outline(value);
    size.add(value.size(), outline ? outline->digest.size : 0);
    return visitor_ != nullptr ? visitor_->row(key, value) : Done{};
  }
  bool wants_more() const override { return visitor_ == nullptr || visitor_->wants_more(); }
  bool wants_outlines() const override { return true; }

  PackedSize size{new_file_page_bytes()};

 private:
  port::RowVisitor* const visitor_;
};

/// Passes the rows of a table on. Once a row has waited for the disk, it asks for the next leaves ahead. It always asks
/// for the next values, if they are read.
class ReadingAhead final : public port::RowVisitor {
 public:
  ReadingAhead(const Opened& file, const Transaction& transaction, Table table, ValuesAhead& values,
               port::RowVisitor& visitor)
      : file_(file), transaction_(transaction), table_(table), values_(values), visitor_(visitor) {}

  StorageStatus row(BytesView key, BytesView value) override {
    if (table_ == Table::records && !wants_outlines()) values_.follow(file_, transaction_, key);
    if (next_key_.empty() ? probe_.has_waited() : key >= next_key_) {
      constexpr std::size_t leaves_at_once = 256;
      const ItemSpan rest = span_from(key);
      Leaves leaves = find_leaves(*file_.environment, transaction_, table_name(table_), {&rest, 1}, leaves_at_once);
      read_ahead(*file_.environment, std::move(leaves.pages));
      next_key_ = std::move(leaves.next_key);
    }
    return visitor_.row(key, value);
  }
  BytesView first_key() const override { return visitor_.first_key(); }
  bool wants_more() const override { return visitor_.wants_more(); }
  bool wants_outlines() const override { return visitor_.wants_outlines(); }

 private:
  const Opened& file_;
  const Transaction& transaction_;
  const Table table_;
  ValuesAhead& values_;
  port::RowVisitor& visitor_;
  FaultProbe probe_;
  std::string next_key_;
};

class EngineLmdb final : public port::Engine {
 public:
  /// `name` is the file's name within `data_directory`.
  EngineLmdb(port::Files& files, std::string data_directory, std::string_view name, const EngineOptions& options)
      : files_(files),
        data_directory_(std::move(data_directory)),
        path_(full_path(name)),
        options_(options),
        map_bytes_(map_bytes_for(size_of(path_))) {}

  /// Opens an existing file after its check.
  static StorageResult<std::unique_ptr<port::Engine>> checked(port::Files& files, std::string data_directory,
                                                              std::string_view name, const EngineOptions& options) {
    auto engine = std::make_unique<EngineLmdb>(files, std::move(data_directory), name, options);
    StorageStatus status = options.checks_in_child ? check_in_child(engine->path_) : storage::check(engine->path_);
    if (status) status = engine->load();
    TRY(status);
    return std::unique_ptr<port::Engine>(std::move(engine));
  }

  /// Makes the tables of a new file durable, with a format row for empty tables.
  StorageStatus create() {
    const Opened opened = TRY(open());
    Writer writer(opened, summary_);
    const int code = writer.write({});
    if (code != 0) return failed("write", path_, code);
    return Done{};
  }

  /// Must be called once before an existing file is read or written.
  StorageStatus load() {
    const Opened opened = TRY(open());
    Transaction transaction;
    const int code = transaction.begin(*opened.environment, MDB_RDONLY);
    if (code != 0) return failed("read", path_, code);
    summary_ = TRY(rows(opened, transaction).format());
    on_changed();
    return readers_.open(path_, map_bytes_);
  }

  StorageStatus write(const Checkpoint& checkpoint) override {
    const Stopwatch stopwatch(write_took);
    if (copy_ != nullptr) keep_copy_if_room(page_overhead_factor * checkpoint.size_bytes());
    const bool is_written =
        TRY(has_many_tombstones(checkpoint.rows.view(), options_.mapped_tombstone_bytes) ? write_mapped(checkpoint)
                                                                                         : false);
    if (!is_written) {
      TRY(write(checkpoint.rows.view(), checkpoint.messages, UINT64_MAX));
    }
    if (copy_ != nullptr) repeat_in_copy(whole_rows(checkpoint).view());
    return Done{};
  }

  StorageStatus write_unsynced(const Checkpoint& checkpoint) override {
    const bool syncs = std::exchange(options_.syncs, false);
    StorageStatus status = write(checkpoint);
    options_.syncs = syncs;
    return status && syncs ? write_behind(path_) : status;
  }

  StorageResult<std::size_t> erase_some(BytesView erases, std::uint64_t bytes) override {
    StorageResult<std::size_t> written = write(erases, {}, bytes);
    if (written) repeat_in_copy(erases.substr(0, written.value()));
    return written;
  }

  std::string name() const override { return path_; }
  StorageStatus fetch(std::span<port::RecordRead> reads, Lane lane) override {
    if (lane != Lane::scan) return readers_.fetch(reads, lane);
    // The pages that a scan touches must not stay in the readers' map.
    return in_transaction([&](const Opened& file, const Transaction& transaction) {
      for (const port::RecordRead& read : reads)
        values_ahead_.follow(file, transaction, NumberKey(read.record.revision).view());
      return fetch_records(file, transaction, reads);
    });
  }

  StorageStatus read(Table table, port::RowVisitor& visitor) override {
    // A start reads all records anyway, so unused_bytes() needs no second pass.
    const bool measures = table == Table::records && visitor.wants_outlines() && visitor.first_key().empty();
    const StorageStatus status = measures ? read_and_measure(&visitor) : read_rows(table, visitor);
    // Deviates from the order of keys: the bump comes last. No reader takes this table in slices.
    return status && table == Table::state ? read_bump(visitor) : status;
  }

  StorageResult<std::optional<std::string>> defragment_some(std::uint64_t bytes, std::uint64_t yielded_bytes) override {
    if (copy_ == nullptr) begin_copy(yielded_bytes);
    // Checkpoints add records only behind all others. So the copy has all of them when it has reached the end. The
    // small tables are copied at that moment.
    for (const Table table : {Table::records, Table::state, Table::leases, Table::members, Table::alarms}) {
      if (!copy_->status) break;
      std::string from_start;
      const bool is_sliced = table == Table::records;
      Slice slice(table, is_sliced ? copy_->next_key : from_start, is_sliced ? bytes : UINT64_MAX);
      keep_copy_if(read(table, slice), port::replace_member);
      if (copy_->status) keep_copy_if(fetch_scanned(*this, slice.reads), port::replace_member);
      if (!copy_->status) break;
      const bool is_whole = slice.wants_more();
      write_to_copy(slice.take());
      if (!is_whole && copy_->status) return std::optional<std::string>();
    }
    std::string failure = TRY(end_copy());
    return std::optional(std::move(failure));
  }

  StorageResult<std::unique_ptr<port::Engine>> stage() override {
    TRY(drop_staged());
    auto engine = std::make_unique<EngineLmdb>(files_, data_directory_, staged_file, options_);
    // No start reads the file before a later write has synced it (law 3).
    engine->options_.syncs = false;
    TRY(engine->create());
    engine->options_.syncs = options_.syncs;
    TRY(files_.sync_directory(engine_directory));
    return std::unique_ptr<port::Engine>(std::move(engine));
  }

  StorageResult<std::unique_ptr<port::Engine>> staged() override {
    if (!files_.exists(staged_file)) return std::unique_ptr<port::Engine>();
    return checked(files_, data_directory_, staged_file, options_);
  }

  StorageStatus check() override { return metastore::storage::check(path_, CheckTime::while_serving); }

  StorageStatus install(std::unique_ptr<port::Engine> staged) override {
    staged.reset();
    // A defragmentation begins again.
    copy_.reset();
    TRY(files_.rename(staged_file, engine_file));
    TRY(files_.sync_directory(engine_directory));
    map_bytes_ = map_bytes_for(size_of(path_));
    return load();
  }

  StorageStatus drop_staged() override {
    if (!files_.exists(staged_file)) return Done{};
    return files_.remove(staged_file);
  }

  std::uint64_t file_bytes() override { return size_of(path_); }

  StorageResult<std::uint64_t> room_bytes() override {
    const std::uint64_t free = TRY(files_.free_bytes(engine_directory));
    return spare_bytes(free) + left_of(file_bytes(), used_bytes_);
  }

  StorageResult<std::uint64_t> unused_bytes() override {
    // LMDB's figures do not show how full the pages are that compactions have left.
    TRY(records_bytes_ ? Done{} : read_and_measure(nullptr));
    const Opened opened = TRY(open());
    Transaction transaction;
    int code = transaction.begin(*opened.environment, MDB_RDONLY);
    std::uint64_t unused = file_bytes() - std::min(file_bytes(), *records_bytes_);
    const auto subtract = [&](MDB_dbi handle) {
      MDB_stat use{};
      if (code == 0) code = ::mdb_stat(transaction.get(), handle, &use);
      unused -= std::min<std::uint64_t>(
          unused, (use.ms_branch_pages + use.ms_leaf_pages + use.ms_overflow_pages) * use.ms_psize);
    };
    for (const Table table : tables) {
      if (table != Table::records) subtract(opened.handles.of(table));
    }
    if (code != 0) return failed("read", path_, code);
    return unused;
  }

 private:
  /// The file that a defragmentation writes.
  struct Copy {
    std::unique_ptr<EngineLmdb> engine;
    std::string next_key = {};      ///< It has all records before this one.
    StorageStatus status = Done{};  ///< A failure ends the defragmentation, not the member.
    std::uint64_t bytes = 0;        ///< Its expected size.
    std::uint64_t room_bytes = 0;   ///< The free space without the copy, as last measured.
    std::uint64_t taken_bytes = 0;  ///< The space that other writers have used since the copy began.
  };

  /// Calls `work(file, transaction)`, which only reads.
  template <typename Work>
  StorageStatus in_transaction(Work work) const {
    // The kernel would read what lies around each page.
    const Opened opened = TRY(open(MDB_RDONLY | (summary_.has_outlines ? MDB_NORDAHEAD : 0)));
    TRY(check_unchanged(opened));
    Transaction transaction;
    const int code = transaction.begin(*opened.environment, MDB_RDONLY);
    return code == 0 ? work(opened, transaction) : failed("read", path_, code);
  }

  StorageStatus read_rows(Table table, port::RowVisitor& visitor) {
    return in_transaction([&](const Opened& file, const Transaction& transaction) {
      Summary found;
      ReadingAhead ahead(file, transaction, table, values_ahead_, visitor);
      return rows(file, transaction).read(table, found, summary_, summary_.has_outlines ? ahead : visitor);
    });
  }

  StorageStatus read_and_measure(port::RowVisitor* visitor) {
    Measuring measuring(visitor);
    StorageStatus status = read_rows(Table::records, measuring);
    if (status && measuring.wants_more()) records_bytes_ = measuring.size.bytes();
    return status;
  }

  StorageStatus read_bump(port::RowVisitor& visitor) {
    const std::vector<std::string> names = TRY(files_.list(engine_directory));
    Revision bump;
    for (const std::string& name : names) {
      if (!name.starts_with(bump_prefix)) continue;
      std::int64_t number = 0;
      std::from_chars(name.data() + bump_prefix.size(), name.data() + name.size(), number);
      bump = std::max(bump, Revision(number));
    }
    if (bump == Revision()) return Done{};
    RowWriter row;
    put_bump(row, bump);
    return visitor.row(row_keys::bump, *RowReader(row.take().view()).next()->value);
  }

  StorageStatus write_bump(Revision bump) {
    if (bump == Revision()) return Done{};
    const std::string path =
        std::string(engine_directory).append("/").append(bump_prefix) + std::to_string(bump.value());
    const auto file = files_.open(path, files_.exists(path) ? port::OpenMode::read : port::OpenMode::create);
    return file ? files_.sync_directory(engine_directory) : file.error();
  }

  /// A failure ends only the copy, even if the current file cannot be read.
  void begin_copy(std::uint64_t yielded_bytes) {
    EngineOptions durable = options_;
    durable.syncs = true;
    copy_ = std::make_unique<Copy>(Copy{std::make_unique<EngineLmdb>(files_, data_directory_, file_before, durable)});
    if (files_.exists(file_before)) keep_copy_if(files_.remove(file_before));
    copy_->bytes = file_bytes();
    // The exact size takes a pass over all records, and matters only on a tight disk.
    if (!check_room(copy_->bytes + disk_reserve_bytes)) {
      const StorageResult<std::uint64_t> unused = unused_bytes();
      if (!unused) return keep_copy_if(unused.error(), port::replace_member);
      copy_->bytes -= unused.value();
    }
    keep_copy_if_room(left_of(copy_->bytes, yielded_bytes));
    if (copy_->status) keep_copy_if(copy_->engine->create());
  }

  /// Whether `bytes` more can be written beside the copy, and leave the log its room.
  StorageStatus check_room(std::uint64_t bytes) {
    const std::uint64_t free = TRY(files_.free_bytes(engine_directory));
    const std::uint64_t copied = size_of(full_path(file_before));
    const std::uint64_t room = std::min<std::uint64_t>(free, INT64_MAX) + copied;
    copy_->taken_bytes += left_of(std::exchange(copy_->room_bytes, room), room);
    // Checkpoints have taken about half of that space. They need no reserve, because each of them calls this first.
    const std::uint64_t reserve = reserve_while_borrowing(copy_->bytes, copy_->taken_bytes / 2);
    if (bytes + reserve <= free) return Done{};
    const std::uint64_t needed = std::max(copy_->bytes, copied + bytes) + reserve;
    return StorageError{"the copy needs " + std::to_string((needed >> 20) + 1) + " MiB of free disk space, and " +
                        full_path(engine_directory) + " has " + std::to_string(room >> 20) + " MiB"};
  }

  /// After a failure it removes the copy at once, because the next write may need its space. The member goes on, so
  /// `remedy` replaces the advice to start it again.
  void keep_copy_if(const StorageStatus& status, const char* remedy = "fix that and defragment again") {
    if (status || !copy_->status) return;
    copy_->engine.reset();
    const StorageStatus removed = files_.exists(file_before) ? files_.remove(file_before) : Done{};
    copy_->status = StorageError{
        status.error().cause + (removed || removed.error() == status.error() ? "" : "; " + removed.error().cause),
        remedy};
  }
  void keep_copy_if_room(std::uint64_t bytes) {
    keep_copy_if(check_room(bytes), "make room, or delete keys and compact");
  }

  void write_to_copy(const Checkpoint& rows) {
    if (rows.rows.empty()) return;
    keep_copy_if_room(rows.size_bytes());
    if (copy_->status) keep_copy_if(copy_->engine->write_unsynced(rows));
  }

  /// Repeats the changes of the records that the copy has already.
  void repeat_in_copy(BytesView rows) {
    if (copy_ == nullptr || !copy_->status) return;
    RowWriter changes;
    RowReader reader(rows);
    while (const std::optional<Row> row = reader.next()) {
      if (row->table != Table::records || row->key >= copy_->next_key) continue;
      row->value ? changes.put(row->table, row->key, *row->value) : changes.erase(row->table, row->key);
    }
    write_to_copy({.rows = changes.take()});
  }

  StorageResult<std::uint64_t> count_records() const {
    const Opened opened = TRY(open());
    Transaction transaction;
    if (const int code = transaction.begin(*opened.environment, MDB_RDONLY); code != 0)
      return failed("read", path_, code);
    return rows(opened, transaction).count(Table::records);
  }

  StorageStatus compare_with_copy() const {
    const StorageResult<std::uint64_t> written = count_records();
    const StorageResult<std::uint64_t> copied = copy_->engine->count_records();
    if (!written || !copied) return (written ? copied : written).error();
    if (copied.value() == written.value()) return Done{};
    return damaged(path_,
                   "it has " + std::to_string(copied.value()) + " records of " + std::to_string(written.value()));
  }

  /// Returns why the copy has not replaced the file, if so.
  StorageResult<std::string> end_copy() {
    if (copy_->status) keep_copy_if(copy_->engine->write({}));
    // The new file is checked as at boot before it replaces the old one.
    if (copy_->status) keep_copy_if(copy_->engine->check());
    // The copy has its own counts, so no start would notice that it lacks a row.
    if (copy_->status) keep_copy_if(compare_with_copy(), port::replace_member);
    if (copy_->status) keep_copy_if(files_.rename(file_before, engine_file));
    StorageStatus status = std::exchange(copy_, nullptr)->status;
    if (!status) return status.error().message();
    // The rename must be durable now. Otherwise a power cut could bring back the old file, after the log has removed
    // entries that it lacks.
    status = files_.sync_directory(engine_directory);
    if (status) status = load();
    TRY(status);
    return std::string();
  }

  std::string full_path(std::string_view name) const { return data_directory_ + "/" + std::string(name); }
  std::uint64_t map_bytes_for(std::uint64_t bytes) const {
    const std::uint64_t most = options_.file_bytes_max;
    return std::clamp(2 * bytes, std::min(map_bytes_min, most), most);
  }

  StorageResult<Opened> open(unsigned flags = 0) const { return open(flags, map_bytes_); }
  StorageResult<Opened> open(unsigned flags, std::uint64_t map_bytes) const {
    if (options_.is_read_only) flags |= MDB_RDONLY;
    std::unique_ptr<Environment> environment = TRY(Environment::open(path_, map_bytes, flags));
    Opened opened{.environment = std::move(environment)};
    if ((flags & MDB_RDONLY) != 0) {
      if (const int code = find_tables(opened); code != 0) return failed("open", path_, code);
      return opened;
    }
    // Creates missing tables: all tables of a new file, or tables that a newer build has added.
    Transaction transaction;
    int code = ::mdb_env_set_flags(opened.environment->get(), MDB_NOSYNC, options_.syncs ? 0 : 1);
    if (code == 0) code = transaction.begin(*opened.environment, 0);
    if (code == 0) code = open_tables(transaction, MDB_CREATE, opened.handles);
    if (code == 0) code = transaction.commit();
    if (code != 0) return failed("open", path_, code);
    return opened;
  }

  void on_committed(const Writer& writer) {
    summary_ = writer.summary();
    used_bytes_ = writer.used_bytes();
  }

  void on_changed() {
    records_bytes_.reset();
    values_ahead_ = {};
  }

  Rows rows(const Opened& opened, const Transaction& transaction) const {
    return Rows(*opened.environment, transaction, opened.handles);
  }

  /// If another process removes the file, LMDB creates a new one, which would then contain only a part of the state.
  StorageStatus check_unchanged(const Opened& opened) const {
    Transaction transaction;
    const int code = transaction.begin(*opened.environment, MDB_RDONLY);
    if (code != 0) return failed("read", path_, code);
    const Summary summary = TRY(rows(opened, transaction).format());
    if (summary != summary_) return damaged(path_, "another process has written to it");
    return Done{};
  }

  /// LMDB keeps the new pages of a transaction in anonymous memory until its commit. With MDB_WRITEMAP, they are in the
  /// page cache, which the kernel can write and free. The file gets its blocks first, because a write to a map on a
  /// full disk ends the process. ZFS reserves no blocks, so the free space is checked too. If the disk fills anyway,
  /// the member ends before the commit, as after any failed write. Returns false if there is no room, and writes
  /// nothing.
  StorageResult<bool> write_mapped(const Checkpoint& checkpoint) {
    std::uint64_t used_bytes = size_of(path_);
    const std::uint64_t room =
        ((used_bytes + page_overhead_factor * checkpoint.size_bytes()) / map_bytes_min + 1) * map_bytes_min;
    if (room > options_.file_bytes_max) return false;
    const StorageResult<std::uint64_t> free = files_.free_bytes(engine_directory);
    if (!free || !can_borrow(free.value(), room - used_bytes)) return false;
    int code = MDB_MAP_FULL;
    Revision bump;
    if (allocate_blocks(path_, used_bytes, room)) {
      const Opened opened = TRY(open(MDB_WRITEMAP | MDB_NORDAHEAD, room));
      TRY(check_unchanged(opened));
      on_changed();
      Writer writer(opened, summary_);
      code = writer.write(checkpoint.rows.view(), checkpoint.messages);
      if (code == 0) on_committed(writer);
      bump = writer.bump();
      const Environment& environment = *opened.environment;
      MDB_envinfo info{};
      ASSERT(::mdb_env_info(environment.get(), &info) == 0);
      used_bytes = std::max<std::uint64_t>(used_bytes, (info.me_last_pgno + 1) * environment.page_bytes());
    }
    if (code != 0 && code != MDB_MAP_FULL) return failed("write", path_, code);
    if (::truncate(path_.c_str(), static_cast<off_t>(used_bytes)) != 0) return failed("write", path_, errno);
    if (code != 0) return false;
    map_bytes_ = std::max(map_bytes_, room);
    TRY(readers_.renew(map_bytes_));
    TRY(write_bump(bump));
    return true;
  }

  /// One transaction. Returns the size of the rows that it has written.
  StorageResult<std::size_t> write(BytesView rows, std::span<const Bytes> messages, std::uint64_t erased_bytes_max) {
    const Opened opened = TRY(open(summary_.has_outlines ? MDB_NORDAHEAD : 0));
    TRY(check_unchanged(opened));
    if (summary_.has_outlines && erased_bytes_max < UINT64_MAX) read_erased_ahead(opened, rows, erased_bytes_max);
    on_changed();
    std::size_t left_bytes = 0;
    Revision bump;
    const auto attempt = [&] {
      Writer writer(opened, summary_);
      const int code = writer.write(rows, messages, erased_bytes_max);
      if (code == 0) on_committed(writer);
      left_bytes = writer.left_bytes();
      bump = writer.bump();
      return code;
    };
    int code = attempt();
    while (code == MDB_MAP_FULL && map_bytes_ < options_.file_bytes_max) {
      // The transaction was aborted, so it has changed nothing.
      map_bytes_ = std::min(2 * map_bytes_, options_.file_bytes_max);
      code = opened.environment->grow_map(map_bytes_);
      if (code == 0) code = attempt();
    }
    if (code == MDB_MAP_FULL) {
      return StorageError{path_ + " is full: it may grow to " + std::to_string(options_.file_bytes_max) + " bytes",
                          "start again with more: --limits=engine_file_bytes_max=BYTES"};
    }
    if (code != 0) return failed("write", path_, code);
    TRY(readers_.renew(map_bytes_));
    TRY(write_bump(bump));
    return rows.size() - left_bytes;
  }

  port::Files& files_;
  const std::string data_directory_;
  const std::string path_;
  EngineOptions options_;
  std::uint64_t map_bytes_;
  Summary summary_;                             ///< The summary of the durable rows.
  std::optional<std::uint64_t> records_bytes_;  ///< Their packed size, if it was measured since the last change.
  std::uint64_t used_bytes_ = UINT64_MAX;       ///< See Writer.
  Readers readers_;
  ValuesAhead values_ahead_;
  std::unique_ptr<Copy> copy_;
};

}  // namespace

std::uint64_t new_file_page_bytes() {
  constexpr long lmdb_page_bytes_max = 32'768;
  return static_cast<std::uint64_t>(std::min(::sysconf(_SC_PAGESIZE), lmdb_page_bytes_max));
}

StorageStatus read_table(const std::string& path, Table table, port::RowVisitor& visitor) {
  const auto environment = TRY(Environment::open(path, 2 * size_of(path) + map_bytes_min));
  Transaction transaction;
  TableHandles handles;
  int code = transaction.begin(*environment, MDB_RDONLY);
  if (code == 0) code = open_tables(transaction, 0, handles);
  if (code == 0) code = environment->find_pages(transaction);
  if (code != 0) return failed("read", path, code);
  Rows rows(*environment, transaction, handles);
  const StorageResult<Summary> all = rows.format();
  Summary found;
  return all ? rows.read(table, found, all.value(), visitor) : all.error();
}

StorageResult<std::unique_ptr<port::Engine>> EnginesLmdb::open_to_read(std::string_view name) {
  EngineOptions options = options_;
  options.is_read_only = true;
  return EngineLmdb::checked(files_, directory_, name, options);
}

StorageStatus EnginesLmdb::create() {
  EngineLmdb engine(files_, directory_, file_before, options_);
  TRY(engine.create());
  TRY(files_.rename(file_before, engine_file));
  return files_.sync_directory(engine_directory);
}

StorageResult<std::unique_ptr<port::Engine>> EnginesLmdb::open() {
  // The parent directories come first: each must be durable in its own parent.
  TRY(files_.create_directory(member_directory));
  TRY(files_.sync_directory(""));
  TRY(files_.create_directory(engine_directory));
  TRY(files_.sync_directory(member_directory));
  if (files_.exists(file_before)) {
    TRY(files_.remove(file_before));
  }
  if (!files_.exists(engine_file)) {
    TRY(create());
  }
  return EngineLmdb::checked(files_, directory_, engine_file, options_);
}

}  // namespace metastore::storage
