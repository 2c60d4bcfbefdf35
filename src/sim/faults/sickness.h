// One lasting fault of disks or links, after the checkup, when nothing else fails. So each fault has one right
// reaction, which may be none (liveness/no-false-alarm). Meanwhile clients call each member that does not send them
// away, and must be served after 15 seconds (liveness/avoids-sick-members). Each member also has a client that knows no
// other endpoint. That client keeps the streams that the fault leaves working (liveness/keeps-working-streams).
// In some runs a second fault follows the healed one, with the same demands.
#ifndef METASTORE_SIM_FAULTS_SICKNESS_H_
#define METASTORE_SIM_FAULTS_SICKNESS_H_

#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <vector>

#include "sim/clients/probe.h"
#include "sim/faults/fault_context.h"

namespace metastore::sim {

class Sickness final : private FaultContext, private port::Task {
 public:
  struct Kind;

  explicit Sickness(const FaultContext& context) : FaultContext(context) {}

  void begin();
  bool has_begun() const { return kind_ != nullptr; }
  bool is_over() const { return is_over_; }
  void count(Counts& counts) const;

 private:
  struct Call {
    Call(ClientTransport& transport, MemberId id, std::string line, bool is_owed_)
        : probe(transport, id, std::move(line), {}), is_owed(is_owed_) {}
    Probe probe;
    bool is_owed;
  };

  /// A client with one endpoint.
  struct PinnedClient final : port::Task {
    PinnedClient(ClientTransport& transport, MemberId id);
    void run() override {}
    Probe watch;
    ClientCall keep_alives;
    std::int64_t unanswered = 0;  ///< It sends one renewal a second, so this is also the age of the oldest.
    bool was_sent_away = false;   ///< A second ago.
    Revision revision;            ///< Of its member.
    std::int64_t applied_in = 0;  ///< The second in which that revision last rose.
  };

  /// Draws whether another fault follows the healed one, and prepares it.
  bool try_second();
  /// Once a second.
  void run() override;
  void inject();
  void impair(bool is_only_at_leader, const Impairment& how);
  /// Also sets a size of values that exceeds it.
  Impairment draw_mtu();
  void cut(std::uint64_t one, std::uint64_t other);
  void call(std::uint64_t number);
  void check_calls();
  /// Whether the injected fault leaves this kind of stream working at a member.
  bool spares(std::uint64_t number, kv::Method stream) const;
  void check_streams();
  void check_successors();
  ReplicaCounts sum_actions() const;
  void check_actions();
  void fail(Oracle oracle, const std::string& what);

  Prng prng_{plan_.seed, "sickness"};
  Timer timer_;
  const Kind* kind_ = nullptr;
  const Kind* first_ = nullptr;  ///< Set during a second fault.
  ReplicaCounts before_;         ///< The actions before a second fault.
  std::int64_t second_ = -5;     ///< The fault begins at 0.
  std::uint64_t leader_ = 0;
  std::vector<std::uint64_t> followers_;
  std::uint64_t value_bytes_ = 4'000;
  std::optional<std::uint64_t> only_writer_;  ///< Of such values. The other members take small ones.
  std::list<Call> calls_;
  std::list<PinnedClient> pinned_;  ///< One at each member, in their order.
  std::uint64_t served_ = 0;
  std::uint64_t spared_ = 0;
  std::uint64_t successors_ = 0;
  bool is_over_ = false;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_FAULTS_SICKNESS_H_
