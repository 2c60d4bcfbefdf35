#include "sim/oracles/memory/memory.h"

namespace metastore::sim {

void MemoryOracles::on_input(const Input& input) {
  const Event& event = input.event;
  if (const auto* call = get_if<ClientRequest>(&event)) run_.open.insert(call->id);
  if (const auto* stream = get_if<StreamOpened>(&event)) run_.open.insert(stream->id);
  if (const auto* closed = get_if<StreamClosed>(&event)) run_.open.erase(closed->id);
  run_.has_served = run_.has_served || !run_.open.empty();
  if (const auto* request = get_if<ClientRequest>(&event)) {
    run_.connections.emplace(request->id, request->caller.connection);
    if (request->method == kv::Method::put) run_.writes[request->id] = kv::prompt_previous_bytes + small_answer_bytes;
    if (request->method == kv::Method::delete_range) run_.writes[request->id] = small_answer_bytes;
  } else if (const auto* opened = get_if<StreamOpened>(&event); opened && opened->method == kv::Method::snapshot) {
    run_.connections.emplace(opened->id, opened->caller.connection);
  } else if (const auto* charged = get_if<MemoryCharged>(&event); charged && charged->use == Use::answers) {
    run_.answers_bytes = charged->bytes;
  } else if (const auto* told = get_if<ConnectionFull>(&event)) {
    told->is_full ? void(run_.full.insert(told->connection)) : void(run_.full.erase(told->connection));
    run_.waits.erase(told->connection);
  } else if (holds_alternative<Fetched>(event)) {
    // Its answer may begin at once, before later inputs of this turn take the credit away.
    run_.was_fetched = true;
  }
}

void MemoryOracles::on_turn(const Effects& effects) {
  check_total();
  if (subject_.plan.uses_sockets) check_report();
  const auto& queue = subject_.replica().calls().scheduler.queue();
  std::erase_if(run_.waits, [&](const auto& wait) { return !queue.contains({wait.first, wait.second.ticket}); });
  for (const Chunk& chunk : effects.chunks) {
    if (const auto call = run_.connections.find(chunk.id); call != run_.connections.end())
      check_part(call->second, chunk);
  }
  for (const Reply& reply : effects.replies) {
    if (const auto write = run_.writes.extract(reply.id)) check_reply(reply, write.mapped());
    run_.connections.erase(reply.id);
    run_.open.erase(reply.id);
  }
  for (const StreamEnd& end : effects.stream_ends) run_.open.erase(end.id);
  check_pools(effects);
  note_waits();
  run_.was_fetched = false;
}

void MemoryOracles::check_pools(const Effects& effects) {
  const auto check = [this](std::string_view pool, std::uint64_t held) {
    if (held > 0)
      fail(Oracle::no_leak, "the clients have left, and " + std::string(pool) + " still has " + std::to_string(held));
  };
  const api::Gateway& gateway = subject_.member->gateway();
  if (const std::string miscount = gateway.miscount(); !miscount.empty())
    fail(Oracle::no_leak, "miscounts: " + miscount);
  run_.was_connected = run_.was_connected || !gateway.is_unused();
  if (gateway.is_unused() && std::exchange(run_.was_connected, false)) {
    ++idle_gateways_;
    for (const api::Pool pool : api::all_pools)
      check("the gateway's pool " + std::to_string(static_cast<int>(pool)), gateway.budget().bytes(pool));
  }
  // A fork begins with calls that this oracle has not seen.
  if (!run_.open.empty() || subject_.plan.origin != nullptr) return;
  const Calls& calls = subject_.replica().calls();
  // The member's own proposals wait there too. The oracle calls/one-reply finds a client's request that stays.
  if (!calls.waiting.empty()) return;
  // Watchers may stay only while each turn frees as many as it may, and asks for the next turn at once.
  const std::uint64_t watchers = calls.watches.watchers().size();
  const std::uint64_t before = std::exchange(run_.watchers, watchers);
  const bool frees_watchers = watchers > 0 && effects.wake_at <= subject_.loop->now() &&
                              (run_.has_served || watchers + subject_.limits.watchers_freed_a_step <= before);
  idle_replicas_ += std::exchange(run_.has_served, false);
  check("the use 'calls'", calls.held_bytes());
  if (!frees_watchers) check("the use 'watchers'", subject_.replica().memory().charged(Use::watchers));
  check("the use 'reads'", calls.large_answers.held_bytes());
}

void MemoryOracles::check_report() {
  const PoolLevel& real = subject_.member->gateway().budget().level(api::Pool::answers);
  const std::tuple level(real.size, real.held, run_.answers_bytes);
  if (std::exchange(run_.level, level) != level) run_.level_since = subject_.world.now();
  const bool has_lasted =
      subject_.world.now() > std::max(run_.level_since, subject_.steady_since) + Duration::milliseconds(5);
  if (has_lasted && real.is_short() != PoolLevel{real.size, run_.answers_bytes}.is_short())
    fail(Oracle::waits_for_credit, "the replica is not told that the memory for responses has crossed its mark");
}

void MemoryOracles::check_total() {
  const Replica& replica = subject_.replica();
  const Memory& memory = replica.memory();
  full_turns_ += replica.is_memory_full();
  const mvcc::Store& store = replica.store();
  const std::uint64_t stored = memory.charged(Use::store) + memory.charged(Use::cache) + memory.charged(Use::reads) +
                               store.values().missing_bytes() +
                               std::min(memory.charged(Use::log), store.values().cached_bytes());
  if (replica.has_store() && stored + 16'384 < store.encoded_bytes())
    fail(Oracle::stays_in_budget, "the store has more than is charged");
  // Without sockets, the simulator reports responses that would fill the pool of an empty member. No gateway holds
  // them.
  const std::uint64_t pretended =
      subject_.plan.uses_sockets ? 0 : left_of(memory.charged(Use::answers), memory.budget(Use::answers));
  if (memory.total() - pretended <= memory.limit_bytes()) return;
  std::string uses;
  for (std::size_t use = 0; use < use_names.size(); ++use)
    uses.append(" ").append(use_names[use]).append("=").append(std::to_string(memory.charged(static_cast<Use>(use))));
  fail(Oracle::stays_in_budget, "the limit of " + std::to_string(memory.limit_bytes()) + " is exceeded:" + uses);
}

bool MemoryOracles::lacks_credit(std::uint64_t connection) const {
  const Limits& limits = subject_.limits;
  return run_.full.contains(connection) ||
         run_.answers_bytes >=
             std::min({limits.clients_bytes_max, limits.answers_bytes_max, Memory(limits).share(Use::answers)});
}

void MemoryOracles::check_reply(const Reply& reply, std::uint64_t free_bytes) {
  const auto* message = get_if<Bytes>(&reply.result);
  if (message == nullptr || message->size() <= free_bytes) return;
  if (lacks_credit(run_.connections.at(reply.id)) &&
      !(run_.was_fetched && subject_.verdict.excuses(Excuse::fetched_reply)))
    fail(Oracle::waits_for_credit, "call " + std::to_string(reply.id.value()) + " gets previous values without credit");
}

void MemoryOracles::check_part(std::uint64_t connection, const Chunk& chunk) {
  const Limits& limits = subject_.limits;
  const bool may_be_fetched = run_.was_fetched && chunk.message_bytes > 0;
  if (lacks_credit(connection) && !(may_be_fetched && subject_.verdict.excuses(Excuse::fetched_reply)))
    fail(Oracle::waits_for_credit, "call " + std::to_string(chunk.id.value()) + " gets a part without credit");
  // A new answer may begin ahead of the queue.
  if (may_be_fetched || (chunk.message_bytes > 0 && !chunk.is_of_backup)) return;
  std::uint64_t bytes = 0;
  for (const Bytes& part : chunk.parts) bytes += part.size();
  for (auto& [waiting, wait] : run_.waits) {
    if (waiting == connection) continue;
    ++contested_parts_;
    // A connection owes at most 17 rounds for one large record.
    if ((wait.others_bytes[connection] += std::min(bytes, grant_bytes(limits))) > 20 * grant_bytes(limits))
      fail(Oracle::fair_share,
           "connection " + std::to_string(waiting) + " waits while " + std::to_string(connection) + " gets 20 grants");
  }
}

void MemoryOracles::note_waits() {
  const Scheduler& scheduler = subject_.replica().calls().scheduler;
  for (const auto& [place, grant] : scheduler.queue()) {
    if (!run_.full.contains(place.first)) run_.waits.try_emplace(place.first, Wait{place.second});
  }
  // While the pool is short, only responses that have begun take turns.
  if (!scheduler.has_deferred()) return;
  std::erase_if(run_.waits, [&](const auto& wait) {
    return scheduler.queue().find({wait.first, wait.second.ticket})->second.is_first;
  });
}

void MemoryOracles::count(Counts& counts) const {
  counts.add("judged: fairness, parts while others wait", contested_parts_);
  counts.add("judged: pools, replicas without clients", idle_replicas_);
  counts.add("judged: pools, gateways without clients", idle_gateways_);
  if (subject_.plan.limits.memory_bytes_max < memory_bytes_min)
    counts.add(subject_.plan.uses_sockets ? "judged: memory, turns of a full member with sockets"
                                          : "judged: memory, turns of a full member",
               full_turns_);
}

}  // namespace metastore::sim
