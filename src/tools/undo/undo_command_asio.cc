#include "tools/undo/undo_command_asio.h"

#include <algorithm>
#include <cstdio>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "backup/status_text.h"
#include "core/base/text.h"
#include "storage/posix/files_posix.h"
#include "storage/progress_meter.h"
#include "tools/terminal/progress_lines_posix.h"
#include "tools/terminal/times_posix.h"
#include "tools/undo/cluster_asio.h"
#include "tools/undo/lineage_asio.h"
#include "tools/undo/report.h"
#include "tools/undo/sources_asio.h"
#include "tools/undo/undo_flags.h"
#include "tools/undo/warnings_asio.h"
#include "tools/undo/writer.h"

namespace metastore::tools::undo {
namespace {

/// How often a writing undo looks for new deletions. A search can wait a fifth of this for the watch's progress.
constexpr Duration deletion_search_period = Duration::seconds(1);
constexpr const char* unknown_deletions_flag = "--ignore-unknown-deletions";

std::string compacted_text(Revisions gap) {
  return "revisions " + number_text(gap.first) + " to " + number_text(gap.last) + " are compacted";
}

/// One run of the command.
class Undo {
 public:
  explicit Undo(const UndoCommand& command)
      : command_(command),
        selection_(command.selection),
        cluster_(command.client),
        archive_(command.archive),
        wishes_(command.wishes),
        until_(command.until) {}

  cli::Exit run() {
    for (const auto step :
         {&Undo::open_cluster, &Undo::open_source, &Undo::check_namespace, &Undo::check_source, &Undo::make_plan,
          &Undo::skip_later_deletions, &Undo::check_outcome, &Undo::find_warnings}) {
      if (const Step done = (this->*step)(); !done) return cli::failed(done.error());
    }
    PlanWriter writer(plan_, command_.txn_ops_max);
    cli::Exit exit = preview_and_write(writer);
    if (!command_.writes_json) return exit;
    JsonText json;
    json.string("source", source_.name).number("revision", source_.revision.value()).number("until", until().value());
    json.string("flags", repeating_flags()).string("notes", found_ + offers_);
    write_json(json, plan_, warnings_, writer);
    return {exit.status, json.line(), exit.to_stderr};
  }

 private:
  cli::Exit preview_and_write(PlanWriter& writer) {
    const std::string preview = "Back to revision " + number_text(source_.revision) + " of " + source_.name +
                                ", for changes up to revision " + number_text(until()) + ".\n" + found_ +
                                describe(plan_, until(), command_.rows) + offers_ + describe(warnings_, command_.rows) +
                                "\n";
    if (plan_.writes() == 0) return {0, preview + "There is nothing to write.\n", {}};
    const std::string flags = repeating_flags();
    const auto obstacle = std::ranges::find_if(warnings_, [](const Warning& warning) { return !warning.flag.empty(); });
    if (!command_.applies) {
      const std::string first = obstacle == warnings_.end() ? "" : "First resolve each warning that names a flag. ";
      return {0, preview + "Nothing was written. " + first + "To write, add: " + flags + " --apply\n", {}};
    }
    if (obstacle != warnings_.end())
      return {1, preview, "metastore: nothing was written; resolve the warning, or give " + obstacle->flag + "\n"};
    std::FILE* const out = command_.writes_json ? stderr : stdout;
    std::fputs((preview + "Writing. After an interruption, run it again with: " + flags + "\n").c_str(), out);
    if (std::fflush(out) != 0) return cli::failed("cannot print the preview; nothing was written");

    const Step done = write_all(writer);
    cli::Exit exit =
        done ? cli::Exit()
             : cli::failed(done.error() + "; the undo is incomplete, and unconfirmed writes may still take effect");
    exit.to_stdout = "Wrote " + std::to_string(writer.written()) + " of " + keys_text(plan_.writes()) + ".\n" +
                     describe(writer.unwritten(), command_.rows);
    if (!writer.unwritten().empty()) exit.status = 1;
    return exit;
  }

  /// The deletion of a namespace may go on until the controllers are stopped, so the present is no limit to keep.
  std::string repeating_flags() const {
    return flags_text(source_.revision, selection_.is_namespace() ? until_ : until()) + history_flag();
  }
  Revision until() const { return until_.value_or(now_); }
  std::string history_flag() const {
    return archive_.history == 0 ? "" : " --history=" + std::to_string(archive_.history);
  }

