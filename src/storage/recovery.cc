#include "storage/recovery.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "core/host/port/remedy.h"
#include "core/kv/cost.h"
#include "core/replica/stored/state_rows.h"
#include "storage/compacted_records.h"
#include "storage/each_row.h"
#include "storage/log_replay.h"
#include "storage/schema.h"
#include "storage/wal_reader.h"

namespace metastore::storage {

using port::StorageError;
using port::StorageResult;
using port::StorageStatus;

namespace {

struct ReadLog {
  Wal::Position position;
  raft::Recovered recovered;
};

StorageResult<ReadLog> read_log(port::Files& files, std::vector<Segment> segments, const raft::Mark& checkpoint,
                                Limits limits) {
  // A member that is alone has no slow followers.
  if (checkpoint.conf_state.voters.size() + checkpoint.conf_state.learners.size() == 1) limits.log_entries_kept = 0;
  const std::size_t first = first_needed(segments, checkpoint.index, limits);
  LogReplay replay(segments[first].first_index, checkpoint, first > 0, limits);
  WalReader reader(files, std::string(wal_directory),
                   {segments.begin() + static_cast<std::ptrdiff_t>(first), segments.end()});
  ReadLog log;
  const auto refused = [&reader](std::string_view reason, const WalReader::Place& where) {
    return port::damage_error("the log contains data that no member writes, in " + reader.describe(where) + ": " +
                              std::string(reason));
  };

  struct Placed {
    Record record;
    WalReader::Place where;
  };
  std::vector<Placed> batch;
  while (true) {
    std::optional<Record> next = TRY(reader.next());
    if (!next) break;
    Record& record = *next;
    if (const Metadata* metadata = get_if<Metadata>(&record)) log.position.metadata = *metadata;
    if (reader.in_head() && !batch.empty()) return refused("its segment ends within a batch", batch.front().where);
    const bool ends_batch = reader.in_head() || holds_alternative<raft::HardState>(record);
    batch.push_back({std::move(record), reader.place()});
    if (!ends_batch) continue;
    for (const Placed& placed : batch) {
      if (const auto reason = replay.take(placed.record)) return refused(*reason, placed.where);
    }
    batch.clear();
  }
  if (const auto reason = replay.finish()) return refused(*reason, reader.place());
  log.position.tail = reader.tail();
  log.position.segments = std::move(segments);
  log.position.hard_state = replay.hard_state();
  log.position.last_index = replay.last_index();
  log.recovered = replay.release();
  return log;
}

/// Builds an image from the engine's rows.
class ImageLoader final : public port::RowVisitor {
 public:
  /// It fails if the records do not fit into `memory`. If it `may_give_up`, it does so first where erasing the
  /// compacted records may help.
  explicit ImageLoader(const mvcc::Residence& residence, const Memory* memory = nullptr, bool may_give_up = false)
      : residence_(residence),
        memory_(memory),
        may_give_up_(may_give_up),
        image_(Image::Source::checkpoint, residence) {}

  bool has_given_up() const { return has_given_up_; }
  Revision compacted() const { return image_.compacted(); }

  StorageResult<std::optional<Image>> load(port::Engine& engine) {
    for (const Table table : tables) {
      table_ = table;
      TRY(engine.read(table, *this));
      if (has_given_up_) return std::optional<Image>();
    }
    if (const Status<std::string> status = image_.finish(); !status) return refused({status.error()});
    has_given_up_ = may_give_up_ && has_many_gaps();
    if (image_.empty() || has_given_up_) return std::optional<Image>();
    EachRow keep_copy([this](BytesView key, BytesView value) -> StorageStatus {
      image_.applier->store().values().keep_copy(*decode_revision(key), whole_row_message(value));
      return Done{};
    });
    TRY(residence_.keeps_copies ? engine.read(Table::records, keep_copy) : Done{});
    return std::optional<Image>(std::move(image_));
  }

  StorageStatus row(BytesView key, BytesView value) override {
    const Status<RowError> status = image_.take(table_, key, value);
    if (!status) return refused(status.error());
    if (memory_ == nullptr) return Done{};
    has_given_up_ = may_give_up_ && table_ == Table::records && are_compacted_records_too_many(key);
    // The simulator's limits are lower than any real one, and a lagging member may exceed them.
    if (has_given_up_ || memory_->limit_bytes() < memory_bytes_min) return Done{};
    const mvcc::Store& store = image_.applier->store();
    if (kv::resident_bytes(*image_.applier, true) + store.gap_bytes() <= memory_->loadable()) return Done{};
    has_given_up_ = may_give_up_ && store.unsaved_erases() > 0;
    if (has_given_up_) return Done{};
    return StorageError{
        "the store does not fit into " + std::to_string(memory_->limit_bytes() >> 20) + " MiB of memory",
        "The data directory is whole: raise the limit of the container or "
        "--memory-limit to the logged needs-at-most-bytes, and start again",
        StorageError::Kind::other, '.'};
  }

