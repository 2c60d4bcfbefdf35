#include "recorder/playback_posix.h"

#include <utility>

namespace metastore::recorder {
namespace {

std::string other_build(const Head& head) {
  return head.build == build_id() ? "" : "; try " + build_text(head.build) + ", which has recorded it";
}

}  // namespace

port::StorageResult<std::unique_ptr<Playback>> Playback::open(const std::string& path, Redaction* redaction) {
  auto directory = TraceDirectory::open(path);
  if (!directory) return directory.error();
  const auto numbers = directory.value().numbers();
  if (!numbers) return numbers.error();
  auto playback = std::make_unique<Playback>();
  playback->directory_ = std::move(directory).value();
  playback->redaction_ = redaction;
  playback->numbers_ = numbers.value();
  for (const std::string& damage : playback->directory_.read_log(playback->log_))
    playback->log_damage_ += "; " + damage;
  return playback;
}

Playback::Found Playback::next() {
  while (turns_.empty() && findings_.empty()) {
    if (const auto anchor = std::exchange(unloaded_, std::nullopt)) {
      load(anchor->first, anchor->second);
    } else if (file_.has_value()) {
      read_block();
    } else if (opened_ < numbers_.size()) {
      open_file();
    } else {
      end_run();
      findings_.emplace_back(Found::end, "");
    }
  }
  if (turns_.empty()) {
    const Found found = findings_.front().first;
    text_ = std::move(findings_.front().second);
    findings_.pop_front();
    return found;
  }
  turn_ = std::move(turns_.front());
  turns_.pop_front();
  if (replica_ != nullptr) recall_values(*replica_, turn_);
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
  const std::string name = numbered_name(numbers_[opened_++], turns_suffix);
  auto file = FileReader::open(directory_.files(), name);
  if (!file) return fail(file.error());
  const auto head = file.value().next_head();
  if (!head) return fail(head.error());
  auto anchor = file.value().next();
  if (!anchor) return fail(anchor.error());
  if (!anchor.value()) return fail(file.value().damage("the file is truncated"));
  if (!head.value().continues) end_run();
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

void Playback::load(const Head& head, const Block& anchor) {
  const std::uint64_t number = numbers_[opened_ - 1];
  AnchorLoader loader(head, anchor, log_, redaction_);
  // An empty store needs no file, and a member without an engine has none.
  const port::StorageStatus status = head.revision > Revision(1) ? directory_.read_records(number, loader) : Done{};
  if (!status) return fail(status.error());
  auto loaded = loader.load();
  if (!loaded) {
    findings_.emplace_back(
        Found::skipped, numbered_name(number, turns_suffix) + ": " + loaded.error() + log_damage_ + other_build(head));
    return file_.reset();
  }
  replica_ = std::move(loaded).value();
  head_ = head;
  now_ = head.now;
  run_turns_ = head.turns;
  is_running_ = true;
  ends_with_note_ = false;
  findings_.emplace_back(Found::anchor, "");
}

void Playback::end_run() {
  if (std::exchange(is_running_, false) && !ends_with_note_) findings_.emplace_back(Found::cut, "");
}

void Playback::fail(const port::StorageError& damage) {
  findings_.emplace_back(Found::damage, damage.message);
  is_running_ = false;
  file_.reset();
}

std::string Playback::progress() const {
  return "file " + std::to_string(opened_) + " of " + std::to_string(numbers_.size());
}

}  // namespace metastore::recorder
