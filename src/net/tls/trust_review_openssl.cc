#include "net/tls/trust_review_openssl.h"

#include <utility>

namespace metastore::net {
namespace {

constexpr Duration between_reloads = Duration::seconds(1);
/// A change may wait for a reload and two rounds, which together stay below ten seconds.
constexpr Duration grace_period = Duration::seconds(4);
/// Handshakes wait for the same worker, so a step takes only some milliseconds.
constexpr std::size_t judged_at_once = 32;

}  // namespace

TrustReview::TrustReview(TlsContexts& contexts, port::Loop& loop, port::Worker& worker, port::Logger& logger,
                         OnRefused on_refused)
    : contexts_(contexts), loop_(loop), worker_(worker), logger_(logger), on_refused_(std::move(on_refused)) {
  loop_.run_at(*this, loop_.now() + between_reloads);
}

void TrustReview::add(TlsConnection& connection) {
  connections_.insert(&connection);
  // The files may have changed during its handshake.
  mark(connection);
}

void TrustReview::remove(TlsConnection& connection) {
  for (auto* set : {&connections_, &marked_, &to_judge_}) set->erase(&connection);
}

void TrustReview::mark(TlsConnection& connection) {
  connection.compare_with(*newest_);
  if (connection.has_old_certificates()) marked_.insert(&connection);
}

void TrustReview::run() {
  for (TlsConnection* connection : to_judge_) {
    if (loop_.now() < judges_at_ || step_.cases.size() == judged_at_once) break;
    step_.cases.push_back({connection, connection->chain()});
  }
  worker_.submit(step_);
}

void TrustReview::Step::run() {
  context = owner.contexts_.current();
  warnings = owner.contexts_.take_warnings();
  for (Case& one : cases) {
    // A mistake in the files may be corrected by now.
    if (owner.judge_->judge_again(*one.chain)) one.refusal = context->judge_again(*one.chain);
  }
}

void TrustReview::on_step_done() {
  for (const std::string& warning : step_.warnings)
    logger_.log({{LogLevel::warn, "kept the former certificates: the new files cannot be used", {{"error", warning}}}});
  for (const Case& one : std::exchange(step_.cases, {})) {
    if (to_judge_.erase(one.connection) == 0 || !one.refusal) continue;
    on_refused_(std::string(one.connection->remote_address()), *one.refusal);
    one.connection->cut_off();
  }
  if (std::exchange(newest_, step_.context) != step_.context) {
    for (TlsConnection* connection : connections_) mark(*connection);
  }
  if (to_judge_.empty()) {
    to_judge_.swap(marked_);
    judge_ = newest_;
    judges_at_ = loop_.now() + grace_period;
  }
  if (loop_.now() >= judges_at_) return loop_.run_soon(*this);
  loop_.run_at(*this, loop_.now() + between_reloads);
}

}  // namespace metastore::net
