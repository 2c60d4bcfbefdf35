#include "sim/oracles/storage/salvage.h"

#include <algorithm>
#include <map>
#include <vector>

#include "storage/log_salvage.h"
#include "storage/paths.h"
#include "storage/wal_reader.h"

namespace metastore::sim {
namespace {

constexpr int damages_a_log = 6;

/// The records of a whole log. They are numbered in their order.
struct WrittenLog {
  struct Entry {
    raft::Entry entry;  ///< Without data if it stands for the mark of a snapshot.
    Term previous;
    std::size_t record = 0;
  };

  void take(const storage::Record& record) {
    const std::size_t number = places.size() - 1;
    if (const auto* entry = get_if<raft::Entry>(&record)) {
      const Entry written{*entry, term_at(entry->index.previous()), number};
      if (last.contains(entry->index)) replacements.push_back(number);
      if (written.previous != entry->term) new_terms.push_back(number);
      last.erase(last.lower_bound(entry->index), last.end());
      last[entry->index] = all[{entry->index, entry->term}] = written;
    } else if (const auto* mark = get_if<raft::Mark>(&record)) {
      marks[{mark->index, mark->term}] = number;
      // The mark's entry may have been in a segment that is removed.
      const bool is_removed = !last.contains(mark->index) && last.upper_bound(mark->index) != last.end();
      if (is_removed || term_at(mark->index) == mark->term) return;
      if (!last.empty() && mark->index < last.rbegin()->first) replacements.push_back(number);
      last = {{mark->index, {{.term = mark->term, .index = mark->index}, Term(), number}}};
    }
  }
  Term term_at(LogIndex index) const { return last.contains(index) ? last.at(index).entry.term : Term(); }

  std::vector<storage::WalReader::Place> places;
  std::map<LogIndex, Entry> last;  ///< The log as a restart finds it.
  std::map<std::pair<LogIndex, Term>, Entry> all;
  std::map<std::pair<LogIndex, Term>, std::size_t> marks;
  std::vector<std::size_t> replacements;  ///< Records that replace entries.
  std::vector<std::size_t> new_terms;
};

/// Records that cannot be trusted. The first one behind damage is among them, because it cannot be checked.
struct LostRecords {
  bool meets(std::size_t first, std::size_t last) const { return begin <= last && first < end; }
  std::size_t begin = 0;
  std::size_t end = 0;
};

std::string judge_salvage(const WrittenLog& written, const raft::Mark& base, const LostRecords& lost,
                          const storage::SalvagedLog& salvaged) {
  LogIndex index = base.index;
  Term term = base.term;
  for (const raft::Entry& entry : salvaged.entries) {
    index = index.next();
    const auto found = written.all.find({index, entry.term});
    if (found == written.all.end() || found->second.entry != entry) return "has an entry that was never written";
    if (found->second.previous != std::exchange(term, entry.term)) return "joins the entries of two logs";
  }
  std::size_t owed = 0;
  for (auto before = written.last.find(base.index); std::next(before) != written.last.end(); ++before, ++owed) {
    const WrittenLog::Entry& next = std::next(before)->second;
    if (next.entry.index != before->first.next()) break;
    const bool is_proven = next.previous == next.entry.term || (owed == 0 && base.conf_state.voters.size() == 1);
    if (lost.meets(is_proven && written.replacements.empty() ? next.record : before->second.record, next.record)) break;
    if (owed >= salvaged.entries.size() || salvaged.entries[owed] != next.entry)
      return "lacks entry " + std::to_string(next.entry.index.value());
  }
  const auto& [end, newest] = *written.last.rbegin();
  if (!lost.meets(newest.record, newest.record) && salvaged.reached < end) return "reports too few lost entries";
  if (lost.end == 0 && written.replacements.empty() && salvaged.reached > end) return "reports too many lost entries";
  const auto mark = written.marks.find({base.index, base.term});
  if (mark == written.marks.end() ? salvaged.has_mark : !salvaged.has_mark && !lost.meets(mark->second, mark->second))
    return "is wrong about the mark of its checkpoint";
  if (lost.end == 0) return salvaged.damage.empty() ? "" : "reports damage in a whole log";
  return salvaged.damage.empty() ? "reports no damage" : "";
}

/// Removes the segment of this record if that leaves a gap, or damages the record.
LostRecords damage_record(FilesSim& files, const WrittenLog& written, std::size_t record, Prng& prng) {
  const auto& places = written.places;
  const auto [segment, offset] = places[record];
  const std::string path = storage::path_in(storage::wal_directory, file_name(segment));
  if (segment != places.front().segment && segment != places.back().segment && prng.chance(1, 4)) {
    ASSERT(files.remove(path).ok());
    LostRecords lost{record, record + 1};
    while (places[lost.begin].offset > 0) --lost.begin;
    while (places[lost.end - 1].segment == segment) ++lost.end;
    return lost;
  }
  const std::string bytes = files.contents(path);
  const storage::Frame frame = storage::decode_frame(BytesView(bytes).substr(offset)).value();
  const std::size_t data_end =
      sizeof(storage::LengthWord) + *storage::decode_length_word(BytesView(bytes).substr(offset));
  if (frame.data.empty() || prng.chance(1, 3)) {
    files.overwrite(path, offset, std::string(frame.size, '\xff'));
  } else {
    const std::uint64_t at = offset + data_end - 1 - prng.below(frame.data.size());
    files.flip(path, at, static_cast<unsigned>(prng.below(8)));
  }
  return {record, record + 2};
}

}  // namespace

std::string check_salvage(const FilesSim& disk, bool is_alone, Prng& prng, Counts& counts) {
  FilesSim whole(prng);
  whole.copy_from(disk);
  storage::WalReader reader(whole, std::string(storage::wal_directory),
                            storage::list_segments(whole, storage::wal_directory).value());
  WrittenLog written;
  for (auto record = reader.next(); !record || record.value(); record = reader.next()) {
    if (!record) return "the log of a running member cannot be read: " + record.error().message();
    written.places.push_back(reader.place());
    written.take(*record.value());
  }
  for (int round = 0; round < damages_a_log && !written.last.empty(); ++round) {
    // Any entry may be the end of a checkpoint. Damage matters most there, and where the term changes.
    const auto skipped = static_cast<std::ptrdiff_t>(prng.chance(1, 2) ? 0 : prng.below(written.last.size()));
    const WrittenLog::Entry& first = std::next(written.last.begin(), skipped)->second;
    raft::Mark base{.index = first.entry.index, .term = first.entry.term};
    base.conf_state.voters.resize(is_alone ? 1 : 2);
    const std::vector<std::size_t>& aims = round % 2 == 1 ? written.replacements : written.new_terms;
    const std::size_t record = !aims.empty() && prng.chance(2, 3) ? aims[prng.below(aims.size())]
                               : prng.chance(1, 3)                ? first.record
                                                                  : prng.below(written.places.size());
    FilesSim copy(prng);
    copy.copy_from(disk);
    const LostRecords lost = round == 0 ? LostRecords() : damage_record(copy, written, record, prng);
    const auto salvaged = storage::salvage_log(copy, storage::wal_directory, base);
    const std::string wrong = salvaged ? judge_salvage(written, base, lost, salvaged.value()) : "fails";
    if (!wrong.empty()) {
      return "the salvage after entry " + std::to_string(base.index.value()) + " " + wrong +
             (round == 0 ? "" : "; the damage is in " + reader.describe(written.places[record]));
    }
    counts.add("mark: damaged logs that were salvaged", round > 0);
  }
  return "";
}

}  // namespace metastore::sim
