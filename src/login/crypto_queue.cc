#include "login/crypto_queue.h"

#include "core/base/overloaded.h"

namespace metastore::login {

CryptoQueue::CryptoQueue(CryptoPorts ports, port::Loop& loop, port::Task& news)
    : loop_(loop), news_(news), ports_(std::move(ports)) {
  for (const auto& worker : ports_.workers) slots_.emplace_back(*this, *worker);
}

void CryptoQueue::add(const std::string& name, Work work, RequestId waiter) {
  // A signature ends a login that has waited for its check already.
  const bool is_urgent = holds_alternative<port::Claims>(work);
  const auto [place, is_new] = pending_.try_emplace(name, Pending{std::move(work)});
  place->second.waiters.insert(waiter);
  if (is_new) is_urgent ? order_.push_front(name) : order_.push_back(name);
  for (Slot& slot : slots_) feed(slot);
}

void CryptoQueue::leave(const std::string& name, RequestId waiter) {
  const auto found = pending_.find(name);
  if (found == pending_.end()) return;
  found->second.waiters.erase(waiter);
  if (found->second.waiters.empty() && !found->second.is_running) pending_.erase(found);
}

void CryptoQueue::feed(Slot& slot) {
  for (; slot.work == nullptr && !order_.empty(); order_.pop_front()) {
    const auto next = pending_.find(order_.front());
    if (next == pending_.end() || std::exchange(next->second.is_running, true)) continue;
    slot.name = next->first;
    slot.work = &next->second.work;
    slot.worker.submit(slot);
  }
}

void CryptoQueue::Slot::run() {
  const CryptoPorts& ports = queue.ports_;
  const Overloaded compute{
      [&](const HashPassword& job) { return std::optional(ports.hashes.hash_password(job.password, job.salt)); },
      [&](const CheckPassword& job) {
        return ports.hashes.matches(job.password, job.hash) ? std::optional(job.hash) : std::nullopt;
      },
      [&](const port::Claims& claims) { return ports.signer->sign(claims); },
  };
  result = visit(compute, *work);
}

void CryptoQueue::Slot::done() {
  queue.finished_.push_back({name, std::move(queue.pending_.extract(name).mapped().waiters), std::move(result)});
  queue.loop_.run_soon(queue.news_);
  work = nullptr;
  queue.feed(*this);
}

}  // namespace metastore::login
