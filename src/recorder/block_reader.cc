#include "recorder/block_reader.h"

#include <algorithm>
#include <bit>
#include <set>
#include <tuple>

#include "core/base/field_codec.h"
#include "core/base/text.h"
#include "core/raft/state.h"
#include "core/replica/parts.h"
#include "core/replica/stored/state_rows.h"
#include "recorder/redaction.h"
#include "recorder/shapes.h"

namespace metastore::recorder {
namespace {

/// The number of all `names` if `name` is not among them.
std::size_t place_of(std::string_view name, std::string_view names) {
  std::size_t place = 0;
  while (!names.empty() && take_field_name(names) != name) ++place;
  return place;
}

/// Anchors before 0.10 may have another name for a field that a replay cannot do without.
std::string_view newer_name(std::string_view name) {
  return name == "ranges" ? "large_answers" : name == "waiting_" ? "queue_" : name == "initial_" ? "vote_" : name;
}

/// The replica's shapes nest about 20 deep. A damaged anchor must not exhaust the stack.
constexpr int shape_depth_max = 200;

/// An input for read_value().
class BlockReader : public Decoder {
 public:
  BlockReader(const Block& block, LogEntries& log, Redaction* redaction, const mvcc::Store* store = nullptr,
              port::RecordSource* disk = nullptr)
      : Decoder(block.fields),
        payloads_(block.payloads),
        is_anchor_(block.kind == BlockKind::anchor),
        log_(log),
        redaction_(redaction),
        store_(store),
        disk_(disk) {}

  Turn turn() {
    now_ = now_ + Duration::nanoseconds(i64());
    Turn turn;
    for (std::uint64_t count = u64(); count > 0 && ok(); --count) {
      turn.inputs.push_back({now_, {}});
      read_value(*this, turn.inputs.back().event);
    }
    turn.is_finished = boolean();
    read_value(*this, turn.digest);
    if (turn.inputs.empty()) fail();
    return turn;
  }
  /// An anchor has the configuration and the replica.
  void skip_anchor() { skip("(oo)", 0); }
  const std::string& failure() const { return failure_; }
  const std::set<std::string>& skipped() const { return skipped_; }

  void get(Instant* instant) { *instant = boolean() ? now_ + Duration::nanoseconds(i64()) : Instant::never(); }
  void get(Bytes* value) {
    BytesForm form = BytesForm::whole;
    read_value(*this, form);
    if (form > BytesForm::size_only) fail();
    *value = form == BytesForm::whole ? Bytes::copy_of(bytes()) : form == BytesForm::payload ? payload() : zeros(u64());
  }
  void get(auth::Caller* caller) {
    const std::uint64_t bits = u64();
    const std::uint64_t connection = bits >> caller_connection_shift;
    caller->connection = left_of(connection, 1);
    if ((bits & caller_has_other_address) != 0) {
      address_ = Bytes::copy_of(bytes());
      if (redaction_ != nullptr) redaction_->in_address(address_);
    }
    if ((bits & caller_is_known) != 0) get_fields(*caller, connection == 0 ? "kind, name, proven_at, expires_at" : "");
    caller->address = address_;
  }
  void get(StreamOpened* stream) {
    read_value(*this, stream->id);
    read_value(*this, stream->method);
    get(&stream->deadline);
    const std::uint64_t flags = u64();
    if (flags > (stream_requires_leader | stream_takes_bundles)) fail();
    stream->require_leader = (flags & stream_requires_leader) != 0;
    stream->takes_bundles = (flags & stream_takes_bundles) != 0;
    get(&stream->caller);
  }

