// Ports that a test controls: a loop whose turns and time it runs by hand, a connection whose bytes it carries, and an
// inbox that records. They take no part in production.
#ifndef METASTORE_API_TESTING_FAKE_PORTS_H_
#define METASTORE_API_TESTING_FAKE_PORTS_H_

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "core/host/port/executors.h"
#include "core/host/port/loop.h"
#include "core/host/port/member_facts.h"
#include "core/host/port/network.h"

namespace metastore::api::testing {

class ManualLoop final : public port::Loop {
 public:
  Instant now() const override { return now_; }
  WallTime wall_now() const override { return {}; }
  std::array<std::uint64_t, 2> entropy() override { return {1, 2}; }
  void run_soon(port::Task& task) override {
    if (!std::ranges::contains(soon_, &task)) soon_.push_back(&task);
  }
  void run_at(port::Task& task, Instant at) override {
    std::erase_if(later_, [&](const auto& entry) { return entry.second == &task; });
    if (at != Instant::never()) later_.emplace_back(at, &task);
  }
  void cancel(port::Task& task) override {
    run_at(task, Instant::never());
    std::erase(soon_, &task);
  }

  /// Runs until no task is due.
  void settle() {
    while (!soon_.empty()) {
      port::Task* task = soon_.front();
      soon_.erase(soon_.begin());
      task->run();
    }
  }
  /// Runs the tasks that are due now, without those that they schedule.
  void turn() {
    for (std::size_t due = soon_.size(); due > 0 && !soon_.empty(); --due) {
      port::Task* task = soon_.front();
      soon_.erase(soon_.begin());
      task->run();
    }
  }
  void advance(Duration duration) {
    const Instant end = now_ + duration;
    for (;;) {
      settle();
      const auto next = std::min_element(later_.begin(), later_.end());
      if (next == later_.end() || next->first > end) break;
      const auto [at, task] = *next;
      later_.erase(next);
      now_ = at;
      task->run();
    }
    now_ = end;
  }

 private:
  Instant now_ = Instant::from_nanoseconds(1'000'000'000);
  std::vector<port::Task*> soon_;
  std::vector<std::pair<Instant, port::Task*>> later_;
};

/// The client's end of one connection. It outlives the connection, which its owner may destroy at any time.
struct FakeSocket {
  port::ConnectionUser* user = nullptr;
  std::string written;
  std::string common_name;
  std::uint64_t unsent_bytes = 0;
  std::uint64_t unwritten_bytes = 0;
  int writes = 0;
  bool writing = false;
  bool paused = false;
  bool shut_down = false;
  bool discards = false;
  bool destroyed = false;

  /// Takes what was written from the server's socket.
  void drain() {
    if (!std::exchange(writing, false)) return;
    user->on_drained();
  }
  std::string take() { return std::exchange(written, {}); }
};

class FakeConnection final : public port::Connection {
 public:
  explicit FakeConnection(FakeSocket& socket) : socket_(socket) {}
  ~FakeConnection() override { socket_.destroyed = true; }
  void set_user(port::ConnectionUser& user) override { socket_.user = &user; }
  void write(Rope bytes) override {
    ASSERT(!socket_.writing);
    socket_.writing = true;
    ++socket_.writes;
    socket_.written += std::move(bytes).join();
  }
  void pause_reading(bool paused) override { socket_.paused = paused; }
  void shut_down() override { socket_.shut_down = true; }
  std::uint64_t unsent_bytes() const override { return socket_.unsent_bytes; }
  std::uint64_t unwritten_bytes() const override { return socket_.unwritten_bytes; }
  void discard_on_close() override { socket_.discards = true; }
  std::string_view remote_address() const override { return "127.0.0.1:1"; }
  bool is_encrypted() const override { return !socket_.common_name.empty(); }
  std::string_view common_name() const override { return socket_.common_name; }

 private:
  FakeSocket& socket_;
};

class FakeInbox final : public port::Inbox {
 public:
  void post(Event event) override {
    if (const auto* charged = get_if<MemoryCharged>(&event))
      return memory != nullptr ? memory->charge(charged->use, charged->bytes) : void();
    if (auto* request = get_if<ClientRequest>(&event)) {
      requests.push_back(std::move(*request));
    } else {
      stream_events.push_back(std::move(event));
    }
  }
  void post_call(Event event, const port::Credentials& credentials) override {
    callers.push_back(credentials);
    callers.back().connection = 0;
    addresses.emplace_back(std::exchange(callers.back().address, {}).view());
    post(std::move(event));
  }
  void storage_failed(const port::StorageError&) override { UNREACHABLE(); }
  std::vector<ClientRequest> requests;
  Memory* memory = nullptr;
  std::vector<Event> stream_events;
  std::vector<port::Credentials> callers;  ///< Without their addresses.
  std::vector<std::string> addresses;
};

struct FakeLog final : port::Logger {
  void log(const std::vector<LogLine>& more) override { lines.append_range(more); }
  std::vector<LogLine> lines;
};

class FakeFacts final : public port::MemberFacts {
 public:
  bool has_leader() const override { return leader; }
  Instant awaits_leader_until(Instant) const override { return leader_awaited_until; }
  const Memory& memory() const override { return charged; }
  bool is_learner() const override { return learner; }
  std::vector<std::string> alarms() const override { return raised; }
  port::Versions versions() const override { return known; }
  std::string cluster_id() const override { return "c1"; }
  std::string members() const override { return "[]"; }
  std::string metrics() const override { return "counted 1\n"; }
  std::string debug_variables() const override { return "{}"; }
  Result<std::string> accounting(const port::AccountingQuery&, const port::Credentials&) const override {
    return std::string("{}");
  }
  std::string user_of(const port::Credentials& credentials) const override { return "of " + credentials.token; }
  port::Waits waits(port::Awaited, Instant began, Instant now) const override { return {.queue = now - began}; }
  bool leader = true;
  Instant leader_awaited_until = Instant::from_nanoseconds(0);
  bool learner = false;
  Limits limits;
  Memory charged{limits};
  std::vector<std::string> raised;
  port::Versions known{"3.7.1", "3.7.0", "3.7.0"};
};

}  // namespace metastore::api::testing

#endif  // METASTORE_API_TESTING_FAKE_PORTS_H_
