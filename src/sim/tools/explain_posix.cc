// `explain`: answers one question from the traces of one or more members, as text or as JSON.
#include <map>

#include "api/calls/store_messages.h"
#include "core/base/integer.h"
#include "core/base/text.h"
#include "explain/client_question.h"
#include "explain/key_question.h"
#include "explain/lease_question.h"
#include "explain/lock_question.h"
#include "explain/slow_question.h"
#include "explain/texts.h"
#include "explain/watch_question.h"
#include "sim/plan/words.h"
#include "sim/tools/commands_posix.h"
#include "sim/tools/results_posix.h"
#include "sim/tools/scenes_posix.h"
#include "tools/terminal/times_posix.h"

namespace metastore::sim {
namespace {

/// The options of the question.
class Asked {
 public:
  explicit Asked(const Options& options)
      : asked_(options.asked), key_end_(api::with_prefix(value(has("--key") ? "--key" : "--watch")).end) {}

  bool has(std::string_view name) const { return asked_.contains(name); }
  std::string_view value(std::string_view name) const {
    return has(name) ? asked_.find(name)->second : std::string_view();
  }
  std::optional<mvcc::KeyRange> keys(std::string_view name) const {
    if (value(name).empty()) return has(name) && has("--prefix") ? std::optional(mvcc::KeyRange::all()) : std::nullopt;
    return mvcc::KeyRange{value(name), has("--prefix") ? key_end_ : BytesView()};
  }
  /// etcdctl prints ids in hexadecimal, JSON in decimal. Some texts are both.
  std::vector<LeaseId> leases() const {
    std::vector<LeaseId> ids;
    const std::string_view text = value("--lease");
    if (const auto id = to_integer<std::uint64_t>(text, 16)) ids.emplace_back(static_cast<std::int64_t>(*id));
    if (const auto decimal = parse_integer(text)) ids.emplace_back(*decimal);
    std::erase(ids, LeaseId());
    return ids;
  }

  /// How long before --from the replay must begin: for the requests that are under way then, for the cause of an
  /// election or the last keep-alive, and for the error of the members' clocks.
  Duration lead(std::size_t traces) const {
    if (has("--lease") || has("--lock") || has("--elections") || has("--slower-than"))
      return Duration::seconds(60) + cli::parse_period(value("--slower-than")).value_or(Duration());
    return Duration::seconds(traces > 1 ? 10 : 1);
  }
  /// Empty if the options make one question.
  std::string mistake() const {
    const bool asks_key = has("--key") && !has("--watch");
    const bool asks_client = has("--client") && !has("--watch") && !has("--slower-than");
    const int questions = asks_key + asks_client + has("--lease") + has("--lock") + has("--watch") +
                          has("--slower-than") + has("--elections");
    if (has("--prefix") && !has("--key") && !has("--watch"))
      return "--prefix goes with --key or --watch, as in --key services/ --prefix";
    if (questions != 1)
      return "explain takes one question: --key, --lease, --lock, --client, --watch, --slower-than or --elections";
    if (has("--key") && !value("--watch").empty()) return "give the key after --watch or after --key, not after both";
    if (has("--key") && !keys("--key")) return "--key is empty; with --prefix, that means all keys";
    if (asks_client && value("--client").empty()) return "--client is empty; give a user, a host or host:port";
    if (has("--lock") && value("--lock").empty()) return "--lock is empty; give the name of a lock or an election";
    if (has("--lease") && leases().empty())
      return "--lease " + explain::shown(value("--lease")) + " is not the id of a lease, such as 694d77aa9e38260f";
    if (has("--slower-than") && !cli::parse_period(value("--slower-than")))
      return "--slower-than " + explain::shown(value("--slower-than")) + " is not a duration, such as 100ms or 1.5s";
    return "";
  }

 private:
  const std::map<std::string, std::string, std::less<>>& asked_;
  std::string key_end_;
};

/// Shows all scenes to questions, and notes which times they cover.
class Hearing {
 public:
  struct Recorded {
    std::string member;
    WallTime from;
    WallTime to = {};
    std::string ending = {};
  };

  explicit Hearing(Scenes& scenes) : scenes_(scenes) {}

  /// The answer of the first question that has one.
  template <typename Question>
  std::vector<explain::Fact> ask(std::vector<Question> questions) {
    while (const std::optional<explain::Scene> scene = scenes_.next()) {
      note(*scene);
      for (Question& question : questions) question.see(*scene);
    }
    std::vector<explain::Fact> facts;
    for (Question& question : questions) {
      if (facts.empty()) facts = question.answer();
    }
    return facts;
  }
  const std::map<std::uint64_t, std::vector<Recorded>>& recorded() const { return recorded_; }

 private:
  void note(const explain::Scene& scene) {
    if (scene.kind == explain::Scene::Kind::anchor) recorded_[scene.trace].push_back({scene.name, scene.at.wall});
    if (scene.kind != explain::Scene::Kind::end) return;
    recorded_[scene.trace].back().to = scene.at.wall;
    recorded_[scene.trace].back().ending = scene.ending_text;
  }

