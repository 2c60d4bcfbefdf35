#include "recorder/playback_posix.h"

#include <chrono>
#include <thread>
#include <utility>

namespace metastore::recorder {
namespace {

std::string other_build(const TraceHead& head) {
  return head.build == build_id() ? "" : "; try " + build_text(head.build) + ", which has recorded it";
}

/// A new anchor is usable only when its checkpoint is durable. A follower tries it so often.
constexpr int load_attempts_max = 10;

bool is_cut(const port::StorageError& error) { return error.kind == port::StorageError::Kind::too_early; }

}  // namespace

port::StorageResult<std::unique_ptr<Playback>> Playback::open(const std::string& path, const PlaybackMode& mode) {
  auto directory =
      TRY(TraceDirectory::open(path, mode.may_be_live ? TraceDirectory::User::observer : TraceDirectory::User::tool));
  // What has happened until now is then in the files.
  if (directory.is_live()) std::this_thread::sleep_for(std::chrono::milliseconds(2 * block_age_max.milliseconds()));
  const auto numbers = TRY(directory.numbers());
  auto playback = std::make_unique<Playback>();
  playback->directory_ = std::move(directory);
  playback->mode_ = mode;
  playback->unopened_.assign(numbers.begin(), numbers.end());
  playback->seek(mode.from);
  return playback;
}

void Playback::seek(WallTime time) {
  for (; unopened_.size() > 1; unopened_.pop_front()) {
    // The replay reports a damaged head when it gets there.
    const auto next = read_head(directory_.files(), unopened_[1]);
    if (!next || (next.value().wall_now > time && unopened_[1] > mode_.from_file)) return;
    earlier_.push_back(unopened_.front());
  }
}

void Playback::find_new_files() {
  const auto numbers = directory_.numbers();
  if (numbers) unopened_.assign(std::ranges::upper_bound(numbers.value(), number_), numbers.value().end());
  // After the list, because a file with a successor is complete.
  const port::StorageResult<bool> has_grown = file_ ? file_->has_grown() : false;
  if (!has_grown) return fail(has_grown.error());
  if (has_grown.value() || !unopened_.empty()) return;
  // A ring that was emptied begins with the number 1 again.
  const auto head = read_head(directory_.files(), number_);
  const bool is_replaced =
      !numbers || directory_.files().is_displaced() ||
      (head ? head.value().wall_now != opened_head_.wall_now : !directory_.files().exists(file_name()));
  findings_.emplace_back(is_replaced ? Found::end : Found::waiting, "");
}

void Playback::find_more() {
  while (turns_.empty() && findings_.empty()) {
    if (const auto anchor = std::exchange(unloaded_, std::nullopt)) {
      load(anchor->first, anchor->second);
    } else if (file_.has_value()) {
      read_block();
    } else if (!unopened_.empty()) {
      open_file();
    } else if (mode_.follows) {
      find_new_files();
    } else {
      end_run(is_live() ? Found::running : Found::cut);
      findings_.emplace_back(Found::end, "");
    }
  }
  if (turns_.empty() || replica_ == nullptr) return;
  const port::StorageResult<bool> has_values = recall_values(*replica_, turns_.front(), disk());
  if (has_values && has_values.value()) return;
  turns_.clear();
  if (!has_values) return fail(has_values.error());
  give_up(Found::skipped, "the rest of " + file_name() + ": a value that it needs was compacted and erased");
}

Playback::Found Playback::next() {
  if (std::exchange(is_turn_out_, false) && values_) values_->on_turn(*replica_, number_);
  if (std::exchange(is_skipping_, false)) skip_rest_of_file();
  find_more();
  if (turns_.empty()) {
    const Found found = findings_.front().first;
    text_ = std::move(findings_.front().second);
    findings_.pop_front();
    return found;
  }
  turn_ = std::move(turns_.front());
  turns_.pop_front();
  now_ = turn_.inputs.front().now;
  events_ += turn_.inputs.size();
  ++run_turns_;
  is_turn_out_ = true;
  return Found::turn;
}

Effects Playback::step() {
  Effects effects;
  for (const Input& input : turn_.inputs) replica_->step(input, effects);
  return effects;
}

void Playback::skip_rest_of_file() {
  const std::uint64_t last_event = events_;
  while (true) {
    for (const Turn& turn : std::exchange(turns_, {})) events_ += turn.inputs.size();
    if (!file_ || mode_.follows) break;
    read_block();
  }
  std::erase_if(findings_, [](const auto& finding) { return finding.first == Found::note; });
  give_up(Found::skipped, "the " + std::to_string(events_ - last_event) + " events of " + file_name() +
                              " after event " + std::to_string(last_event) + ": this build has other effects there" +
                              other_build(head_));
}

void Playback::read_block() {
  const auto block = file_->next();
  if (mode_.follows && unopened_.empty() && (block ? !block.value() : is_cut(block.error()))) return find_new_files();
  if (!block) return fail(block.error());
  if (!block.value()) return file_.reset();
  ends_with_note_ = block.value()->kind == BlockKind::note;
  if (ends_with_note_) {
    findings_.emplace_back(Found::note, block.value()->fields);
  } else if (const auto status = read_turns(*block.value(), log_, mode_.redaction, turns_); !status) {
    fail(file_->damage(status.error() + other_build(head_)));
  }
}

void Playback::open_file() {
  ++opened_;
  number_ = unopened_.front();
  unopened_.pop_front();
  load_attempts_ = 0;
  const std::string name = file_name();
  auto file = FileReader::open(directory_.files(), name);
  if (!file) return fail(file.error());
  const auto head = file.value().next_head();
  if (!head) return fail(head.error());
  opened_head_ = head.value();
  if (mode_.follows && opened_head_.build != build_id())
    return give_up(Found::skipped, name + ": it was recorded by " + build_text(opened_head_.build));
  auto anchor = file.value().next();
  if (!anchor) return fail(anchor.error());
  if (!anchor.value()) return fail(file.value().damage("the file is truncated", port::StorageError::Kind::too_early));
  if (!head.value().continues) end_run(Found::cut);
  if (is_running_ && (head.value().incarnation != head_.incarnation || head.value().turns != run_turns_)) {
    fail({"the file before " + name + " is truncated or missing"});
  }
  file_ = std::move(file).value();
  if (is_running_) {
    head_ = head.value();
  } else {
    unloaded_.emplace(head.value(), *std::move(anchor).value());
  }
}

port::StorageResult<Playback::Loaded> Playback::load_records(const TraceHead& head, const Block& anchor) {
  // If a running member erases records during a pass, they may not fit together. The next pass then finds a base, or
  // fewer records.
  bool has_tried_base = false;
  for (std::uint64_t rows = UINT64_MAX;;) {
    const auto bases = TRY(directory_.bases());
    const auto base = std::ranges::find_if(bases, [this](FileRange files) { return files.contains(number_); });
    const bool uses_base = base != bases.end() && !std::exchange(has_tried_base, true);
    AnchorLoader loader(head, anchor, log_, mode_.redaction, disk());
    // An empty store needs no file, and a member without an engine has none.
    TRY(head.revision == Revision(1) ? Done{}
        : uses_base                  ? read_rows(directory_.files(), base_name(*base), loader)
                                     : directory_.read_records(number_, loader));
    Loaded loaded = loader.load();
    skipped_fields_ = loader.skipped_fields();
    if (loaded || (!uses_base && (!is_live() || std::exchange(rows, loader.rows()) == loader.rows()))) return loaded;
  }
}

void Playback::load(const TraceHead& head, const Block& anchor) {
  using Values = PlaybackMode::Values;
  // A follower has no memory for two stores.
  if (mode_.follows) replica_.reset();
  log_ = LogEntries(directory_.log_files(), head.first_entry);
  if (mode_.values == Values::on_disk || (mode_.values == Values::on_disk_if_live && is_live()))
    values_.emplace(directory_, log_, number_);
  port::StorageResult<Loaded> loaded = load_records(head, anchor);
  if ((!loaded || !loaded.value()) && head.continues && !earlier_.empty()) {
    unopened_.insert(unopened_.begin(), {earlier_.back(), number_});
    earlier_.pop_back();
    --opened_;
    return file_.reset();
  }
  earlier_.clear();
  if (!loaded) return fail(loaded.error());
  if (!loaded.value() && mode_.follows && unopened_.empty() && ++load_attempts_ < load_attempts_max) {
    unloaded_.emplace(head, anchor);
    return static_cast<void>(findings_.emplace_back(Found::waiting, ""));
  }
  if (!loaded.value()) return give_up(Found::skipped, file_name() + ": " + loaded.value().error() + other_build(head));
  replica_ = std::move(loaded.value()).value();
  if (values_) replica_->keep_trail();
  head_ = head;
  now_ = head.now;
  run_turns_ = head.turns;
  is_running_ = true;
  ends_with_note_ = false;
  findings_.emplace_back(Found::anchor, "");
}

void Playback::end_run(Found without_note) {
  if (std::exchange(is_running_, false) && !ends_with_note_) findings_.emplace_back(without_note, "");
}

void Playback::give_up(Found found, std::string text) {
  findings_.emplace_back(found, std::move(text));
  is_running_ = false;
  file_.reset();
}

void Playback::fail(const port::StorageError& damage) {
  if (!is_live()) return give_up(Found::damage, damage.message());
  // The member is in the middle of a write.
  if (unopened_.empty() && is_cut(damage)) {
    if (!mode_.follows) return file_.reset();
    // A follower opens this file again.
    --number_;
    file_.reset();
    return static_cast<void>(findings_.emplace_back(Found::waiting, ""));
  }
  if (directory_.files().exists(file_name())) return give_up(Found::damage, damage.message());
  give_up(Found::skipped, file_name() + ": the member has removed it meanwhile");
}

std::string Playback::progress() const {
  return "file " + std::to_string(opened_) + " of " + std::to_string(opened_ + unopened_.size());
}

}  // namespace metastore::recorder