  Answer<Revision> current_revision() { return cluster_.current_revision(selection_.spans().front().from); }

  Step open_cluster() {
    TRY(cluster_.open());
    if (selection_.is_namespace()) {
      const bool may_read = TRY(cluster_.may_read(selection_.spans().front()));
      if (!may_read)
        return "permission denied: --namespace reads all of " + to_notation(command_.root) + "; select with --prefix";
    }
    now_ = TRY(current_revision());
    const Revision newest = command_.reads_history() ? std::max(until(), command_.revision.value_or(until())) : until();
    if (newest > now_)
      return "revision " + number_text(newest) + " is in the future; the store is at " + number_text(now_);
    return Done{};
  }

  /// Also reads the changes since the earlier point.
  Step open_source() {
    if (!command_.snapshot.empty()) return open_snapshot();
    if (!command_.has_point) {
      TRY(read_changes(Revision(1)));
      const Revision point = TRY(find_point());
      source_.revision = point;
      archive_.to = {archive::Target::Kind::revision, point.value()};
    }
    Answer<KeySource> source = command_.reads_history()
                                   ? history_source(cluster_, command_.revision.value_or(source_.revision))
                                   : archive_source(archive_);
    if (!source && !command_.has_point && source_.revision >= archived_)
      return source.error() + "\nThe store's history has that deletion; leave out --from-archive";
    if (!source) return source.error();
    source_ = std::move(source).value();
    return command_.has_point ? read_changes(source_.revision) : Done{};
  }

  Step open_snapshot() {
    const auto check = command_.skips_hash_check ? backup::HashCheck::skipped : backup::HashCheck::required;
    const std::string& path = command_.snapshot;
    // A running etcd holds a lock on its database.
    if (storage::PosixFiles::is_locked(path)) return path + " is in use; take a snapshot with 'etcdctl snapshot save'";
    source_ = TRY(snapshot_source(path, check, command_.revision, progress_));
    if (command_.has_point || !selection_.is_namespace()) return read_changes(source_.revision);
    TRY(read_changes(Revision(1)));
    const bool is_later = TRY(is_snapshot_after_deletion());
    if (!is_later) return Done{};
    const Revision point = TRY(find_point());
    source_.revision = std::min(source_.revision, point);
    return Done{};
  }

  /// Whether the last deletion of the namespace began before the snapshot's end.
  Answer<bool> is_snapshot_after_deletion() {
    if (!require_namespace()) return true;
    // The namespace may have been created again, or its mark may be encrypted.
    const std::vector<Offer> marks =
        Deletions(changes_, until_.value_or(changes_.end())).marks(selection_.namespace_key());
    if (marks.empty() || marks.back().revision >= source_.revision) return false;
    if (!marks.back().until || marks.back().until > source_.revision) return true;
    // That deletion was over. A compaction may hide a later one.
    const auto now = TRY(cluster_.get(selection_.namespace_key()));
    return now && now->created <= source_.revision && mark_of(now->value) != DeletionMark::present;
  }

  /// Takes them from the archive or the snapshot, and the rest from the store's history.
  Step read_changes(Revision after) {
    changes_ = Changes(after);
    if (!archive_.directories.empty()) {
      archive_.history = TRY(read_archived_changes(archive_, selection_, changes_));
      archived_ = changes_.end();
    } else if (!command_.snapshot.empty()) {
      TRY(source_.read_changes(selection_, changes_));
    }
    now_ = TRY(current_revision());
    return cluster_.read_changes(selection_, now_, progress_, changes_);
  }

