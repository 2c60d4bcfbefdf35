#include "sim/crowd/judge.h"

#include <algorithm>

#include "api/evictions.h"
#include "core/base/memory.h"

namespace metastore::sim::crowd {
namespace {

/// Fast neighbours share the disk with the prompt clients.
constexpr Duration allowance = Duration::milliseconds(250);
/// Clients note their state at ticks, and the member writes to its sockets one after another.
constexpr Duration precision = Duration::milliseconds(100);
/// The member does not measure the queue of a socket after small writes.
constexpr std::uint64_t orphaned_bytes_max = 1 << 20;

std::string text_of(Duration time) { return std::to_string(time.milliseconds()) + " ms"; }
std::string name_of(const Call& call) { return describe(*call.client, *call.caller); }
bool was_ended(const Call& call) { return call.end == CallEnd::reset || call.end == CallEnd::closed; }
bool has_failed(const Call& call) { return was_ended(call) || call.end == CallEnd::refused; }
bool is_upload(const Call& call) { return call.caller->work == Work::put; }

/// Whether it needs room for a large response, and no other call of its connection is in its way.
bool queues(const Call& call) {
  return call.caller->work == Work::get && call.caller->bytes > 100'000 && call.client->route != Route::shared;
}

Duration time_of(const Call& call, const Observed& run) {
  return std::min(call.finished, run.ended) - std::min(call.began, run.ended);
}

class Judge {
 public:
  Judge(const CrowdPlan& plan, const Observed& crowded)
      : plan_(plan),
        run_(crowded),
        stall_(
            Duration::milliseconds(static_cast<std::int64_t>(limits_for_memory(plan.memory_bytes).client_stall_ms))) {}

  Judgement compare_with(const Observed& alone) && {
    check_member(alone);
    check_member(run_);
    for (const Call& call : alone.calls) {
      if (has_failed(call) || (call.end == CallEnd::open && call.began != Instant::never()))
        violate("works-alone", name_of(call) + " does not succeed even without the crowd: " + call.error);
      Usual& usual = usual_[name_of(call)];
      usual = {std::max(usual.time, time_of(call, alone)), std::max(usual.bytes, call.received_bytes)};
    }
    Instant first_end = Instant::never();
    for (const Call& call : run_.calls) {
      call.caller->pace == Pace::prompt ? check_prompt(call) : check_neighbour(call);
      if (queues(call)) check_overtaking(call);
      if (was_ended(call)) first_end = std::min(first_end, call.ended.written);
    }
    for (const ClientPlan& client : plan_.clients) {
      for (const Caller& caller : client.callers)
        result_.arrived_at_first_end += caller.pace != Pace::prompt && run_.began + caller.starts <= first_end ? 1 : 0;
    }
    return std::move(result_);
  }

 private:
  /// The largest of a prompt caller's calls without the crowd.
  struct Usual {
    Duration time;
    std::uint64_t bytes = 0;
  };

  void violate(const std::string& rule, const std::string& text) { result_.violations.try_emplace(rule, text); }
  std::string failure_of(const Call& call) const {
    return name_of(call) + (was_ended(call) ? " is ended at " : " is refused at ") +
           text_of(call.ended.written - run_.began) + " (" + call.error + ")";
  }

  void check_member(const Observed& run) {
    if (!run.failure.empty()) violate("member-runs", "the member fails: " + run.failure);
    if (run.memory_bytes_peak > plan_.memory_bytes)
      violate("memory-limit", "the member counts " + std::to_string(run.memory_bytes_peak >> 20) + " MiB");
    if (run.kernel_bytes_peak > plan_.memory_bytes)
      violate("kernel-limit", "the sockets hold " + std::to_string(run.kernel_bytes_peak >> 20) + " MiB");
    if (run.orphaned_bytes_peak > orphaned_bytes_max)
      violate("closed-is-empty",
              "sockets that the member has closed hold " + std::to_string(run.orphaned_bytes_peak >> 20) + " MiB");
  }