  bool wants_more() const override { return !has_given_up_; }
  bool wants_outlines() const override { return residence_.has_disk; }

 private:
  /// What a record that the load has freed takes until the first checkpoint is written: its erase, in several copies.
  static constexpr std::uint64_t erase_memory_bytes = 128;

  bool are_compacted_records_too_many(BytesView last_key) {
    // The load goes through the past states of the store, and the memory of the largest one stays taken.
    const mvcc::Store& store = image_.applier->store();
    peak_bytes_ = std::max(peak_bytes_, store.resident_bytes());
    // A full store is a little larger than kept_max(), and keeps its trace too.
    return peak_bytes_ + store.unsaved_erases() * erase_memory_bytes > memory_->kept_max() + 2 * memory_->reserve() &&
           (store.unsaved_erases() > 0 || decode_revision(last_key)->main <= compacted());
  }

  /// A restart must free the gaps of the store, and compacted records bring them back.
  bool has_many_gaps() const {
    const mvcc::Store& store = image_.applier->store();
    return store.unsaved_erases() > 0 && store.gap_bytes() > std::max(memory_->kept_max(), memory_bytes_min) / 8;
  }

  static StorageError refused(const RowError& error) {
    if (error.kind == RowError::Kind::unknown)
      return {std::string(engine_directory) + " cannot be served: " + error.cause, "start a newer build on it"};
    return port::damage_error(std::string(engine_directory) + " contains data that no member writes: " + error.cause);
  }

  const mvcc::Residence residence_;
  const Memory* const memory_;
  const bool may_give_up_;
  Image image_;
  Table table_ = Table::state;
  std::uint64_t peak_bytes_ = 0;
  bool has_given_up_ = false;
};

/// Compacted records stay in the engine for the flight recorder, unless they would take the start beyond its memory.
StorageResult<std::optional<Image>> load_within(port::Engine& engine, const Limits& limits,
                                                const mvcc::Residence& residence, port::Logger* logger) {
  const Memory memory(limits);
  std::optional<ImageLoader> loader(std::in_place, residence, &memory, true);
  StorageResult<std::optional<Image>> image = loader->load(engine);
  if (!image || !loader->has_given_up()) return image;
  const Revision compacted = loader->compacted();
  loader.reset();
  const std::uint64_t erased = TRY(erase_compacted(engine, compacted, memory.usable() / 4));
  if (logger != nullptr && erased > 0) {
    logger->log({{LogLevel::warn,
                  "erased compacted records to start within the memory limit; the trace before that compaction is lost",
                  {{"records", erased}, {"memory-limit", limits.memory_bytes_max}}}});
  }
  return ImageLoader(residence, &memory).load(engine);
}

/// Tells how much memory the records and leases need, before a load that the kernel may end. It is an upper bound: each
/// record counts as a key of its own, and compacted ones count until they are erased.
class MemoryForecast final : public port::RowVisitor {
 public:
  explicit MemoryForecast(const Limits& limits) : limits_(limits) {}

  StorageStatus log(port::Engine& engine, port::Logger& logger) {
    // Skip the scan if eight times the file's size fits in memory. No record needs more than eight times its row.
    const bool surely_fits = 8 * engine.file_bytes() <= Memory(limits_).kept_max();
    TRY(surely_fits ? Done{} : engine.read(Table::records, *this));
    EachRow add_lease([this](BytesView, BytesView) -> StorageStatus {
      bytes_ += kv::resident_bytes_a_lease;
      return Done{};
    });
    TRY(surely_fits ? Done{} : engine.read(Table::leases, add_lease));
    const std::uint64_t needed = memory_needed_for(surely_fits ? 8 * engine.file_bytes() : bytes_, deletion_bytes_);
    logger.log({{LogLevel::info,
                 "loading the store",
                 {{"needs-at-most-bytes", needed}, {"memory-limit", limits_.memory_bytes_max}}}});
    return Done{};
  }

