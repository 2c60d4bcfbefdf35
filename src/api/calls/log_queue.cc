#include "api/calls/log_queue.h"

#include <algorithm>

#include "api/calls/recount.h"

namespace metastore::api {

std::uint64_t LogQueue::add(ClientRequest request, const port::Credentials& credentials, Account& account) {
  const std::uint64_t bytes = request.message.size();
  account.log_turn = std::max(account.log_turn, turn_) + bytes;
  const std::pair place(account.log_turn, request.id);
  waiting_.emplace(place, Waiting{std::move(request), credentials, {account, bytes}});
  return account.log_turn;
}

LogQueue::Waiting LogQueue::take() {
  auto first = waiting_.extract(waiting_.begin());
  turn_ = first.key().first;
  in_log_bytes_ += first.mapped().request.message.size();
  return std::move(first.mapped());
}

void LogQueue::check(Recount& recount, std::uint64_t in_log_bytes) const {
  recount.compare("the sum of large requests in the log", in_log_bytes_, in_log_bytes);
  for (const auto& [place, waiting] : waiting_) waiting.reservation.check(recount);
}

}  // namespace metastore::api
