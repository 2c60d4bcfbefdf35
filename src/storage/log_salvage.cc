#include "storage/log_salvage.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "storage/wal_reader.h"

namespace metastore::storage {
namespace {

class LogSalvager {
 public:
  explicit LogSalvager(const raft::Mark& checkpoint) : checkpoint_(checkpoint) {}

  /// Returns the offset of the first damage.
  std::optional<std::size_t> scan(SegmentWindow& segment) {
    std::optional<std::size_t> damaged;
    // An empty segment is damaged too.
    const std::size_t end = std::max<std::size_t>(segment.written_end(), 1);
    for (std::size_t at = 0; at < end;) {
      const Result<Frame, Damage> frame = segment.frame_at(at);
      const bool is_chained = frame && follows(frame.value(), crc_);
      const std::optional<Record> record = is_chained ? decode_body(frame.value()) : std::nullopt;
      if (!record || !visit([this](const auto& body) { return take(body); }, *record)) {
        is_linked_ = false;
        const bool is_head = at == 0 && frame && frame.value().type == RecordType::crc;
        if (!damaged && !is_head) damaged = at;
      }
      // The first record behind damage cannot be checked, but the next one can.
      if (frame) crc_ = frame.value().crc;
      at += frame ? frame.value().size : sizeof(LengthWord);
    }
    return damaged;
  }

  SalvagedLog finish() {
    log.reached = std::max(log.reached, last_seen_);
    return std::move(log);
  }

  SalvagedLog log;

 private:
  /// 0 outside of the checkpoint's end and the entries that follow it.
  Term term_at(LogIndex index) const {
    if (index < checkpoint_.index || index > checkpoint_.index.plus(log.entries.size())) return Term();
    return index == checkpoint_.index ? checkpoint_.term
                                      : log.entries[index.value() - checkpoint_.index.value() - 1].term;
  }

  /// Each returns false for a record that no member writes. The checksum does not cover the type.
  bool take(const raft::Entry& entry) {
    if (entry.term == Term() || (entry.type != raft::EntryType::normal && entry.data.empty())) return false;
    last_seen_ = entry.index;
    const bool is_adjacent =
        entry.index > checkpoint_.index && entry.index <= checkpoint_.index.plus(log.entries.size() + 1);
    if (is_adjacent && entry.term != term_at(entry.index) && (is_linked_ || proves_link(entry))) {
      log.entries.resize(entry.index.value() - checkpoint_.index.value() - 1);
      log.entries.push_back(entry);
    }
    is_linked_ = entry.term == term_at(entry.index);
    return true;
  }
  bool take(const raft::HardState& state) {
    log.reached = std::max(log.reached, state.commit);
    return true;
  }
  bool take(const raft::Mark& mark) {
    log.reached = std::max(log.reached, mark.index);
    // Whatever the log held before, the entry that directly follows the checkpoint's mark continues it.
    const bool awaits_first = mark.index == checkpoint_.index && log.entries.empty();
    if (mark.index >= last_seen_ || awaits_first) is_linked_ = mark.term == term_at(mark.index);
    // A snapshot of another term has replaced the entries that were found.
    if (term_at(mark.index) != Term() && term_at(mark.index) != mark.term) is_linked_ = false;
    if (mark.index == checkpoint_.index && mark.term == checkpoint_.term) log.has_mark = true;
    return true;
  }
  bool take(const auto&) { return true; }

  /// Lost records may have replaced earlier entries. But neighbours of one term come from one leader's log, and no
  /// leader replaces the entries of the only voter.
  bool proves_link(const raft::Entry& entry) const {
    if (term_at(entry.index) != Term()) return false;
    const Term before = term_at(entry.index.previous());
    const bool is_alone = log.entries.empty() && checkpoint_.conf_state.voters.size() <= 1;
    return entry.term == before || (is_alone && entry.term > before);
  }

  const raft::Mark& checkpoint_;
  std::uint32_t crc_ = 0;
  LogIndex last_seen_;
  bool is_linked_ = false;  ///< The log that was written so far is known to end in the checkpoint or in `log.entries`.
};

}  // namespace

port::StorageResult<SalvagedLog> salvage_log(port::Files& files, std::string_view directory,
                                             const raft::Mark& checkpoint) {
  const auto names = TRY(files.exists(directory) ? files.list(directory) : std::vector<std::string>());
  LogSalvager salvager(checkpoint);
  std::vector<std::string>& damage = salvager.log.damage;
  std::optional<Segment> previous;
  for (const std::string& name : names) {
    const std::optional<Segment> segment = parse_segment_name(name);
    if (!segment) continue;
    if (previous && segment->sequence != previous->sequence + 1)
      damage.push_back("The log has a gap before " + name + ".");
    previous = segment;
    auto window = TRY(SegmentWindow::open(files, path_in(directory, name), true));
    if (const auto offset = salvager.scan(window)) {
      damage.push_back("The log is damaged in " + name + ", first at offset " + std::to_string(*offset) + ".");
    }
  }
  if (!previous) damage.emplace_back("There is no log. If the member ran with --wal-dir, give the same flag.");
  return salvager.finish();
}

}  // namespace metastore::storage
