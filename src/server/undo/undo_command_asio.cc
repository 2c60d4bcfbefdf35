#include "server/undo/undo_command_asio.h"

#include <algorithm>
#include <cstdio>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "backup/progress.h"
#include "server/commands/archive_command_posix.h"
#include "server/commands/notation.h"
#include "server/commands/offline_posix.h"
#include "server/undo/cluster_asio.h"
#include "server/undo/report.h"
#include "server/undo/sources_asio.h"
#include "server/undo/undo_flags.h"
#include "server/undo/writer.h"

namespace metastore::server::undo {
namespace {

using Step = Status<std::string>;

std::string number_text(Revision revision) { return std::to_string(revision.value()); }
Exit failure_exit(const std::string& sentence) { return {1, {}, "metastore: " + sentence + "\n"}; }

/// Goes through one span of a source, with one page in memory.
class Cursor {
 public:
  Cursor(const Source& source, KeySpan span) : source_(source), rest_(std::move(span)) {}

  /// Goes to the first key that is not before `key`.
  Step seek(const std::string& key) {
    while (at_ < page_.keys.size() && page_.keys[at_].key < key) ++at_;
    if (at_ < page_.keys.size() || !page_.has_more) return Done{};
    rest_.from = key;
    Answer<Page> page = source_.read(rest_);
    if (!page) return page.error();
    page_ = std::move(page).value();
    at_ = 0;
    return Done{};
  }
  /// Null at the end.
  const KeyState* current() const { return at_ < page_.keys.size() ? &page_.keys[at_] : nullptr; }
  /// Null if the cursor is at another key.
  const KeyState* at(const std::string& key) const { return current() && current()->key == key ? current() : nullptr; }
  /// The keys from the start of the page on.
  std::uint64_t count() const { return page_.count; }

 private:
  const Source& source_;
  KeySpan rest_;
  Page page_{.keys = {}, .has_more = true};
  std::size_t at_ = 0;
};

/// One run of the command.
class Undo {
 public:
  explicit Undo(const Command& command) : command_(command), cluster_(command.client) {}

  Exit run() {
    for (const auto step : {&Undo::open_cluster, &Undo::open_source, &Undo::find_later_deletions, &Undo::make_plan}) {
      if (const Step done = (this->*step)(); !done) return failure_exit(done.error());
    }
    const std::string revisions = "--revision=" + number_text(source_.revision) + " --until=" + number_text(until_);
    const std::string preview = "Back to revision " + number_text(source_.revision) + " of " + source_.name +
                                ", for changes up to revision " + number_text(until_) + ".\n" +
                                describe(plan_, until_, command_.rows) + earlier_deletions_ + "\n";
    if (plan_.writes() == 0) return {0, preview + "There is nothing to write.\n", {}};
    if (!command_.applies) return {0, preview + "Nothing was written. To write, add: " + revisions + " --apply\n", {}};
    std::fputs((preview + "Writing. After an interruption, run it again with: " + revisions + "\n").c_str(), stdout);
    if (std::fflush(stdout) != 0) return failure_exit("cannot print the preview; nothing was written");

    Writer writer(plan_, command_.txn_ops_max);
    const Step done = write_all(writer);
    Exit exit = done ? Exit() : failure_exit(done.error() + "; the undo is incomplete");
    exit.to_stdout = "Wrote " + std::to_string(writer.written()) + " of " + keys_text(plan_.writes()) + ".\n" +
                     describe(writer.unwritten(), command_.rows);
    if (!writer.unwritten().empty()) exit.status = 1;
    return exit;
  }

 private:
  Step open_cluster() {
    const Answer<Revision> now = cluster_.open(command_.selection.spans().front().from);
    if (!now) return now.error();
    now_ = now.value();
    until_ = command_.until.value_or(now_);
    const Revision newest = command_.reads_history() ? std::max(until_, command_.revision.value_or(until_)) : until_;
    if (newest > now_)
      return "revision " + number_text(newest) + " is in the future; the store is at " + number_text(now_);
    return Done{};
  }

  Step open_source() {
    Answer<Source> source = chosen_source();
    if (!source) return source.error();
    source_ = std::move(source).value();
    return Done{};
  }

  Answer<Source> chosen_source() {
    if (!command_.snapshot.empty()) {
      const auto check = command_.skips_hash_check ? backup::HashCheck::skipped : backup::HashCheck::required;
      const std::string& path = command_.snapshot;
      // A running etcd holds a lock on its database.
      if (storage::PosixFiles::is_locked(path))
        return path + " is in use; take a snapshot with 'etcdctl snapshot save'";
      return snapshot_source(storage::PosixFiles::open_to_read(path), path, check, command_.revision, progress_);
    }
    if (!command_.reads_history())
      return snapshot_source(export_to_scratch(command_.archive), "the archive", backup::HashCheck::skipped, {},
                             progress_);
    if (command_.revision) return history_source(cluster_, *command_.revision);
    const Answer<Revision> deletion = find_last_deletion();
    if (!deletion) return deletion.error();
    if (!command_.until) until_ = deletion.value();
    return history_source(cluster_, deletion.value().previous());
  }

