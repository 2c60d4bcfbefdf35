#include "recorder/playback_posix.h"

#include <chrono>
#include <thread>
#include <utility>

namespace metastore::recorder {
namespace {

std::string other_build(const TraceHead& head) {
  return head.build == build_id() ? "" : "; try " + build_text(head.build) + ", which has recorded it";
}

}  // namespace

port::StorageResult<std::unique_ptr<Playback>> Playback::open(const std::string& path, Redaction* redaction) {
  return open(path, TraceDirectory::User::tool, redaction);
}

port::StorageResult<std::unique_ptr<Playback>> Playback::observe(const std::string& path) {
  return open(path, TraceDirectory::User::observer, nullptr);
}

port::StorageResult<std::unique_ptr<Playback>> Playback::open(const std::string& path, TraceDirectory::User user,
                                                              Redaction* redaction) {
  auto directory = TraceDirectory::open(path, user);
  if (!directory) return directory.error();
  const bool is_live = directory.value().is_live();
  // What has happened until now is then in the files.
  if (is_live) std::this_thread::sleep_for(std::chrono::milliseconds(2 * block_age_max.milliseconds()));
  const auto numbers = directory.value().numbers();
  if (!numbers) return numbers.error();
  auto playback = std::make_unique<Playback>();
  playback->directory_ = std::move(directory).value();
  if (user == TraceDirectory::User::observer) playback->values_.emplace(playback->directory_);
  playback->redaction_ = redaction;
  playback->numbers_ = numbers.value();
  if (is_live && !numbers.value().empty()) {
    // Turns refer only to entries that are in the log already. So their end is fixed before the log is read.
    const auto last =
        playback->directory_.files().open(numbered_name(numbers.value().back(), turns_suffix), port::OpenMode::read);
    const port::StorageResult<std::uint64_t> size = last ? last.value()->size() : last.error();
    if (!size) return size.error();
    playback->last_file_bytes_ = size.value();
  }
  for (const std::string& damage : playback->directory_.read_log(playback->log_))
    playback->log_damage_ += "; " + damage;
  return playback;
}

void Playback::find_more() {
  while (turns_.empty() && findings_.empty()) {
    if (const auto anchor = std::exchange(unloaded_, std::nullopt)) {
      load(anchor->first, anchor->second);
    } else if (file_.has_value()) {
      read_block();
    } else if (opened_ < numbers_.size()) {
      open_file();
    } else {
      end_run(directory_.is_live() ? Found::running : Found::cut);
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
    if (!file_) break;
    read_block();
  }
  std::erase_if(findings_, [](const auto& finding) { return finding.first == Found::note; });
  give_up(Found::skipped, "the " + std::to_string(events_ - last_event) + " events of " + file_name() +
                              " after event " + std::to_string(last_event) + ": this build has other effects there" +
                              other_build(head_));
}

void Playback::read_block() {
  const auto block = file_->next();
  if (!block) return fail(block.error());
  if (!block.value()) return file_.reset();
  ends_with_note_ = block.value()->kind == BlockKind::note;
  if (ends_with_note_) {
    findings_.emplace_back(Found::note, block.value()->fields);
  } else if (const auto status = read_turns(*block.value(), log_, redaction_, turns_); !status) {
    fail(file_->damage(status.error() + log_damage_ + other_build(head_)));
  }
}

void Playback::open_file() {
  ++opened_;
  const std::string name = file_name();
  auto file = FileReader::open(directory_.files(), name, opened_ == numbers_.size() ? last_file_bytes_ : UINT64_MAX);
  if (!file) return fail(file.error());
  const auto head = file.value().next_head();
  if (!head) return fail(head.error());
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

void Playback::load(const TraceHead& head, const Block& anchor) {
  Result<std::unique_ptr<Replica>, std::string> loaded = std::string();
  // If a running member erases records during the pass, they may not fit together. It then has fewer in the next pass.
  for (std::uint64_t rows = UINT64_MAX; !loaded;) {
    AnchorLoader loader(head, anchor, log_, redaction_, disk());
    // An empty store needs no file, and a member without an engine has none.
    const port::StorageStatus status =
        head.revision > Revision(1) ? directory_.read_records(numbers_[opened_ - 1], loader) : Done{};
    if (!status) return fail(status.error());
    loaded = loader.load();
    if (!directory_.is_live() || std::exchange(rows, loader.rows()) == loader.rows()) break;
  }
  if (!loaded) return give_up(Found::skipped, file_name() + ": " + loaded.error() + log_damage_ + other_build(head));
  replica_ = std::move(loaded).value();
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
  if (!directory_.is_live()) return give_up(Found::damage, damage.message());
  // The member was in the middle of a write.
  if (opened_ == numbers_.size() && damage.kind == port::StorageError::Kind::too_early) return file_.reset();
  if (directory_.files().exists(file_name())) return give_up(Found::damage, damage.message());
  give_up(Found::skipped, file_name() + ": the member has removed it meanwhile");
}

std::string Playback::progress() const {
  return "file " + std::to_string(opened_) + " of " + std::to_string(numbers_.size());
}

}  // namespace metastore::recorder
