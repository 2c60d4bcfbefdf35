#include "server/startup/retirement.h"

#include <algorithm>
#include <utility>

#include "core/host/port/remedy.h"
#include "net/peer/url_match.h"
#include "server/startup/bootstrap.h"
#include "server/startup/directory.h"
#include "storage/marks.h"

namespace metastore::server {

bool has_always_been_alone(const Replica& replica, TokenHash token) {
  const raft::Raft& raft = replica.raft();
  // The first entry adds the member itself.
  const bool has_applied_all_changes = raft.conf_index() <= std::max(replica.status().applied_index, LogIndex(1));
  return replica.config().data_id.shows(token) && has_applied_all_changes && replica.members().removed().empty() &&
         raft.conf_state().voters == std::vector{replica.config().member} && raft.conf_state().learners.empty();
}

void Retirement::watch(const storage::Scrub* scrub, net::PeerLink& link) {
  scrub_ = scrub;
  link_ = &link;
  link.on_contradiction(*this);
}

void Retirement::member_failed(const port::StorageError& error) {
  using enum port::StorageError::Kind;
  port::StorageStatus marked = Done{};
  if (error.kind == outdated) marked = mark(storage::outdated_path);
  if (error == marked_as_second_cluster()) marked = mark(storage::second_cluster_path);
  if (error.kind == diverged) marked = mark(storage::diverged_path);
  if (error.kind == damage && rejoins() && ports_.host.replica().members().all().size() > 1)
    marked = mark(storage::damaged_path);
  if (!marked)
    ports_.logger.log({{LogLevel::error, "failed to mark the data directory", {{"error", marked.error().message()}}}});
  ports_.supervisor.member_failed(error);
}

void Retirement::member_outvoted() {
  if (const port::StorageStatus marked = mark(storage::outvoted_path); !marked)
    ports_.host.storage_failed(marked.error());
}

void Retirement::member_removed() {
  has_left_damaged_ = has_asked_;
  const port::StorageStatus marked =
      rejoins() ? mark(has_asked_ ? storage::damaged_path : storage::removed_path) : Done{};
  if (!marked) return ports_.host.storage_failed(marked.error());
  ports_.supervisor.member_removed();
}

port::StorageStatus Retirement::mark(std::string_view path) {
  return ports_.files != nullptr ? storage::mark(*ports_.files, path) : Done{};
}

void Retirement::run() {
  const std::optional<net::Introduction>& caller = link_->introduction();
  const auto is_contradicted_at = [&](const auto& urls) {
    return caller && contradicts(*caller, link_->self(), urls, token_);
  };
  if ((is_contradicted_at(urls_) || is_contradicted_at(other_spelling_)) &&
      has_always_been_alone(ports_.host.replica(), token_))
    return ports_.host.storage_failed(ports_.files != nullptr ? marked_as_second_cluster()
                                                              : port::second_cluster_error());
  if (!rejoins()) return;
  if (can_rejoin() && is_refused()) {
    const port::StorageStatus marked = mark(storage::removed_path);
    const port::StorageError refused{"most voters have registered another data directory for this member",
                                     "nothing was changed. At its next start, --auto-rejoin asks them to replace it",
                                     port::StorageError::Kind::foreign};
    return ports_.host.storage_failed(marked ? refused : marked.error());
  }
  if (!is_damaged() || std::exchange(is_checking_room_, true)) return;
  if (!can_rejoin()) return ask_for_replacement(port::StorageError{"--auto-rejoin needs the flags of a first start"});
  ports_.worker->submit(room_check_);
}

bool Retirement::can_rejoin() const {
  if (other_spelling_.empty()) return can_rejoin_;
  return net::match_urls(urls_, other_spelling_, &ports_.network) == net::UrlMatch::same;
}

bool Retirement::is_damaged() const {
  return scrub_ != nullptr && scrub_->finding() && scrub_->finding()->kind == port::StorageError::Kind::damage;
}

bool Retirement::is_refused() const {
  const std::vector<MemberId>& voters = ports_.host.replica().raft().conf_state().voters;
  return std::ranges::count_if(voters, [this](MemberId id) { return link_->is_refused_by(id); }) * 2 >
         std::ssize(voters);
}

void Retirement::RoomCheck::run() { room = check_room(*owner.ports_.files, DirectoryState::Kind::damaged); }

void Retirement::ask_for_replacement(const port::StorageStatus& room) {
  is_checking_room_ = false;
  const Config& config = ports_.host.replica().config();
  ports_.loop.run_at(*this, ports_.loop.now() + config.election_timeout);
  if (!room) {
    if (std::exchange(has_warned_, true)) return;
    return ports_.logger.log({{LogLevel::warn,
                               "cannot replace this damaged member; it goes on serving",
                               {{"error", room.error().message()}}}});
  }
  if (!std::exchange(has_asked_, true)) {
    ports_.logger.log(
        {{LogLevel::warn, "asking the leader to replace this damaged member; it serves until the cluster agrees", {}}});
  }
  ports_.host.post(RejoinAsked{config.member});
}

}  // namespace metastore::server