  Answer<Revision> find_last_deletion() {
    // The revision before a deletion must be readable, so a deletion at the compacted revision does not count.
    for (Revision oldest(1);;) {
      const Answer<Deletions> found = cluster_.deletions(command_.selection, oldest.next(), until_, progress_);
      if (!found) return found.error();
      const auto& [all, compacted] = found.value();
      if (compacted != Revision()) {
        oldest = std::max(compacted, oldest.next());
        continue;
      }
      Revision last;
      for (const Deletion& one : all) last = std::max(last, one.revision);
      earlier_deletions_ = describe_earlier(all, last);
      if (last == Revision()) {
        return "the history has no deletion of a selected key after revision " + number_text(oldest) +
               "; give --revision, or --from-snapshot or --from-archive for an older point";
      }
      return last;
    }
  }

  /// These keys stay deleted: a client has deleted them after the point that the user has seen.
  Step find_later_deletions() {
    const Answer<Deletions> found = cluster_.deletions(command_.selection, until_.next(), now_, progress_);
    if (!found) return found.error();
    if (found.value().compacted != Revision()) return until_is_compacted();
    for (const Deletion& one : found.value().all) deleted_later_.insert(one.key);
    return Done{};
  }

  Step make_plan() {
    Planner planner(command_.wishes, until_);
    for (const KeySpan& span : command_.selection.spans()) {
      if (const Step compared = compare(span, planner); !compared) return with_remedy(compared.error());
    }
    plan_ = std::move(planner).finish();
    return Done{};
  }

  Step compare(const KeySpan& span, Planner& planner) {
    const Source live = history_source(cluster_, now_);
    Cursor then(source_, span);
    Cursor now(live, span);
    std::optional<backup::Progress> progress;
    for (std::string key = span.from;; key += '\0') {
      for (Cursor* cursor : {&then, &now}) {
        if (Step moved = cursor->seek(key); !moved) return moved;
      }
      if (!progress) progress.emplace(&progress_, "comparing keys", then.count() + now.count());
      if (!then.current() && !now.current()) return Done{};
      key = !now.current() || (then.current() && then.current()->key < now.current()->key) ? then.current()->key
                                                                                           : now.current()->key;
      progress->advance(then.at(key) && now.at(key) ? 2 : 1);
      if (command_.selection.contains(key)) planner.add(then.at(key), now.at(key), deleted_later_.contains(key));
    }
  }

  Step write_all(Writer& writer) {
    backup::Progress progress(&progress_, "writing keys", plan_.writes());
    while (!writer.next().empty()) {
      std::vector<Write> writes;
      for (const Difference* one : writer.next()) {
        Answer<Write> write = write_of(*one);
        if (!write) return write.error();
        writes.push_back(std::move(write).value());
      }
      auto refusal = cluster_.write(writes);
      if (!refusal) return refusal.error();
      if (refusal.value() && writes.size() == 1) {
        // An attempt whose answer was lost may have written it.
        const Answer<bool> is_there = is_written(writes.front());
        if (!is_there) return is_there.error();
        if (is_there.value()) refusal.value().reset();
      }
      if (!refusal.value() || writes.size() == 1) progress.advance(writes.size());
      refusal.value() ? writer.on_refused(*refusal.value()) : writer.on_written();
    }
    return Done{};
  }

  Answer<Write> write_of(const Difference& one) {
    Write write{one, one.value.value_or(""), LeaseId()};
    if (one.change != Change::created && !one.value) {
      Answer<Page> page = source_.read(KeySpan::of_key(one.key));
      if (!page) return with_remedy(page.error());
      if (page.value().keys.empty()) return source_.name + " has lost the key " + to_notation(one.key);
      write.value = std::move(page.value().keys.front().value);
    }
    if (one.change == Change::deleted && one.lease != LeaseId()) {
      const Answer<bool> lives = cluster_.has_lease(one.lease);
      if (!lives) return lives.error();
      if (lives.value()) write.lease = one.lease;
    }
    return write;
  }

  Answer<bool> is_written(const Write& write) {
    const Answer<Page> page = cluster_.read(KeySpan::of_key(write.difference.key), Revision());
    if (!page) return page.error();
    const std::vector<KeyState>& keys = page.value().keys;
    return write.difference.change == Change::created ? keys.empty() : !keys.empty() && keys[0].value == write.value;
  }

  std::string until_is_compacted() const {
    return "the history after revision " + number_text(until_) +
           " is compacted, so later deletions cannot be told apart; look at a new preview without --until";
  }

  std::string with_remedy(const std::string& error) const {
    if (!error.ends_with(" is compacted")) return error;
    return error +
           (command_.reads_history() ? "; use --from-snapshot or --from-archive for an older point" : "; run it again");
  }

  const Command& command_;
  Cluster cluster_;
  ProgressLines progress_;
  Revision now_;
  Revision until_;
  Source source_;
  std::string earlier_deletions_;
  std::set<std::string> deleted_later_;
  Plan plan_;
};

}  // namespace

Exit run_command(std::span<const std::string_view> arguments, std::span<const std::string_view> environment) {
  Result<Command, Exit> command = parse_command(arguments, environment, wall_clock());
  if (!command) return command.error();
  if (const auto asked = ask_for_password(command.value().client); !asked) return failure_exit(asked.error());
  return Undo(command.value()).run();
}

}  // namespace metastore::server::undo