  void get(Use* use) {
    const std::uint64_t number = u64();
    // A stored trace may have another event in the place of MemoryCharged. That begins with 0 or 1.
    if (number < static_cast<std::uint64_t>(Use::connections) || number >= use_names.size()) fail();
    *use = static_cast<Use>(number);
  }
  /// A stored anchor may have fewer uses.
  void get(Memory::Charges* charges) {
    const std::uint64_t count = u64();
    if (count > charges->size()) return fail();
    for (std::uint64_t& bytes : std::span(*charges).first(count)) bytes = u64();
  }
  void get(Fetched* fetched) {
    fetched->id = u64();
    const Bytes found = Bytes::copy_of("?");
    for (std::uint64_t count = u64(); count > 0 && ok(); --count)
      fetched->messages.push_back(boolean() ? found : Bytes());
  }
  void get(mvcc::Record* record) {
    const BytesView key = bytes();
    mvcc::RevisionPair revision;
    read_value(*this, revision);
    *record = store_->get(key, mvcc::Moment(mvcc::RevisionPair{revision.main, revision.sub + 1}));
    if (!*record) fail();
  }
  /// `former_names`: the fields in a block of turns, if they are not today's.
  template <typename T>
  void get_fields(T& value, std::string_view former_names = {}) {
    Fields::visit(value, [this, former_names](std::string_view names, auto&... fields) {
      const Target targets[] = {{&fields, &read_into<std::remove_reference_t<decltype(fields)>>}...};
      if constexpr (std::is_same_v<T, watch::Hub> || std::is_same_v<T, Replica>) (note_moved(fields), ...);
      read_fields(names, former_names.empty() ? names : former_names, targets);
    });
    if (!ok()) return;
    if constexpr (requires { redaction_->apply(value); }) {
      if (redaction_ != nullptr) redaction_->apply(value);
    }
    Fields::complete(value);
    if constexpr (std::is_same_v<T, mvcc::Values>) fill((values_ = &value)->unread());
    if constexpr (std::is_same_v<T, mvcc::Holds>) fill(value.recount(*values_));
  }

 private:
  struct Target {
    void* field;
    void (*read)(BlockReader&, void*);
  };
  template <typename T>
  static void read_into(BlockReader& reader, void* field) {
    read_value(reader, *static_cast<T*>(field));
  }

  /// Fetches values that the member had in memory.
  void fill(std::span<const mvcc::Record> records) {
    const auto messages = recall_messages(*values_, records, disk_);
    if (!messages) return fail_with(messages.error().message());
    if (!messages.value()) return fail_with("its values were erased");
    for (std::size_t i = 0; i < records.size(); ++i) values_->lend(records[i], (*messages.value())[i]);
  }

  /// A stored anchor may have the fields of these classes in the hub or the replica itself.
  template <typename T>
  void note_moved(T& part) {
    if constexpr (std::is_same_v<T, watch::Watchers> || std::is_same_v<T, watch::Surveys> ||
                  std::is_same_v<T, Router>) {
      Fields::visit(part, [this](std::string_view names, auto&... fields) {
        (moved_.emplace(take_field_name(names), Target{&fields, &read_into<std::remove_reference_t<decltype(fields)>>}),
         ...);
      });
    }
  }