  /// The revision before the last deletion of the namespace began, or else before the last deletion of a selected key.
  Answer<Revision> find_point() {
    const Deletions deletions(changes_, until_.value_or(changes_.end()), command_.wishes.includes_leased);
    std::vector<Offer> marks = deletions.marks(selection_.namespace_key());
    const std::optional<Offer> point = marks.empty() ? deletions.last() : marks.back();
    const std::optional<Revisions> gap = changes_.unknown({Revision(2), changes_.end()});
    const std::string known = "after revision " + number_text(gap ? gap->last : Revision(1));
    if (!point || (marks.empty() && command_.applies)) return no_deletion(known);
    const auto offer = [&](const std::string& title, std::vector<Offer> offers) {
      // An archive may be of another cluster, with higher revisions.
      for (Offer& one : offers) one.until = one.until > now_ ? std::nullopt : one.until;
      offers_ += describe(title, offers, history_flag());
    };
    if (marks.empty()) {
      if (point->time != WallTime()) found_ = "The last deletion was" + time_text(point->time) + ".\n";
      offer("This is the last deletion. The largest earlier ones", deletions.largest_earlier());
      marks = deletions.marks(point->key);
      std::erase_if(marks, [&](const Offer& one) { return one.until != point->until || one.keys <= point->keys; });
      offer("Before the last deleted key was updated, which may have marked it for deletion", marks);
    } else {
      found_ = "The deletion of the namespace began in the next revision" + time_text(point->time) + ".\n";
      if (point->is_guess)
        warnings_.push_back(
            {"The namespace's value is unreadable, so the start of its deletion is a guess. If it comes back "
             "terminating, take an earlier --revision."});
      marks.pop_back();
      for (Offer& one : marks) one.until.reset();
      offer("Earlier deletions of the namespace", marks);
    }
    const std::vector<Offer> runs = deletions.runs(*point);
    offer("More keys were deleted before. The starts of these runs of deletions", runs);
    if (gap && !runs.empty()) offers_ += "  Deletions are known " + known + ". A run may have begun earlier.\n";
    const Revision end = until_.value_or(changes_.end());
    if (const std::optional<Revisions> later = changes_.unknown({point->until.value_or(end).next(), end})) {
      warnings_.push_back({"This may not be the last deletion: the revisions " + number_text(later->first) + " to " +
                           number_text(later->last) +
                           " could not be searched. The store's history or another member's archive may have them."});
    }
    if (!until_ && point->until <= now_) until_ = point->until;
    return point->revision;
  }

  std::string no_deletion(const std::string& known) const {
    const std::string what = std::string(selection_.is_namespace() ? "the namespace " : "a selected key ") + known;
    if (archive_.directories.empty())
      return "the history has no deletion of " + what +
             "; give --revision, or --from-snapshot or --from-archive for an older point";
    return "the archive has no deletion of " + what + "; give --revision or --time" +
           (archive_.history == 0 ? "" : ", or another --history than " + std::to_string(archive_.history));
  }

  /// A namespace that is missing or terminating at the earlier point would not stay back.
  Step require_namespace() const {
    if (!selection_.is_namespace()) return Done{};
    const Page page = TRY(source_.read(KeySpan::of_key(selection_.namespace_key()), source_.revision));
    const std::vector<KeyState>& keys = page.keys;
    if (!keys.empty() && mark_of(keys.front().value) != DeletionMark::present) return Done{};
    return to_notation(selection_.namespace_key()) + (keys.empty() ? " does not exist" : " is already terminating") +
           " at revision " + number_text(source_.revision) + " of " + source_.name +
           (command_.has_point ? "; without --revision and --time, undo finds the start of the deletion"
                               : "; use --from-archive or --from-snapshot for an older point");
  }

  Step check_namespace() {
    if (!selection_.is_namespace()) return Done{};
    TRY(require_namespace());
    const std::vector<Offer> marks = Deletions(changes_, until()).marks(selection_.namespace_key());
    const auto first = std::ranges::lower_bound(marks, source_.revision, {}, &Offer::revision);
    const auto now = TRY(cluster_.get(selection_.namespace_key()));
    if (first != marks.end()) {
      wishes_.marks_from = first->revision.next();
    } else if (now && now->modified > source_.revision && mark_of(now->value) != DeletionMark::absent) {
      wishes_.marks_from = source_.revision.next();
    }
    return Done{};
  }

  Step make_plan() {
    Planner planner(wishes_, until());
    for (const KeySpan& span : selection_.spans()) {
      TRY(compare(span, planner));
    }
    plan_ = std::move(planner).finish();
    return Done{};
  }

  Step compare(const KeySpan& span, Planner& planner) {
    // No compaction takes the present away. The pages need not share a revision, because each write checks its key.
    const KeySource live = history_source(cluster_, Revision());
    SpanReader then(source_, span);
    SpanReader now(live, span);
    std::optional<storage::ProgressMeter> progress;
    for (std::string key = span.from;; key = selection_.next(key)) {
      for (SpanReader* cursor : {&then, &now}) {
        TRY(cursor->seek(key));
      }
      if (!progress) progress.emplace(&progress_, "comparing keys", then.count() + now.count());
      if (!then.current() && !now.current()) return Done{};
      key = !now.current() || (then.current() && then.current()->key < now.current()->key) ? then.current()->key
                                                                                           : now.current()->key;
      progress->advance(then.at(key) && now.at(key) ? 2 : 1);
      if (selection_.contains(key)) planner.add(then.at(key), now.at(key));
    }
  }