 private:
  StorageStatus row(BytesView, BytesView value) override {
    mvcc::RecordFields fields;
    // The load reports invalid rows.
    if (!parse_record_row(value, fields)) return Done{};
    const bool is_large = fields.digest.size > 0 || fields.value.size() > limits_.small_value_bytes;
    deletion_bytes_ += mvcc::deletion_bytes(1, fields.key.size());
    bytes_ += mvcc::index_bytes_a_key +
              mvcc::resident_bytes(fields.key.size(), value.size(), is_large, fields.lease != LeaseId());
    return Done{};
  }
  bool wants_outlines() const override { return true; }

  const Limits& limits_;
  std::uint64_t bytes_ = 0;
  std::uint64_t deletion_bytes_ = 0;
};

/// The staged rows of a snapshot, if the log begins at the mark of that snapshot. Then the member stopped between the
/// two steps of installing it (law 3). Null otherwise.
StorageResult<std::unique_ptr<port::Engine>> interrupted_install(port::Engine& engine, const raft::Mark& mark) {
  StorageResult<std::unique_ptr<port::Engine>> staged = engine.staged();
  if (!staged || staged.value() == nullptr) return staged;
  std::optional<raft::Mark> applied;
  EachRow find_applied([&applied](BytesView key, BytesView value) -> StorageStatus {
    if (key == row_keys::applied) applied = decode_applied_row(value);
    return Done{};
  });
  TRY(staged.value()->read(Table::state, find_applied));
  if (!applied || applied->index != mark.index || applied->term != mark.term) return std::unique_ptr<port::Engine>();
  return staged;
}

/// Whether the log continues where the checkpoint ends (law 2). If not, one of them is outdated or belongs to another
/// member.
StorageStatus check_fit(const std::optional<Image>& image, const raft::Recovered& log) {
  const LogIndex first = log.compacted.index;
  const LogIndex last = log.entries.empty() ? first : log.entries.back().index;
  const raft::Mark applied = image ? image->applied : raft::Mark{};
  const std::string checkpoint =
      "the checkpoint in " + std::string(engine_directory) + " ends at entry " + std::to_string(applied.index.value());
  if (applied.index < first) {
    return port::damage_error(checkpoint + ", but the log in " + std::string(wal_directory) + " begins after entry " +
                              std::to_string(first.value()) + ": the checkpoint is gone or an old one");
  }
  if (applied.index > last) {
    return port::damage_error(checkpoint + ", but the log in " + std::string(wal_directory) + " ends at entry " +
                              std::to_string(last.value()) + ": its newest segments are gone or old ones");
  }
  const Term term =
      applied.index == first ? log.compacted.term : log.entries[applied.index.value() - first.value() - 1].term;
  if (applied.index == LogIndex(0) || applied.term == term) return Done{};
  return port::damage_error(checkpoint + " of term " + std::to_string(applied.term.value()) + ", where the log in " +
                            std::string(wal_directory) + " has term " + std::to_string(term.value()) +
                            ": they are not of one member");
}

}  // namespace

std::size_t first_needed(const std::vector<Segment>& segments, LogIndex checkpoint, const Limits& limits) {
  std::size_t first = segments.size() - 1;
  const auto is_enough = [&] {
    const LogIndex begin = segments[first].first_index;
    if (begin > checkpoint) return false;
    return checkpoint.value() - begin.value() >= limits.log_entries_kept ||
           (segments.size() - 1 - first) * limits.wal_segment_bytes >= limits.log_bytes_max;
  };
  while (first > 0 && !is_enough()) --first;
  return first;
}

StorageStatus make_member_directories(port::Files& files) {
  TRY(files.create_directory(member_directory));
  TRY(files.sync_directory(""));
  TRY(files.create_directory(wal_directory));
  return files.sync_directory(member_directory);
}

StorageError lost_log_error() {
  return port::damage_error("this member has run, but its log in " + std::string(wal_directory) +
                            " is gone, or --wal-dir is missing or wrong, or a restore or migration was interrupted");
}

StorageResult<bool> holds_member(port::Files& files) {
  if (!files.exists(wal_directory)) return false;
  const std::vector<Segment> segments = TRY(list_segments(files, wal_directory));
  return !segments.empty();
}

StorageResult<Recovery> recover(port::Files& files, port::Engines& engines, const Limits& limits,
                                const NewMember& new_member, const mvcc::Residence& residence, port::Logger* logger) {
  if (files.exists(etcd_database) && !files.exists(identity_path)) {
    return StorageError{"the data directory is etcd's own, and has not been converted"};
  }
  TRY(make_member_directories(files));
  const std::optional<Identity> identity = TRY(read_identity(files));
  StorageResult<std::vector<Segment>> segments = list_segments(files, wal_directory);
  if (!segments) return segments.error();

  Recovery recovery;
  recovery.created = segments.value().empty();
  recovery.identity = identity.value_or(Identity());
  if (recovery.created) {
    if (recovery.identity.incarnation.has_started()) return lost_log_error();
    // The data id of an interrupted creation was never used.
    recovery.identity.data_id = new_member.data_id;
    TRY(write_identity(files, recovery.identity));
    TRY(Wal::create(files, std::string(wal_directory), new_member.metadata, new_member.first));
    segments = list_segments(files, wal_directory);
    if (!segments) return segments.error();
  } else if (!identity) {
    return port::damage_error(std::string(
        "the data directory has a log but no member/identity: it was written by etcd, or the file is gone"));
  }

  std::unique_ptr<port::Engine> engine = TRY(engines.open());
  TRY(logger ? MemoryForecast(limits).log(*engine, *logger) : Done{});
  StorageResult<std::optional<Image>> image = load_within(*engine, limits, residence, logger);
  if (!image) return image.error();
  const auto applied = [&image] { return image.value() ? image.value()->applied : raft::Mark{}; };
  StorageResult<ReadLog> log = read_log(files, segments.value(), applied(), limits);
  if (!log) return log.error();
  if (applied().index < log.value().recovered.compacted.index) {
    std::unique_ptr<port::Engine> staged = TRY(interrupted_install(*engine, log.value().recovered.compacted));
    if (staged != nullptr) {
      // If the process was killed, the mark may be only in the page cache. It must be durable first.
      const auto durable = TRY(Wal::resume(files, std::string(wal_directory), limits, log.value().position));
      TRY(engine->install(std::move(staged)));
      // Both states may not fit into memory.
      image.value().reset();
      image = load_within(*engine, limits, residence, logger);
      if (!image) return image.error();
      log = read_log(files, segments.value(), applied(), limits);
      if (!log) return log.error();
    }
  }
  TRY(check_fit(image.value(), log.value().recovered));
  // A killed process may have renamed the engine's file without a sync. A power cut would bring back the former file,
  // after the log has removed entries that it lacks.
  TRY(files.exists(engine_directory) ? files.sync_directory(engine_directory) : Done{});
  TRY(engine->drop_staged());
  const Wal::Position& position = log.value().position;
  std::unique_ptr<Wal> wal = TRY(Wal::resume(files, std::string(wal_directory), limits, position));
  recovery.identity.incarnation = recovery.identity.incarnation.next();
  TRY(write_identity(files, recovery.identity));

  recovery.metadata = position.metadata;
  recovery.torn = position.tail.torn;
  recovery.recovered = {.log = std::move(log.value().recovered), .image = std::move(image).value()};
  recovery.wal = std::move(wal);
  recovery.engine = std::move(engine);
  return recovery;
}

StorageResult<std::optional<Image>> load_image(port::Engine& engine) {
  return ImageLoader({.has_disk = true}).load(engine);
}

StorageResult<Inspection> inspect(port::Files& files, port::Engines& engines) {
  const std::optional<Identity> identity = TRY(read_identity(files));
  if (!identity) return StorageError{"it holds no member of MetaStore"};
  const bool has_log = TRY(holds_member(files));
  if (!has_log) return StorageError{"it has no log", "if the member ran with --wal-dir, give the same flag"};
  const std::vector<Segment> segments = TRY(list_segments(files, wal_directory));
  std::unique_ptr<port::Engine> engine = TRY(engines.open());

  const auto load = [&](std::unique_ptr<port::Engine> from) -> StorageResult<Inspection> {
    std::optional<Image> image = TRY(load_image(*from));
    ReadLog log = TRY(read_log(files, segments, image ? image->applied : raft::Mark{}, {}));
    return Inspection{*identity,
                      log.position.metadata,
                      {.log = std::move(log.recovered), .image = std::move(image)},
                      std::move(from)};
  };
  StorageResult<Inspection> found = load(std::move(engine));
  if (!found) return found;
  const StorageStatus fit = check_fit(found.value().recovered.image, found.value().recovered.log);
  if (fit) return found;
  auto staged = TRY(interrupted_install(*found.value().engine, found.value().recovered.log.compacted));
  if (staged == nullptr) return fit.error();
  TRY(staged->check());
  return load(std::move(staged));
}

}  // namespace metastore::storage
