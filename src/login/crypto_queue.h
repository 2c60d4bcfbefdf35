// Runs the slow cryptography of logins on workers, so that it never blocks the loop. Requests that wait for equal work
// share one job. Work that no request waits for any more is dropped.
#ifndef METASTORE_LOGIN_CRYPTO_QUEUE_H_
#define METASTORE_LOGIN_CRYPTO_QUEUE_H_

#include <deque>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/base/tagged.h"
#include "core/base/variant.h"
#include "core/host/port/crypto.h"
#include "core/host/port/loop.h"

namespace metastore::login {

/// The member owns the workers; the rest outlives it.
struct CryptoPorts {
  const port::Hashes& hashes;
  const port::TokenSigner* signer = nullptr;  ///< Null: tokens are simple ones.
  std::vector<std::unique_ptr<port::Worker>> workers = {};
};

struct HashPassword {
  std::string password;
  std::string salt;
};
struct CheckPassword {
  std::string password;
  std::string hash;
};
/// Claims are signed.
using Work = Variant<HashPassword, CheckPassword, port::Claims>;

class CryptoQueue {
 public:
  struct Finished {
    std::string name;
    std::set<RequestId> waiters;
    std::optional<std::string> result;  ///< The hash or the token. None: the check failed, or nothing can be signed.
  };

  /// `news` is run on `loop` when work has finished.
  CryptoQueue(CryptoPorts ports, port::Loop& loop, port::Task& news);

  /// Equal work has equal names.
  void add(const std::string& name, Work work, RequestId waiter);
  void leave(const std::string& name, RequestId waiter);
  bool has(const std::string& name) const { return pending_.contains(name); }
  std::size_t size() const { return pending_.size(); }
  std::vector<Finished> take_finished() { return std::exchange(finished_, {}); }

 private:
  struct Pending {
    Work work;
    std::set<RequestId> waiters = {};
    bool is_running = false;
  };
  /// The job of one worker.
  struct Slot final : port::Job {
    Slot(CryptoQueue& queue_, port::Worker& worker_) : queue(queue_), worker(worker_) {}
    void run() override;
    void done() override;

    CryptoQueue& queue;
    port::Worker& worker;
    std::string name;
    const Work* work = nullptr;  ///< Null while the worker is idle.
    std::optional<std::string> result;
  };

  void feed(Slot& slot);

  port::Loop& loop_;
  port::Task& news_;
  std::map<std::string, Pending> pending_;
  std::deque<std::string> order_;
  std::vector<Finished> finished_;
  std::list<Slot> slots_;
  CryptoPorts ports_;  ///< Last, because the workers must end before their jobs.
};

}  // namespace metastore::login

#endif  // METASTORE_LOGIN_CRYPTO_QUEUE_H_