  /// These keys stay deleted: a client has deleted them after the point that the user has seen.
  Step skip_later_deletions() {
    const Revision now = TRY(current_revision());
    const Revisions since{until().next(), now};
    Changes later(until());
    TRY(cluster_.read_changes(selection_, since.last, progress_, later));
    plan_.skip_deleted(later, since);
    const std::optional<Revisions> compacted = later.unknown(since);
    if (compacted) plan_.skip_deleted(changes_, *compacted);
    searched_ = since.last;
    const std::optional<Revisions> gap = compacted ? changes_.unknown(*compacted) : std::nullopt;
    if (gap && plan_.revives()) {
      warnings_.push_back({"The " + compacted_text(*gap) +
                               ", so keys that were deleted then would come back too. An archive that has these "
                               "revisions prevents that: give it to --from-archive.",
                           {},
                           command_.ignores_unknown_deletions ? "" : unknown_deletions_flag});
    }
    return Done{};
  }

  /// The same for deletions since the last search, because the preview and the writes can take long.
  Step skip_new_deletions(PlanWriter& writer) {
    const Revision now = TRY(current_revision());
    const Revisions since{searched_.next(), now};
    Changes later(std::exchange(searched_, since.last));
    TRY(cluster_.read_changes(selection_, since.last, progress_, later));
    writer.skip_deleted(later, since);
    const std::optional<Revisions> gap = later.unknown(since);
    if (!gap || command_.ignores_unknown_deletions) return Done{};
    return "the " + compacted_text(*gap) + ", and may have deleted keys again; to write the rest, give " +
           unknown_deletions_flag;
  }

  /// Objects must not come back into a namespace that stays missing or terminating.
  Step check_outcome() {
    if (!selection_.is_namespace() || plan_.writes() == 0) return Done{};
    const auto one = std::ranges::find(plan_.differences, selection_.namespace_key(), &Difference::key);
    if (one == plan_.differences.end() || one->verdict != Verdict::skip_later) return Done{};
    const auto now = TRY(cluster_.get(one->key));
    if (now && mark_of(now->value) != DeletionMark::present) return Done{};
    return to_notation(one->key) + " has changed after revision " + number_text(until()) + ", so it would stay " +
           (now ? "terminating" : "deleted") + "; give --revision=" + number_text(source_.revision) +
           " without --until";
  }

  Step check_source() {
    if (command_.reads_history()) return Done{};
    const HistoryDoubt doubt = TRY(doubt_common_history(source_, selection_, now_, cluster_));
    if (doubt.reason.empty()) return Done{};
    warnings_.insert(
        warnings_.begin(),
        {"This cluster shows no common history with " + source_.name + ", which may be of another cluster. " +
             doubt.reason + " The members of the source: " + backup::members_text(source_.members) + ".",
         {},
         command_.ignores_unrelated_history ? "" : "--ignore-unrelated-history"});
    return Done{};
  }

  Step find_warnings() {
    for (Warning& warning : losses(plan_, wishes_, changes_, {source_.revision.next(), until()}))
      warnings_.push_back(std::move(warning));
    const auto is_read_again = [](const Difference& one) {
      return one.verdict == Verdict::write && one.change != Change::created && !one.value;
    };
    if (command_.reads_history() && std::ranges::any_of(plan_.differences, is_read_again))
      warnings_.push_back(
          {"Some values are read again when they are written, so a compaction would stop the undo halfway. Save a "
           "snapshot now, and add --from-snapshot."});
    return warn_of_kubernetes(command_, plan_, cluster_, warnings_);
  }

  Step write_all(PlanWriter& writer) {
    storage::ProgressMeter progress(&progress_, "writing keys", plan_.writes());
    Instant searches_at = plan_.revives() ? cluster_.now() : Instant::never();
    while (!writer.next().empty()) {
      if (cluster_.now() >= searches_at) {
        TRY(skip_new_deletions(writer));
        searches_at = cluster_.now() + deletion_search_period;
        if (writer.next().empty()) break;
      }
      std::vector<Write> writes;
      for (const Difference* one : writer.next()) {
        Write write = TRY(write_of(*one));
        writes.push_back(std::move(write));
      }
      if (writer.is_window()) {
        const std::vector<bool> are_written = TRY(write_window(writes));
        progress.advance(static_cast<std::uint64_t>(std::ranges::count(are_written, true)));
        writer.on_window(are_written);
        continue;
      }
      const Outcome outcome = TRY(write_together(writes));
      const std::string& refusal = outcome.refusal;
      if (refusal.empty() || writes.size() == 1) progress.advance(writes.size());
      refusal.empty() ? writer.on_written() : writer.on_refused(refusal);
    }
    return Done{};
  }

