#include "sim/tools/replayer_posix.h"

#include <csignal>

#include "explain/texts.h"
#include "explain/turn_text.h"
#include "recorder/digest.h"
#include "sim/plan/words.h"
#include "sim/tools/results_posix.h"
#include "sim/world/trace_log.h"
#include "tools/terminal/times_posix.h"

namespace metastore::sim {
namespace {

constexpr std::uint64_t events_between_progress = 1'000'000;

}  // namespace

std::optional<StopAt> StopAt::parse(const std::string& text) {
  if (text.empty() || text == "assert") return StopAt();
  if (const auto event = parse_count(text)) return StopAt{.event = *event};
  if (const auto elapsed = cli::parse_period(text)) return StopAt{.elapsed = *elapsed};
  // A time of day would need the trace's date.
  const bool has_date = text.find('-') == 4;
  if (const auto time = has_date ? tools::parse_typed_time(text, tools::wall_clock()) : std::nullopt)
    return StopAt{.wall_time = *time};
  print_error(explain::shown(text) + " is not an event (1234), a time (12.5s, 2026-12-25T10:00:00Z) or 'assert'");
  return std::nullopt;
}

std::unique_ptr<Replayer> Replayer::open(const std::string& path, const Options& options, std::FILE* out,
                                         const recorder::PlaybackMode& mode) {
  auto playback = recorder::Playback::open(path, mode);
  if (!playback) {
    print_error(explain::visible(playback.error().message()));
    return nullptr;
  }
  auto replayer = std::make_unique<Replayer>();
  replayer->playback_ = std::move(playback).value();
  replayer->path_ = path;
  replayer->options_ = options;
  replayer->out_ = out;
  return replayer;
}

Replayer::Found Replayer::next() {
  const Found found = playback_->next();
  if (found == Found::anchor) {
    say_anchor();
    if (const std::string& fields = playback_->skipped_fields(); !fields.empty())
      say("this build does not have these fields of the anchor, and ignores them: " + explain::visible(fields));
    resumes_at_ = {};
    dialogue_.on_anchor(*playback_->replica(), {wall_now(), playback_->now(), playback_->events()});
    begin_checking();
  }
  const auto text = [this] { return explain::visible(playback_->text()); };
  if (found == Found::note) say("the member noted '" + text() + "': " + place());
  if (found == Found::cut) say("the turns end without a note, by a kill, a gap or a snapshot: " + place());
  if ((found == Found::skipped || found == Found::damage) && !options_.follows) omissions_.push_back(playback_->text());
  if (found == Found::skipped) say("skipped " + text());
  if (found == Found::damage) {
    ++damages_;
    say("damage after event " + std::to_string(event_) + ": " + text());
  }
  return found;
}

void Replayer::check_with(RecordedClusterOracle& cluster, std::uint64_t source) {
  if (options_.skips_oracles) return;
  cluster_ = &cluster;
  source_ = source;
  if (has_begun()) begin_checking();
}

void Replayer::begin_checking() {
  if (cluster_ == nullptr || finding_) return;
  end_checking();
  oracles_.emplace(*playback_->replica(), dialogue_,
                   explain::TracePoint{wall_now(), playback_->now(), playback_->events()}, *cluster_, source_,
                   playback_->disk());
  if (!oracles_->status()) end_checking();
}

void Replayer::end_checking() {
  if (oracles_ && !oracles_->status()) {
    say("the oracles skip turns after event " + std::to_string(event_) + ": " + oracles_->status().error().message());
    resumes_at_ = playback_->now() + Duration::seconds(10);
  }
  checked_ = checked();
  oracles_.reset();
}

void Replayer::resume_checking() {
  finding_.reset();
  difference_.reset();
  // Each beginning reads the whole store.
  resumes_at_ = playback_->now() + Duration::seconds(1);
}

void Replayer::check(const Effects& effects, const explain::TracePoint& first) {
  if (cluster_ == nullptr || finding_) return;
  if (!oracles_) {
    if (first.now < resumes_at_ || !playback_->replica()->can_be_saved()) return;
    dialogue_.on_anchor(*playback_->replica(), {first.wall, first.now, event_});
    return begin_checking();
  }
  finding_ = oracles_->on_turn(playback_->turn().inputs, effects, first);
  if (finding_ || !oracles_->status()) end_checking();
  if (!finding_) return;
  finding_->text = explain::visible_lines(finding_->text);
  const std::string event = std::to_string(event_);
  say("violation of " + oracle_text(finding_->oracle) + " on " + explain::shown(playback_->head().name) + " at " +
      explain::wall_text(playback_->wall_now()) + ", event " + event + ":\n  " + finding_->text +
      // A follower's numbers mean nothing to another replay, which begins at another anchor.
      (options_.follows
           ? ""
           : "\n  stop there: gdb -ex run --args metastore-sim replay " + shell_word(path_) + " --break " + event));
}

void Replayer::say_checked() const {
  if (!oracles_) return;
  say("the oracles pass on " + explain::shown(playback_->head().name) +
      ": entries=" + std::to_string(checked().entries) + " replies=" + std::to_string(checked().replies) +
      " watch_events=" + std::to_string(checked().events));
}

std::string Replayer::why_not_compared() const {
  if (cluster_ == nullptr) return "the oracles are off";
  if (cluster_->is_compared(source_)) return "";
  if (playback_->replica()->config().is_redacted) return "its trace is redacted, so only revisions can be compared";
  return "no other unredacted trace shows its cluster at the same log index";
}

void Replayer::say_anchor() {
  const recorder::TraceHead& head = playback_->head();
  if (!began_) began_ = head.wall_now;
  say("anchor of " + explain::visible(head.name) + " (" + raft::describe(head.member) + "), run " +
      std::to_string(head.incarnation.value()) + ", revision " + std::to_string(head.revision.value()) + ", " +
      explain::wall_text(head.wall_now) + (playback_->replica()->config().is_redacted ? ", redacted" : ""));
  if (head.build == recorder::build_id()) return;
  say("it was recorded by " + recorder::build_text(head.build) + ", and this is " + std::string(recorder::build_id()) +
      ": turns may differ");
}

Effects Replayer::step(std::uint64_t last_event) {
  const recorder::Turn& turn = playback_->turn();
  const bool prints = options_.is_trace_wanted && out_ != nullptr;
  Replica& replica = *playback_->replica();
  Effects effects;
  event_ = playback_->first_event() - 1;
  for (const Input& input : turn.inputs) {
    if (event_ >= last_event) return effects;
    if (++event_ % events_between_progress == 0 && !options_.follows)
      std::fprintf(stderr, "%s, %s\n", place().c_str(), playback_->progress().c_str());
    if (prints) print("event " + std::to_string(event_) + ": " + explain::input_text(input, replica));
    if (event_ == options_.break_event) std::raise(SIGTRAP);
    replica.step(input, effects);
  }
  ++turns_;
  const explain::TracePoint first{wall_now(), playback_->now(), playback_->first_event()};
  dialogue_.on_turn(replica, turn.inputs, effects, first);
  const bool turn_differs = turn.is_finished && recorder::digest_of(effects) != turn.digest;
  const bool is_first_difference = turn_differs && !differs();
  if (turn_differs) playback_->skip_to_next_anchor();
  if (is_first_difference) {
    difference_ = here();
    say("turn " + std::to_string(turns_) + " is the first whose effects differ from the recorded ones. Here it was:");
    std::uint64_t number = playback_->first_event();
    for (const Input& input : turn.inputs)
      print("event " + std::to_string(number++) + ": " + explain::input_text(input, replica));
  }
  if (prints || is_first_difference) print(explain::effects_text(effects, dialogue_));
  if (!turn.is_finished) say("the member failed in turn " + std::to_string(turns_) + ", and this build completes it");
  check(effects, first);
  return effects;
}

Duration Replayer::elapsed() const {
  return began_ ? Duration::nanoseconds(playback_->wall_now().unix_nanoseconds - began_->unix_nanoseconds) : Duration();
}

ResultLine Replayer::verdict() const {
  if (finding_)
    return ResultLine("VIOLATED").word("oracle", oracle_code(finding_->oracle)).detail("message", finding_->text, "");
  return ResultLine(differs() ? "DIFFERS" : damages_ > 0 ? "DAMAGED" : has_begun() ? "BIT-EXACT" : "NO-ANCHOR");
}

ResultLine Replayer::placed_verdict() const {
  return with_place(verdict(), finding_ ? here() : difference_.value_or(here()));
}

ResultLine Replayer::with_place(ResultLine line, const Place& place) const {
  const std::string& name = playback_->head().name;
  line.detail("member", name, " member=" + explain::visible(name))
      .count("turns", place.turns)
      .count("event", place.event);
  return line.word("at", seconds_text(Instant() + std::max(place.elapsed, Duration())));
}

void Replayer::say_result(const ResultLine& line) const {
  options_.writes_json ? print_result(line.json.line()) : say(line.text);
}

void Replayer::say(const std::string& line) const {
  if (out_ != nullptr) std::fprintf(out_, "%s\n", line.c_str());
}

void Replayer::print(std::string_view lines) const {
  const std::string prefix = explain::wall_text(wall_now()) + " " + explain::visible(playback_->head().name) + " > ";
  while (!lines.empty()) {
    const std::string_view line = lines.substr(0, lines.find('\n'));
    lines.remove_prefix(std::min(lines.size(), line.size() + 1));
    say(prefix + std::string(line));
  }
}

}  // namespace metastore::sim
