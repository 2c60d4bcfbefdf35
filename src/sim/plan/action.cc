#include "sim/plan/action.h"

#include <algorithm>
#include <array>
#include <iterator>

#include "core/base/overloaded.h"
#include "sim/plan/request_text.h"
#include "sim/plan/words.h"

namespace metastore::sim {
namespace {

/// Names in the order of DiskFault.
constexpr std::array<std::string_view, 5> disk_faults = {"none", "sync", "write", "full", "read"};
/// Names in the order of ChangeMembers::Kind.
constexpr std::array<std::string_view, 6> member_changes = {"add_member",    "add_learner",   "promote",
                                                            "update_member", "remove_member", "move_member"};
/// Names in the order of CallLockService::Kind.
constexpr std::array<std::string_view, 8> lock_calls = {"lock",      "unlock",  "campaign", "proclaim",
                                                        "who_leads", "observe", "resign",   "cancel_call"};

/// Names in the order of UseCopy::Kind.
constexpr std::array<std::string_view, 4> copy_uses = {"copy_disk", "roll_back", "start_copy", "stop_copy"};

/// Names in the order of LoseDisk::Kind.
constexpr std::array<std::string_view, 11> disk_losses = {
    "wipe",    "wipe_member",    "give_back",        "damage", "corrupt",    "wipe_log",
    "unmount", "damage_briefly", "force_by_mistake", "mount",  "undo_damage"};

/// Names in the order of authpb.Permission.Type.
constexpr std::array<std::string_view, 3> access_names = {"read", "write", "readwrite"};

std::string named(std::string_view name, std::uint64_t number) {
  return " " + std::string(name) + "=" + std::to_string(number);
}
std::string flag(std::string_view name, bool is_set) { return is_set ? " " + std::string(name) : ""; }
std::string flip_text(const Flip& flip) {
  return " flip=" + quoted_word(flip.path) + named("offset", flip.offset) + named("bit", flip.bit);
}

std::string name_text(std::string_view word, const std::string& name, std::string_view usual = "") {
  return name == usual ? "" : " " + std::string(word) + "=" + quoted_word(name);
}
std::string caller_text(const Caller& caller) {
  return name_text("user", caller.user, Caller().user) + (caller.token != 0 ? named("token", caller.token) : "");
}
bool names_keys(kv::Method method) {
  return method == kv::Method::role_grant_permission || method == kv::Method::role_revoke_permission;
}

struct ActionPrinter {
  std::string operator()(const CallAuth& call) const {
    std::string out(kv::name(call.method));
    if (names_keys(call.method)) out += " " + keys_text(call.keys);
    if (call.method == kv::Method::role_grant_permission) {
      const auto access = static_cast<std::size_t>(call.access);
      out += access < access_names.size() ? flag(access_names[access], true) : " access=" + std::to_string(call.access);
    }
    return out + name_text("name", call.name) + name_text("role", call.role) +
           flag("no_password", call.has_no_password) + named("member", call.member) + caller_text(call.caller);
  }
  std::string operator()(const Wait&) const { return "wait"; }
  std::string operator()(const Ask& ask) const {
    return request_text(ask.request) + named("client", ask.client) + named("member", ask.member) +
           " within=" + duration_text(ask.patience) + caller_text(ask.caller);
  }
  std::string operator()(const Boot& boot) const {
    std::string out = "boot" + named("member", boot.member);
    if (boot.power_off_after > 0) out += named("power_off_after", boot.power_off_after);
    if (boot.flip) out += flip_text(*boot.flip);
    if (boot.misplaced) {
      const Misplaced& piece = *boot.misplaced;
      out += " misplaced=" + quoted_word(piece.path) + named("from", piece.offset) + named("bytes", piece.bytes) +
             " onto=" + quoted_word(piece.onto) + named("at", piece.onto_offset);
    }
    if (boot.configuration > 0) out += named("configuration", boot.configuration);
    return out;
  }
  std::string operator()(const PowerOff& off) const {
    return "power_off" + named("member", off.member) + (off.after > 0 ? named("after", off.after) : "");
  }
  std::string operator()(const Kill& kill) const {
    return "kill" + named("member", kill.member) +
           (kill.before_sync > 0 ? named("before_sync", kill.before_sync) : "") +
           flag("of_directory", kill.of_directory);
  }
  std::string operator()(const Stop& stop) const { return "stop" + named("member", stop.member); }
  std::string operator()(const BreakDisk& disk) const {
    return "break_disk" + named("member", disk.member) +
           " fault=" + std::string(disk_faults[static_cast<std::size_t>(disk.fault)]) + named("after", disk.after);
  }
  std::string operator()(const SwapDisk& swap) const { return "swap_disk" + named("member", swap.member); }
  std::string operator()(const UseCopy& use) const {
    return std::string(copy_uses[static_cast<std::size_t>(use.kind)]) + named("member", use.member);
  }
  std::string operator()(const LoseDisk& loss) const {
    return std::string(disk_losses[static_cast<std::size_t>(loss.kind)]) + named("member", loss.member) +
           (loss.flip.path.empty() ? "" : flip_text(loss.flip));
  }
  std::string operator()(const StallDisk& stall) const {
    return "stall_disk" + named("member", stall.member) + " longer=" + duration_text(stall.longer) +
           flag("engine", stall.is_engine);
  }
  std::string operator()(const Pause& pause) const {
    return "pause" + named("member", pause.member) + " length=" + duration_text(pause.length);
  }
  std::string operator()(const JumpClock& jump) const {
    return "jump_clock" + named("member", jump.member) + " forward=" + duration_text(jump.forward) +
           " back=" + duration_text(jump.back);
  }
  std::string operator()(const ChangeMembers& change) const {
    return std::string(member_changes[static_cast<std::size_t>(change.kind)]) + named("target", change.target) +
           named("member", change.member);
  }
  std::string operator()(const MoveLeader& move) const {
    return "move_leader" + named("target", move.target) + named("member", move.member);
  }
  std::string operator()(const Flood& flood) const {
    return "flood" + named("requests", flood.requests) + named("member", flood.member);
  }
  std::string operator()(const SaveSnapshot& save) const {
    return "save_snapshot pause=" + duration_text(save.pause) + named("member", save.member);
  }
  std::string operator()(const Admit& admit) const { return "admit" + named("member", admit.member); }
  std::string operator()(const CutLinks& cut) const {
    std::string out = "cut";
    for (const auto& [from, to] : cut.links) out += " " + std::to_string(from) + ">" + std::to_string(to);
    return out;
  }
  std::string operator()(const ForceCluster& force) const {
    return "force_cluster" + named("member", force.member) +
           (force.bump > 0 ? " bump=" + std::to_string(force.bump) : "");
  }
  std::string operator()(const Convert&) const { return "convert"; }
  std::string operator()(const Mend&) const { return "mend"; }
  std::string operator()(const OpenStream& open) const {
    return "open_stream" + named("watcher", open.watcher) + named("member", open.member) +
           flag("eager", open.is_eager) + flag("require_leader", open.requires_leader) +
           (open.patience > Duration() ? " within=" + duration_text(open.patience) : "") + caller_text(open.caller);
  }
  std::string operator()(const AddWatch& watch) const {
    std::string out = "watch " + keys_text(watch.keys) + named("watcher", watch.watcher);
    if (watch.start != 0) out += " start=" + std::to_string(watch.start);
    if (watch.id != 0) out += " id=" + std::to_string(watch.id);
    return out + flag("prev_kv", watch.wants_previous) + flag("no_puts", watch.without_puts) +
           flag("no_deletes", watch.without_deletes) + flag("fragments", watch.wants_fragments) +
           flag("progress", watch.wants_progress);
  }
  std::string operator()(const CancelWatch& cancel) const {
    return "cancel_watch" + named("watcher", cancel.watcher) +
           (cancel.id != 0 ? " id=" + std::to_string(cancel.id) : "");
  }
  std::string operator()(const AskProgress& ask) const { return "ask_progress" + named("watcher", ask.watcher); }
  std::string operator()(const ReadStream& read) const {
    return (read.wants_more ? "read_stream" : "pause_stream") + named("watcher", read.watcher);
  }
  std::string operator()(const CloseStream& close) const { return "close_stream" + named("watcher", close.watcher); }
  std::string operator()(const Renew& renew) const {
    return "renew " + std::to_string(renew.lease) + named("keeper", renew.lease_client) +
           named("member", renew.member) + flag("require_leader", renew.requires_leader) + caller_text(renew.caller);
  }
  std::string operator()(const CloseLeaseClient& close) const {
    return "close_keeper" + named("keeper", close.lease_client);
  }
  std::string operator()(const CallLockService& call) const {
    return std::string(lock_calls[static_cast<std::size_t>(call.kind)]) + " " + quoted_word(call.name) +
           " lease=" + std::to_string(call.lease) + named("contender", call.lock_client) +
           named("member", call.member) + " within=" + duration_text(call.patience) + flag("late", call.is_late);
  }
};

Caller take_caller(WordReader& words) {
  return {words.take_value("user").value_or(Caller().user), words.take_count("token", 0)};
}

std::optional<ActionKind> parse_auth_call(const std::string& verb, WordReader& words) {
  CallAuth call{kv::Method::auth_enable};
  while (kv::is_auth(call.method) && kv::name(call.method) != verb)
    call.method = static_cast<kv::Method>(static_cast<int>(call.method) + 1);
  if (!kv::is_auth(call.method)) return std::nullopt;
  if (names_keys(call.method)) call.keys = take_keys(words);
  call.access = words.take_number("access", 0);
  for (std::size_t i = 0; i < access_names.size(); ++i) {
    if (words.take_flag(access_names[i])) call.access = static_cast<std::int64_t>(i);
  }
  call.name = words.take_value("name").value_or("");
  call.role = words.take_value("role").value_or("");
  call.has_no_password = words.take_flag("no_password");
  call.member = words.take_count("member", 1);
  call.caller = take_caller(words);
  return call;
}

std::optional<ActionKind> parse_ask(WordReader& words) {
  Ask ask;
  ask.client = words.take_count("client", 1);
  ask.member = words.take_count("member", 1);
  ask.patience = words.take_duration("within", usual_patience);
  // A key may look like the word that names a caller.
  WordReader unread = words;
  auto request = parse_request(words);
  if (!request) {
    words = std::move(unread);
    ask.caller = take_caller(words);
    request = parse_request(words);
  }
  if (!request) return std::nullopt;
  ask.request = std::move(*request);
  return ask;
}

std::optional<Flip> take_flip(WordReader& words) {
  const auto path = words.take_value("flip");
  if (!path) return std::nullopt;
  return Flip{*path, words.take_count("offset", 0), static_cast<unsigned>(words.take_count("bit", 0) & 7)};
}

std::optional<ActionKind> parse_boot(WordReader& words) {
  Boot boot{.member = words.take_count("member", 1),
            .power_off_after = words.take_count("power_off_after", 0),
            .flip = take_flip(words)};
  if (const auto path = words.take_value("misplaced")) {
    boot.misplaced = Misplaced{.path = *path,
                               .offset = words.take_count("from", 0),
                               .bytes = words.take_count("bytes", 512),
                               .onto = words.take_value("onto").value_or(*path),
                               .onto_offset = words.take_count("at", 0)};
  }
  boot.configuration = words.take_count("configuration", 0);
  return boot;
}

std::optional<ActionKind> parse_break(WordReader& words) {
  const std::string fault = words.take_value("fault").value_or("");
  for (std::size_t i = 1; i < disk_faults.size(); ++i) {
    if (fault != disk_faults[i]) continue;
    return BreakDisk{words.take_count("member", 1), static_cast<DiskFault>(i), words.take_count("after", 1)};
  }
  return std::nullopt;
}

std::optional<ActionKind> parse_cut(WordReader& words) {
  CutLinks cut;
  while (!words.is_empty()) {
    const std::string link = words.take();
    const std::size_t arrow = link.find('>');
    if (arrow == std::string::npos) return std::nullopt;
    const auto from = parse_count(link.substr(0, arrow));
    const auto to = parse_count(link.substr(arrow + 1));
    if (!from || !to || *from == *to) return std::nullopt;
    cut.links.emplace_back(*from, *to);
  }
  return cut;
}

std::optional<ActionKind> parse_watch(WordReader& words) {
  AddWatch watch;
  watch.watcher = words.take_count("watcher", 1);
  watch.start = words.take_number("start", 0);
  watch.id = words.take_number("id", 0);
  watch.wants_previous = words.take_flag("prev_kv");
  watch.without_puts = words.take_flag("no_puts");
  watch.without_deletes = words.take_flag("no_deletes");
  watch.wants_fragments = words.take_flag("fragments");
  watch.wants_progress = words.take_flag("progress");
  watch.keys = take_keys(words);
  return watch;
}

std::optional<ActionKind> parse_renew(WordReader& words) {
  const auto lease = parse_integer(words.take());
  if (!lease) return std::nullopt;
  return Renew{words.take_count("keeper", 1), words.take_count("member", 1), *lease, words.take_flag("require_leader"),
               take_caller(words)};
}

std::optional<ActionKind> parse_with(const std::string& verb, WordReader& words) {
  if (verb == "boot") return parse_boot(words);
  if (verb == "power_off") return PowerOff{words.take_count("member", 1), words.take_count("after", 0)};
  if (verb == "kill")
    return Kill{words.take_count("member", 1), words.take_count("before_sync", 0), words.take_flag("of_directory")};
  if (verb == "stop") return Stop{words.take_count("member", 1)};
  if (verb == "break_disk") return parse_break(words);
  if (verb == "swap_disk") return SwapDisk{words.take_count("member", 1)};
  if (const auto use = std::ranges::find(copy_uses, verb); use != copy_uses.end()) {
    return UseCopy{words.take_count("member", 1), static_cast<UseCopy::Kind>(use - copy_uses.begin())};
  }
  if (const auto loss = std::ranges::find(disk_losses, verb); loss != disk_losses.end()) {
    return LoseDisk{words.take_count("member", 1), static_cast<LoseDisk::Kind>(loss - disk_losses.begin()),
                    take_flip(words).value_or(Flip())};
  }
  if (verb == "stall_disk") {
    return StallDisk{words.take_count("member", 1), words.take_duration("longer", Duration::seconds(1)),
                     words.take_flag("engine")};
  }
  if (verb == "pause") {
    return Pause{words.take_count("member", 1), words.take_duration("length", Duration::seconds(1))};
  }
  if (verb == "jump_clock") {
    return JumpClock{words.take_count("member", 1), words.take_duration("forward", Duration()),
                     words.take_duration("back", Duration())};
  }
  if (const auto change = std::find(member_changes.begin(), member_changes.end(), verb);
      change != member_changes.end()) {
    const auto kind = static_cast<ChangeMembers::Kind>(change - member_changes.begin());
    const std::uint64_t target = words.take_count("target", 1);
    return ChangeMembers{words.take_count("member", 1), kind, target};
  }
  if (verb == "move_leader") return MoveLeader{words.take_count("member", 1), words.take_count("target", 1)};
  if (verb == "flood") return Flood{words.take_count("member", 1), words.take_count("requests", 1)};
  if (verb == "save_snapshot")
    return SaveSnapshot{words.take_count("member", 1), words.take_duration("pause", Duration())};
  if (verb == "admit") return Admit{words.take_count("member", 1)};
  if (verb == "cut") return parse_cut(words);
  if (verb == "force_cluster")
    return ForceCluster{words.take_count("member", 1), static_cast<std::int64_t>(words.take_count("bump", 0))};
  if (verb == "convert") return Convert{};
  if (verb == "mend") return Mend{};
  if (verb == "open_stream") {
    return OpenStream{words.take_count("watcher", 1),
                      words.take_count("member", 1),
                      words.take_flag("eager"),
                      words.take_flag("require_leader"),
                      words.take_duration("within", Duration()),
                      take_caller(words)};
  }
  if (verb == "watch") return parse_watch(words);
  if (verb == "cancel_watch") return CancelWatch{words.take_count("watcher", 1), words.take_number("id", 0)};
  if (verb == "ask_progress") return AskProgress{words.take_count("watcher", 1)};
  if (verb == "read_stream") return ReadStream{words.take_count("watcher", 1), true};
  if (verb == "pause_stream") return ReadStream{words.take_count("watcher", 1), false};
  if (verb == "close_stream") return CloseStream{words.take_count("watcher", 1)};
  if (const auto call = std::find(lock_calls.begin(), lock_calls.end(), verb); call != lock_calls.end()) {
    return CallLockService{words.take_count("contender", 1),
                           words.take_count("member", 1),
                           static_cast<CallLockService::Kind>(call - lock_calls.begin()),
                           words.take(),
                           words.take_number("lease", 1),
                           words.take_duration("within", Duration::seconds(5)),
                           words.take_flag("late")};
  }
  if (verb == "renew") return parse_renew(words);
  if (verb == "close_keeper") return CloseLeaseClient{words.take_count("keeper", 1)};
  if (verb == "wait") return Wait{};
  return parse_auth_call(verb, words);
}

}  // namespace

bool is_fault(const Action& action) {
  return visit(Overloaded{[](const Boot& boot) {
                            return boot.power_off_after > 0 || boot.flip || boot.misplaced || boot.configuration > 0;
                          },
                          [](const PowerOff&) { return true; }, [](const Kill&) { return true; },
                          [](const Stop&) { return true; }, [](const BreakDisk&) { return true; },
                          [](const SwapDisk&) { return true; }, [](const StallDisk&) { return true; },
                          [](const Pause&) { return true; }, [](const JumpClock&) { return true; },
                          [](const UseCopy&) { return true; }, [](const ForceCluster&) { return true; },
                          [](const Convert&) { return true; }, [](const CutLinks&) { return true; },
                          [](const LoseDisk&) { return true; }, [](const auto&) { return false; }},
               action.kind);
}

std::string action_text(const ActionKind& kind) { return visit(ActionPrinter(), kind); }

std::optional<ActionKind> parse_action(const std::vector<std::string>& words, std::string& reason) {
  WordReader reader(words);
  std::optional<ActionKind> action = parse_with(reader.take(), reader);
  if (!action) action = parse_ask(reader = WordReader(words));
  if (action && !reader.is_wrong() && reader.is_empty()) return action;
  reason = "it is not a valid action";
  if (action && !reader.is_empty()) reason += "; check the word " + quoted_word(reader.peek());
  return std::nullopt;
}

}  // namespace metastore::sim
