// How a machine loses its disk for good, and how its process goes on with --auto-rejoin.
#include <algorithm>
#include <string>
#include <utility>

#include "core/replica/snapshots/state_rows.h"
#include "sim/machine.h"

namespace metastore::sim {

void Machine::wipe(bool is_whole) {
  const std::string name = "wiped disk " + std::to_string(number_) + " " + std::to_string(boots_);
  auto former = std::exchange(disk_, std::make_unique<Disk>(Prng(around_.plan.seed, name), around_.plan.crash_weights));
  for (const std::string& path : former->files.all_files()) {
    if (is_whole || (path != "founding" && path != "rejoining")) continue;
    ASSERT(files().open(path, port::OpenMode::create).ok() && files().sync_directory("").ok());
    files().set_contents(path, former->files.contents(path));
  }
  // An older copy must not come back: no leader could notice that by then.
  const bool is_kept = former->member != MemberId() && !has_forgotten() && !is_outdated_;
  if (is_kept) wiped_disk_ = std::move(former);
  doubted_ = id_;
  forgotten_ = LogIndex();
  is_outdated_ = false;
}

void Machine::give_back() {
  disk_ = std::move(wiped_disk_);
  doubted_ = id_ = disk_->member;
  forgotten_ = LogIndex();
  is_outdated_ = false;
}

void Machine::damage(const Flip& flip) {
  if (std::ranges::count(files().all_files(), flip.path) == 0) return;
  files().flip(flip.path, flip.offset, flip.bit);
  disk_->is_damaged = true;
  doubted_ = id_;
}

void Machine::corrupt() {
  RowWriter rows;
  rows.put(Table::members, NumberKey(number_).view(), "\1");
  ASSERT(disk_->engines.open().value()->write({{}, rows.take()}).ok());
  disk_->is_damaged = disk_->is_corrupt = true;
  doubted_ = id_;
}

bool Machine::wait_to_rejoin(port::Task& done) {
  const server::Configuration configuration = flags(settings_of(around_.plan, 0));
  if (!configuration.member.config.replaces_members || is_forced_) return false;
  if (!files().powered()) files().power_on();
  std::optional<server::Doubt> doubt = std::exchange(found_damage_, std::nullopt);
  auto found = server::doubt_of(files());
  if (!has_working_disk()) {
    // The process ends there, and starts again.
    files().repair();
    if (files().powered()) files().power_off();
    files().power_on();
    found = server::doubt_of(files());
  }
  if (!found) around_.judge.fail({"rejoin", around_.world.now(), found.error().message});
  if (found && found.value()) doubt = found.value();
  if (!doubt) return false;
  const bool has_cause =
      !has_run() || is_damaged() || has_forgotten() || doubt->kind == server::Doubt::Kind::removed || !has_data();
  if (!has_cause)
    around_.judge.fail({"rejoin", around_.world.now(), "a sound member asks to be replaced: " + doubt->reason});
  // It would wait for an operator to add it again.
  if (doubt->kind == server::Doubt::Kind::removed && !was_replaced()) {
    give_up();
    return true;
  }
  if (has_run()) doubted_ = id_;
  around_.network.light(number_);
  const Prng prng(around_.plan.seed, "waiting " + std::to_string(number_) + " " + std::to_string(++waits_));
  waiting_.emplace(configuration, *doubt, prng,
                   WaitingProcess::Ports{around_.world, *network_, files(), *this, around_.judge, done});
  return true;
}

void Machine::check_id() {
  id_ = replica().config().member;
  if (std::exchange(disk_->member, id_) == id_) return;
  if (!used_ids_.insert(id_).second)
    around_.judge.fail({"rejoin", around_.world.now(), "a member comes back under its id, without its data"});
  disk_->is_damaged = disk_->is_corrupt = is_outdated_ = false;
  forgotten_ = LogIndex();
}

}  // namespace metastore::sim