  /// Sends one transaction until it has a result.
  Answer<Outcome> write_together(const std::vector<Write>& writes) {
    for (std::size_t attempts = 1;; ++attempts) {
      Answer<Outcome> outcome = cluster_.write(writes);
      if (!outcome) return outcome;
      if (outcome.value().lost.empty()) {
        // A client, or an attempt that came late, may have written the same.
        const bool may_be_there = !outcome.value().refusal.empty() && writes.size() == 1;
        const bool is_there = TRY(may_be_there ? is_written(writes.front()) : false);
        return is_there ? Outcome() : outcome;
      }
      const std::vector<bool> are_written = TRY(resolve(writes, std::vector<std::optional<bool>>(writes.size())));
      if (!std::ranges::contains(are_written, false)) return Outcome();
      if (attempts == Cluster::usual_rounds * command_.client.endpoints.size())
        return "stopped at the key " + to_notation(writes.front().difference.key) + ": " + outcome.value().lost;
    }
  }

  Answer<std::vector<bool>> write_window(const std::vector<Write>& writes) {
    const auto outcomes = cluster_.write_each(writes);
    return outcomes ? resolve(writes, outcomes.value()) : outcomes.error();
  }

  /// The history tells which writes without a response have succeeded. The present would not, because a client may have
  /// deleted such a key again, and must not get it twice.
  Answer<std::vector<bool>> resolve(const std::vector<Write>& writes,
                                    const std::vector<std::optional<bool>>& outcomes) {
    const auto unknown = std::ranges::find(outcomes, std::optional<bool>());
    const Answer<Changes> meanwhile =
        unknown == outcomes.end()
            ? Changes(now_)
            : cluster_.settle(writes[static_cast<std::size_t>(unknown - outcomes.begin())].difference, selection_,
                              progress_);
    if (!meanwhile) return meanwhile.error();
    std::vector<bool> are_written;
    for (const std::optional<bool> outcome : outcomes) {
      const Write& write = writes[are_written.size()];
      const std::span<const Event> events = meanwhile.value().of(write.difference.key);
      const bool is_there =
          TRY(outcome || events.empty() ? outcome.value_or(false) : is_written(write, events.front().revision));
      are_written.push_back(is_there);
    }
    return are_written;
  }

  Answer<Write> write_of(const Difference& one) {
    Write write{one, one.value.value_or(""), LeaseId()};
    if (one.change != Change::created && !one.value) {
      Page page = TRY(source_.read(KeySpan::of_key(one.key), source_.revision));
      if (page.keys.empty()) return source_.name + " has lost the key " + to_notation(one.key);
      write.value = std::move(page.keys.front().value);
    }
    if (one.change == Change::deleted && one.lease != LeaseId()) {
      const bool lives = TRY(cluster_.has_lease(one.lease));
      if (lives) write.lease = one.lease;
    }
    return write;
  }

  /// Revision 0 is the current one.
  Answer<bool> is_written(const Write& write, Revision revision = {}) {
    const auto key = TRY(cluster_.get(write.difference.key, revision));
    return write.difference.change == Change::created ? !key : key && key->value == write.value;
  }

  const UndoCommand& command_;
  const Selection& selection_;
  Cluster cluster_;
  ProgressLines progress_;
  ArchiveCommand archive_;
  Wishes wishes_;
  std::optional<Revision> until_;  ///< None: `now_`.
  Revision now_;
  Revision archived_;  ///< The changes after it come from the store's history.
  Revision searched_;  ///< The deletions up to it are known.
  KeySource source_;
  Changes changes_{Revision()};
  UndoPlan plan_;
  std::string found_;  ///< When the deletion was, if the undo has searched for it.
  std::string offers_;
  std::vector<Warning> warnings_;
};

}  // namespace

cli::Exit run_command(cli::Arguments& arguments) {
  UndoCommand command = TRY(command_of(arguments, wall_clock()));
  if (const auto asked = obtain_password(command.client); !asked) return cli::failed(asked.error());
  return Undo(command).run();
}

}  // namespace metastore::tools::undo