  /// A field that the anchor does not have keeps its first value. One that this build does not have is skipped.
  void read_fields(std::string_view names, std::string_view saved, std::span<const Target> targets) {
    std::string_view shapes;
    if (is_anchor_) std::tie(saved, shapes) = description();
    if (saved == names) {
      for (const Target& target : targets) target.read(*this, target.field);
      return;
    }
    while (!saved.empty() && ok()) {
      const std::string_view name = take_field_name(saved);
      const std::string_view shape = take_shape(shapes);
      std::size_t place = place_of(name, names);
      if (place == targets.size()) place = place_of(newer_name(name), names);
      if (place < targets.size()) {
        targets[place].read(*this, targets[place].field);
      } else if (const auto moved = moved_.find(name); moved != moved_.end()) {
        moved->second.read(*this, moved->second.field);
      } else {
        skipped_.emplace(name);
        skip(shape, 0);
        if (!ok()) fail_with("this build has no field " + to_notation(name) + ", and cannot skip it");
      }
    }
  }
  void skip(std::string_view shape, int depth) {
    if (shape.empty() || ++depth > shape_depth_max) return fail();
    std::string_view inner = shape.substr(1, shape.size() - (shape.front() == '(' || shape.front() == '<' ? 2 : 1));
    switch (shape.front()) {
      case 'n':
        return skip_value<std::uint64_t>();
      case 's':
        return skip_value<std::string>();
      case 'b':
        return skip_value<Bytes>();
      case 'c':
        return skip_value<auth::Caller>();
      case '?':
      case '*':
        // Items without bytes end the loop, whatever the count.
        for (std::uint64_t count = u64(), left = UINT64_MAX;
             count > 0 && std::exchange(left, rest().size()) != rest().size(); --count)
          skip(inner, depth);
        return;
      case '<':
        for (std::uint64_t index = u64(); index > 0 && !inner.empty(); --index) take_shape(inner);
        return skip(take_shape(inner), depth);
      case 'o':
        inner = description().second;
        if (inner.empty()) fail();
        [[fallthrough]];
      case '(':
        while (!inner.empty() && ok()) skip(take_shape(inner), depth);
        return;
      default:
        return fail();
    }
  }
  template <typename T>
  void skip_value() {
    T unused{};
    read_value(*this, unused);
  }
  /// The names and the shapes of the next object's fields.
  std::pair<std::string_view, std::string_view> description() {
    const std::uint64_t number = u64();
    if (number > described_.size()) fail();
    if (number > 0 && ok()) return described_[number - 1];
    const std::string_view text = bytes();
    const std::string_view names = text.substr(0, text.find(shapes_mark));
    return described_.emplace_back(names, names == text ? released_shapes(names) : text.substr(names.size() + 1));
  }
  Bytes payload() {
    const auto term = payloads_.tagged<Term>();
    if (term == Term()) {
      const BytesView whole = payloads_.bytes();
      if (!payloads_.ok()) fail();
      return Bytes::copy_of(whole);
    }
    index_ = index_.plus(static_cast<std::uint64_t>(payloads_.i64()));
    const std::uint64_t offset = payloads_.u64();
    const std::uint64_t size = payloads_.u64();
    const Result<Bytes, std::string> data = log_.find(index_, term);
    if (data && offset <= data.value().size() && size <= data.value().size() - offset)
      return data.value().slice(offset, size);
    fail_with(data ? "entry " + std::to_string(index_.value()) + " of the log is too short" : data.error());
    return {};
  }
  /// All values of a block share them.
  Bytes zeros(std::uint64_t size) {
    constexpr std::uint64_t size_max = 1 << 30;
    if (size > size_max) fail();
    if (!ok()) return {};
    const std::size_t rounded = std::bit_ceil(size);
    if (size > zeros_.size()) zeros_ = Bytes::build(rounded, [rounded](char* out) { std::fill_n(out, rounded, '\0'); });
    return zeros_.slice(0, size);
  }
  void fail_with(std::string why) {
    failure_ = std::move(why);
    fail();
  }

