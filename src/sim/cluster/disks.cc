#include "sim/cluster/disks.h"

#include <algorithm>

#include "core/host/port/remedy.h"
#include "core/replica/stored/state_rows.h"
#include "server/startup/startup.h"
#include "sim/plan/addresses.h"
#include "sim/plan/origin.h"
#include "storage/wal_segment.h"

namespace metastore::sim {

Disks::Disks(const Surroundings& surroundings, std::uint64_t number, const std::uint64_t& boots)
    : around_(surroundings),
      number_(number),
      boots_(boots),
      disk_(std::make_unique<Disk>(Prng(surroundings.plan.seed, "disk " + std::to_string(number)),
                                   surroundings.plan.crash_weights)),
      id_(member_id(number)) {
  const ForkOrigin* const origin = around_.plan.origin;
  if (origin == nullptr) return;
  id_ = origin->members[number - 1];
  origin->write_disk(number, disk_->files, disk_->engines);
}

std::unique_ptr<Disks::Disk> Disks::new_disk(const std::string& kind) const {
  const std::string name = kind + " disk " + std::to_string(number_) + " " + std::to_string(boots_);
  return std::make_unique<Disk>(Prng(around_.plan.seed, name), around_.plan.crash_weights);
}

std::vector<std::string> Disks::segments() const {
  std::vector<std::string> paths;
  for (const std::string& name : files().names_in(storage::wal_directory)) {
    if (name.ends_with(".wal")) paths.push_back(storage::path_in(storage::wal_directory, name));
  }
  return paths;
}

std::string Disks::find_unsynced() const {
  for (const std::string& path : files().all_files()) {
    const bool is_used = path.ends_with(".wal") || path == storage::identity_path || path == "member/db/rows";
    if (is_used && !files().is_synced(path)) return path;
  }
  return "";
}

void Disks::assign(MemberId id, bool needs_empty_disk) {
  if (needs_empty_disk) disk_ = new_disk("new");
  id_ = id;
}

void Disks::release() {
  doubted_.reset();
  wiped_disk_.reset();
}

bool Disks::on_booted(MemberId id) {
  id_ = id;
  if (std::exchange(disk_->member, id_) == id_) return false;
  if (!used_ids_.insert(id_).second)
    around_.oracles.fail(
        {Oracle::safe_replacement, around_.world.now(), "a member comes back under its id, without its data"});
  disk_->is_damaged = disk_->is_corrupt = is_outdated_ = false;
  disk_->last_damage.reset();
  forgotten_ = LogIndex();
  return true;
}

void Disks::on_turn(const Replica& replica, const ReplicaStatus& status, const Effects& effects) {
  const bool has_caught_up = std::min(status.commit_index, replica.raft().persisted_index()) >= forgotten_;
  if (has_forgotten() && has_caught_up && !replica.raft().unfinished_write() && !effects.log_loss)
    forgotten_ = LogIndex();
  if (doubted_ != id_ && status.is_published && !replica.members().is_successor(id_)) doubted_.reset();
}

bool Disks::on_failed(const port::StorageError& error) {
  // Otherwise the directory may lack its mark.
  is_outdated_ = has_forgotten() && error == port::outdated_error() && is_working();
  // Damage that the scrub finds does not stop a member.
  const bool is_outvoted = disk_->is_corrupt && error.kind == port::StorageError::Kind::damage;
  return is_outdated_ || is_outvoted;
}

void Disks::swap() {
  if (own_disk_ != nullptr) {
    disk_ = std::move(own_disk_);
  } else {
    own_disk_ = std::move(disk_);
    disk_ = new_disk("empty");
  }
}

void Disks::roll_back(const FilesSim& copy, LogIndex last_index) {
  forgotten_ = last_index;
  files().copy_from(copy);
}

void Disks::wipe(bool is_whole) {
  auto former = std::exchange(disk_, new_disk("wiped"));
  for (const std::string& path : former->files.all_files()) {
    if (is_whole || !server::is_promise(path)) continue;
    ASSERT(files().open(path, port::OpenMode::create).ok() && files().sync_directory("").ok());
    files().set_contents(path, former->files.contents(path));
  }
  // Only a scenario brings back a directory that holds nothing but a promise.
  const bool has_member = former->member != MemberId() || (around_.plan.is_scripted && !is_whole);
  // An older copy must not come back: no leader could notice that by then.
  const bool is_kept = has_member && !former->is_stray && !has_forgotten() && !is_outdated_;
  if (is_kept) wiped_disk_ = std::move(former);
  is_forced_ = false;
  doubt();
  forgotten_ = LogIndex();
  is_outdated_ = false;
}

void Disks::give_back() {
  covered_disk_ = std::exchange(disk_, std::move(wiped_disk_));
  if (has_run()) id_ = disk_->member;
  doubt();
  is_forced_ = false;
  forgotten_ = LogIndex();
  is_outdated_ = false;
}

void Disks::damage(const Flip& flip) {
  if (!std::ranges::contains(files().all_files(), flip.path)) return;
  files().flip(flip.path, flip.offset, flip.bit);
  disk_->last_damage = {flip, files().contents(flip.path).substr(0, flip.offset + 1)};
  disk_->is_damaged = true;
  doubt();
}

void Disks::damage_last_row(Table table) {
  engines().damage_last_row(table);
  disk_->is_damaged = true;
  doubt();
}

void Disks::undo_damage() {
  engines().damage_last_row(std::nullopt);
  const auto damage = std::exchange(disk_->last_damage, std::nullopt);
  if (!damage) return;
  const auto& [flip, bytes] = *damage;
  if (std::ranges::contains(files().all_files(), flip.path) && files().contents(flip.path).starts_with(bytes))
    files().flip(flip.path, flip.offset, flip.bit);
}

void Disks::mount() {
  files().displace();
  give_back();
}

void Disks::wipe_log() {
  if (files().has_broken()) return;
  if (!files().powered()) files().power_on();
  files().power_off_at(0);
  files().repair();
  for (const std::string& path : segments()) ASSERT(files().remove(path).ok());
  ASSERT(!files().exists(storage::wal_directory) || files().sync_directory(storage::wal_directory).ok());
  disk_->is_damaged = true;
  doubt();
}

void Disks::force_by_mistake() {
  if (has_data()) {
    // A forced member never returns to its cluster. This one runs on a copy, so that the run can end in both ways.
    wiped_disk_ = std::exchange(disk_, new_disk("forced"));
    files().copy_from(wiped_disk_->files);
    disk_->is_stray = around_.oracles.is_forced_by_mistake = true;
  }
  doubt();
  is_forced_ = true;
}

bool Disks::has_corrupt_row(const Replica& replica) {
  // No real id is as small as the number of a machine.
  const std::set<MemberId>& removed = replica.members().removed();
  return !removed.empty() && removed.begin()->value() < 8;
}

void Disks::corrupt() {
  RowWriter rows;
  rows.put(Table::members, NumberKey(number_).view(), "\1");
  ASSERT(disk_->engines.open().value()->write({{}, rows.take()}).ok());
  disk_->is_damaged = disk_->is_corrupt = true;
  doubt();
}

}  // namespace metastore::sim
