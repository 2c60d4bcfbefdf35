#include "server/rejoin/retirement.h"

#include <algorithm>
#include <string>

#include "storage/marks.h"

namespace metastore::server {

void Retirement::member_failed(const port::StorageError& error) {
  using enum port::StorageError::Kind;
  const Replica& replica = host_.replica();
  port::StorageStatus marked = Done{};
  if (error.kind == outdated) marked = mark(storage::outdated_path);
  if (error.kind == damage && replica.config().replaces_members && replica.members().all().size() > 1)
    marked = mark(storage::damaged_path);
  if (!marked)
    logger_.log({{LogLevel::error, "failed to mark the data directory", {{"error", marked.error().message}}}});
  supervisor_.member_failed(error);
}

void Retirement::member_removed() {
  const port::StorageStatus marked = host_.replica().config().replaces_members ? mark(storage::removed_path) : Done{};
  if (!marked) return host_.storage_failed(marked.error());
  supervisor_.member_removed();
}

port::StorageStatus Retirement::mark(std::string_view path) {
  return files_ != nullptr ? storage::mark(*files_, path) : Done{};
}

void Retirement::run() {
  const std::optional<port::StorageError>& finding = scrub_->finding();
  if (!host_.replica().config().replaces_members || !finding || finding->kind != port::StorageError::Kind::damage)
    return;
  if (can_be_replaced()) return host_.storage_failed(*finding);
  loop_.run_at(*this, loop_.now() + host_.replica().config().election_timeout);
}

bool Retirement::can_be_replaced() const {
  const Replica& replica = host_.replica();
  const raft::ConfState& conf = replica.raft().conf_state();
  const auto connected = std::ranges::count_if(conf.voters, [this](MemberId id) { return link_->is_connected(id); });
  const bool has_place = replica.status().is_learner || conf.learners.size() < replica.config().max_learners;
  return replica.status().leader != MemberId() && connected * 2 > std::ssize(conf.voters) && has_place &&
         !replica.members().replacement() && do_all_know(replica.members(), CommandLevel::replacements);
}

}  // namespace metastore::server