  Decoder payloads_;
  const bool is_anchor_;
  LogEntries& log_;
  Redaction* const redaction_;
  const mvcc::Store* const store_;  ///< Has the records of an anchor.
  port::RecordSource* const disk_;
  mvcc::Values* values_ = nullptr;  ///< Of that store, which an anchor has before the holds.
  Instant now_;
  LogIndex index_;
  Bytes address_;
  Bytes zeros_;
  std::vector<std::pair<std::string_view, std::string_view>> described_;
  std::set<std::string> skipped_;
  std::map<std::string_view, Target> moved_;
  std::string failure_ = "this build cannot decode it";
};

/// The records of an anchor must be large or small as they were in its member.
mvcc::Residence residence_of(const Block& anchor, bool has_disk) {
  LogEntries none;
  BlockReader in(anchor, none, nullptr);
  Config config;
  read_value(in, config);
  // The rows of a redacted trace lack the values that were written after the anchor.
  has_disk = has_disk && !config.is_redacted;
  return {.small_value_bytes = config.limits.small_value_bytes, .has_disk = has_disk, .keeps_copies = !has_disk};
}

}  // namespace

Status<std::string> read_turns(const Block& block, LogEntries& log, Redaction* redaction, std::deque<Turn>& turns) {
  BlockReader in(block, log, redaction);
  while (!in.at_end()) {
    Turn turn = in.turn();
    if (!in.ok()) return in.failure();
    turns.push_back(std::move(turn));
  }
  return Done{};
}

bool can_skip(const Block& anchor, LogEntries& log) {
  BlockReader in(anchor, log, nullptr);
  in.skip_anchor();
  return in.ok() && in.at_end();
}

port::StorageResult<std::optional<std::vector<Bytes>>> recall_messages(const mvcc::Values& values,
                                                                       std::span<const mvcc::Record> records,
                                                                       port::RecordSource* disk) {
  std::vector<Bytes> messages;
  std::vector<port::RecordRead> reads;
  for (const mvcc::Record record : records) {
    const bool is_known = !record.is_missing() || values.residence().keeps_copies;
    // Nothing reads these bytes before the fetch has filled them.
    messages.push_back(is_known ? Bytes::copy_of(values.recall(record)) : Bytes::build(record.size(), [&](char* out) {
      reads.push_back({{record.revision(), record.digest()}, out});
    }));
  }
  TRY(reads.empty() ? Done{} : disk->fetch(reads, port::RecordSource::Lane::bulk));
  return std::ranges::all_of(reads, &port::RecordRead::is_found) ? std::optional(std::move(messages)) : std::nullopt;
}

port::StorageResult<bool> recall_values(const Replica& replica, Turn& turn, port::RecordSource* disk) {
  const mvcc::Values& values = replica.store().values();
  std::vector<mvcc::Record> records;
  std::vector<Bytes*> places;
  for (Input& input : turn.inputs) {
    auto* fetched = get_if<Fetched>(&input.event);
    const mvcc::Fetch* fetch = fetched != nullptr ? replica.holds().find(fetched->id) : nullptr;
    for (std::size_t i = 0; fetch != nullptr && i < std::min(fetch->records.size(), fetched->messages.size()); ++i) {
      // The replica does not look at the message of a record that it has freed.
      const mvcc::Record record = values.find(fetch->records[i].revision);
      if (!record || fetched->messages[i].empty()) continue;
      records.push_back(record);
      places.push_back(&fetched->messages[i]);
    }
  }
  const auto messages = TRY(recall_messages(values, records, disk));
  if (!messages) return false;
  for (std::size_t i = 0; i < places.size(); ++i) *places[i] = (*messages)[i];
  return true;
}

port::StorageStatus visit_records(const mvcc::Store& store, port::RowVisitor& visitor) {
  const Bytes rows = record_rows(store);
  RowReader reader(rows.view());
  while (const std::optional<Row> row = reader.next()) {
    TRY(visitor.row(row->key, *row->value));
  }
  return Done{};
}

AnchorLoader::AnchorLoader(const TraceHead& head, const Block& anchor, LogEntries& log, Redaction* redaction,
                           port::RecordSource* disk)
    : head_(head),
      anchor_(anchor),
      log_(log),
      redaction_(redaction),
      disk_(disk),
      image_(Image::Source::checkpoint, residence_of(anchor, disk != nullptr)),
      records_(image_.applier->store()) {
  records_.expect_compaction(head.compacted);
}

port::StorageStatus AnchorLoader::row(BytesView key, BytesView value) {
  const auto revision = decode_revision(key);
  has_all_ = revision.has_value() && revision->main > head_.revision;
  if (has_all_) return Done{};
  ++rows_;
  const Bytes redacted = redaction_ != nullptr ? redaction_->in_record(value) : Bytes();
  if (redaction_ != nullptr) value = redacted.view();
  const std::optional<RecordRow> record = decode_record_row(value);
  if (revision && record && record->add_to(records_, *revision)) return Done{};
  return port::StorageError{"a row is not a valid record"};
}

bool AnchorLoader::finish_records() {
  const mvcc::Store& store = image_.applier->store();
  const bool has_other_values = redaction_ != nullptr && redaction_->is_decided();
  return records_.finish(head_.revision, head_.compacted) && store.encoded_bytes() == head_.store_bytes &&
         (store.hash() == head_.store_hash || has_other_values);
}

Result<std::unique_ptr<Replica>, std::string> AnchorLoader::load() {
  const mvcc::Store& store = image_.applier->store();
  if (!finish_records()) {
    return "the records of revision " + std::to_string(head_.revision.value()) + " were erased or never written";
  }
  BlockReader in(anchor_, log_, redaction_, &store, disk_);
  Config config;
  read_value(in, config);
  if (!in.ok()) return in.failure();
  config.keeps_copies = store.values().residence().keeps_copies;
  auto replica = std::make_unique<Replica>(config, Recovered{.image = std::move(image_)}, head_.now);
  read_value(in, *replica);
  if (!in.ok() || !in.at_end()) return in.failure();
  skipped_fields_ = joined(std::vector(std::from_range, in.skipped()));
  return replica;
}

}  // namespace metastore::recorder