  /// When memory runs out, neighbours get half of it in waves, and each wave keeps it for the stall time. A call passes
  /// the neighbours that came before it, except those on its own connection.
  Duration wait_for_memory(const Call& call) const {
    if (plan_.has_memory()) return {};
    const bool has_later_neighbours = std::ranges::any_of(plan_.clients, [&](const ClientPlan& client) {
      return std::ranges::any_of(client.callers, [&](const Caller& caller) {
        return caller.pace != Pace::prompt &&
               (run_.began + caller.starts + precision > call.began || &client == call.client);
      });
    });
    const bool needs_room = is_upload(call) || (call.caller->work != Work::watch && call.caller->bytes > 100'000);
    const std::uint64_t waves = needs_room && has_later_neighbours ? 2 * plan_.held_bytes_max / plan_.memory_bytes : 0;
    return stall_ * static_cast<std::int64_t>(2 + waves) + Duration::seconds(1);
  }

  void check_prompt(const Call& call) {
    const Usual& usual = usual_[name_of(call)];
    const Duration time = time_of(call, run_);
    Duration expected = usual.time;
    // The neighbours' uploads make a backup larger.
    if (call.caller->work == Work::backup && call.received_bytes > usual.bytes && usual.bytes > 0)
      expected = expected * static_cast<std::int64_t>(call.received_bytes * 100 / usual.bytes) / 100;
    const bool is_keep_alive = call.caller->work == Work::keep_alive;
    const Duration bound = expected * 2 + allowance + (is_keep_alive ? Duration() : wait_for_memory(call));
    result_.delay_max = std::max(result_.delay_max, time - expected);
    const std::string times = text_of(time) + "; without the crowd it takes " + text_of(expected);
    if (has_failed(call)) return violate("prompt-succeeds", failure_of(call) + " after " + times);
    if (time <= bound) return;
    violate(is_keep_alive ? "keep-alive-in-time" : "prompt-in-time",
            name_of(call) + ", begun at " + text_of(call.began - run_.began) +
                (call.end == CallEnd::open ? ", is still open after " : ", takes ") + times + ", so the bound is " +
                text_of(bound));
  }

  /// Connections that wait for room are served from both ends in turn. So for each one that is ahead, one may pass.
  void check_overtaking(const Call& call) {
    const Instant waited_until = std::min({call.answered, call.ended.earliest, run_.ended});
    if (waited_until <= call.began + allowance * 2) return;
    std::uint64_t ahead = 0;
    std::uint64_t passed = 0;
    for (const Call& other : run_.calls) {
      const bool is_later = other.began > call.began + allowance;
      ahead += !is_later && !is_upload(other) && std::min(other.answered, other.finished) > call.began;
      passed += is_later && queues(other) && other.answered + allowance < waited_until;
    }
    if (passed > ahead + 8)
      violate("seldom-overtaken", name_of(call) + " is passed by " + std::to_string(passed) +
                                      " later calls, and only " + std::to_string(ahead) + " were ahead of it");
  }

  void check_neighbour(const Call& call) {
    if (!has_failed(call)) return;
    ++(was_ended(call) ? result_.ended : result_.refused);
    if (plan_.clients.size() == 1) violate("lone-is-kept", failure_of(call) + ", although no other client waits");
    const Pace pace = call.caller->pace;
    if (plan_.has_memory()) {
      if (pace != Pace::paused) violate("progress-is-served", failure_of(call) + ", although the member has memory");
      return;
    }
    if (!was_ended(call)) return;
    if (pace == Pace::fast) violate("fast-is-kept", failure_of(call));
    const Duration behind = call.ended.written - std::min(call.behind_since, call.ended.written);
    if (behind + precision < stall_) violate("ended-after-stall", failure_of(call) + ", behind for " + text_of(behind));
    // A new backup may end a hung one, whatever the memory.
    if (!run_.has_named_holder && !(plan_.has_hung_backups && call.caller->work == Work::backup))
      violate("holders-are-logged",
              failure_of(call) + ", but no log line '" + std::string(api::holders_message) + "' names a neighbour");
    if (pace != Pace::slow) return;
    for (const Call& other : run_.calls) {
      if (is_upload(other) == is_upload(call) &&
          other.paused_since + stall_ + Duration::seconds(1) < call.ended.earliest &&
          std::min(other.ended.earliest, run_.ended) > call.ended.written + precision) {
        return violate("paused-go-first", failure_of(call) + ", while " + name_of(other) + " has been paused since " +
                                              text_of(other.paused_since - run_.began));
      }
    }
  }

  const CrowdPlan& plan_;
  const Observed& run_;
  const Duration stall_;
  std::map<std::string, Usual> usual_;
  Judgement result_;
};

}  // namespace

Judgement judge(const CrowdPlan& plan, const Observed& crowded, const Observed& alone) {
  return Judge(plan, crowded).compare_with(alone);
}

}  // namespace metastore::sim::crowd