  Scenes& scenes_;
  std::map<std::uint64_t, std::vector<Recorded>> recorded_;
};

std::vector<explain::Fact> answer(const Asked& asked, explain::Window window, bool as_json, Hearing& hearing) {
  if (asked.has("--elections")) return hearing.ask<explain::ElectionQuestion>({explain::ElectionQuestion(window)});
  if (asked.has("--watch")) {
    const explain::WatchQuestion::Subject subject{asked.keys("--key"), asked.value("--client"), asked.keys("--watch")};
    return hearing.ask<explain::WatchQuestion>({explain::WatchQuestion(subject, window)});
  }
  if (asked.has("--key"))
    return hearing.ask<explain::KeyQuestion>({explain::KeyQuestion(*asked.keys("--key"), window, !as_json)});
  if (const auto limit = cli::parse_period(asked.value("--slower-than")))
    return hearing.ask<explain::SlowQuestion>({explain::SlowQuestion(*limit, asked.value("--client"), window)});
  if (asked.has("--lock"))
    return hearing.ask<explain::LockQuestion>({explain::LockQuestion(asked.value("--lock"), window)});
  if (asked.has("--client"))
    return hearing.ask<explain::ClientQuestion>({explain::ClientQuestion(asked.value("--client"), window, !as_json)});
  std::vector<explain::LeaseQuestion> questions;
  for (const LeaseId id : asked.leases()) questions.emplace_back(id, window);
  return hearing.ask(std::move(questions));
}

/// Empty without --from and --to.
std::string period_text(explain::Window window) {
  const auto text = [](WallTime time, WallTime open) {
    return time == open ? "" : tools::local_time_text(time) + " (" + explain::wall_text(time) + ")";
  };
  return tools::period_text(text(window.from, explain::Window().from), text(window.to, explain::Window().to));
}

void print_text(const SideBySide& traces, const Hearing& hearing, explain::Window window,
                const std::vector<explain::Fact>& facts) {
  for (const explain::Fact& fact : facts) std::fputs(explain::lines_of(fact).c_str(), stdout);
  if (facts.empty()) std::puts("Nothing in these recordings answers that.");
  if (const std::string period = period_text(window); facts.empty() && !period.empty())
    std::printf("The question was about the time %s.\n", period.c_str());
  std::puts("");
  for (const auto& [trace, runs] : hearing.recorded()) {
    const Duration shift = traces.tracks()[trace - 1].replayer->shift();
    const std::string moved = shift > Duration() ? " (its clock is moved by +" + explain::span_text(shift) + ")" : "";
    for (const Hearing::Recorded& run : runs) {
      std::printf("%s is recorded from %s to %s%s, and then %s\n", run.member.c_str(),
                  explain::wall_text(run.from).c_str(), explain::wall_text(run.to).c_str(), moved.c_str(),
                  run.ending.c_str());
    }
  }
}

/// One fact in each line.
void print_json(const SideBySide& traces, const Hearing& hearing, const std::vector<explain::Fact>& facts) {
  std::fputs("{\"facts\":[", result_stream);
  for (const explain::Fact& fact : facts)
    std::fprintf(result_stream, "%s\n%s", &fact == facts.data() ? "" : ",", explain::json_of(fact).c_str());
  std::vector<std::string> recordings;
  for (const auto& [trace, runs] : hearing.recorded()) {
    for (const Hearing::Recorded& run : runs) {
      explain::JsonFields fields;
      fields.text("member", run.member).instant("from", run.from).instant("to", run.to).text("ending", run.ending);
      recordings.push_back(fields.span("clock_shift", traces.tracks()[trace - 1].replayer->shift()).json.object());
    }
  }
  std::fprintf(result_stream, "],\n\"recordings\":[%s]}\n", joined(recordings).c_str());
}

}  // namespace

int explain_traces(const Options& options) {
  const Asked asked(options);
  if (const std::string mistake = asked.mistake(); !mistake.empty())
    return print_error(mistake + "; see 'metastore-sim explain --help'");
  const auto first = recorder::TraceDirectory::open(options.traces[0], recorder::TraceDirectory::User::observer);
  if (!first) return print_error(first.error().message());
  const std::optional<explain::Window> window = Scenes::window(options, first.value().newest_head().wall_now);
  if (!window) return 2;
  std::optional<SideBySide> traces = SideBySide::open(options, nullptr,
                                                      {.values = recorder::PlaybackMode::Values::on_disk,
                                                       .may_be_live = true,
                                                       .from = window->from - asked.lead(options.traces.size())});
  if (!traces) return 2;
  Scenes scenes(*traces);
  Hearing hearing(scenes);
  const std::vector<explain::Fact> facts = answer(asked, *window, options.writes_json, hearing);
  options.writes_json ? print_json(*traces, hearing, facts) : print_text(*traces, hearing, *window, facts);
  int status = 0;
  for (const SideBySide::Track& track : traces->tracks()) {
    if (track.replayer->is_exact()) continue;
    print_error(options.traces[track.number - 1] + ": " + track.replayer->verdict().text +
                ", so the answer may lack something");
    for (const std::string& omission : track.replayer->omissions())
      std::fprintf(stderr, "  left out: %s\n", explain::visible(omission).c_str());
    status = 1;
  }
  return status;
}

}  // namespace metastore::sim
