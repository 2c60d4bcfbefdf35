// `replay --follow`: checks a running member for as long as it runs. It only reads the member's files: it takes no lock
// and sends no signal.
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "explain/scene.h"
#include "explain/texts.h"
#include "sim/tools/checker_figures.h"
#include "sim/tools/commands_posix.h"
#include "sim/tools/replayer_posix.h"
#include "sim/tools/results_posix.h"
#include "storage/posix/path_slips_posix.h"
#include "tools/terminal/times_posix.h"

namespace metastore::sim {
namespace {

using recorder::TraceDirectory;

constexpr int build_changed_status = 3;
constexpr int poll_milliseconds = 500;
volatile std::sig_atomic_t is_asked_to_stop = 0;

/// Copies the files up to the current one. It begins one base earlier than it must, because the cause may lie there.
port::StorageStatus copy_trace(const recorder::Playback& playback, const std::string& path) {
  const TraceDirectory& from = playback.directory();
  auto bases = TRY(from.bases());
  std::erase_if(bases, [&](recorder::FileRange files) { return files.last > playback.number(); });
  const recorder::FileRange wanted{bases.size() < 2 ? 0 : bases.rbegin()[1].last, playback.number()};
  const auto to = TRY(recorder::NewDirectory::create(path));
  // If the member erases records meanwhile, it has written a base by the end.
  port::StorageStatus status = from.copy_records(to->files());
  if (status) status = from.copy_turns(to->files(), wanted);
  return status ? to->complete() : status;
}

/// The oracle that the last turn has violated.
std::optional<Oracle> violated_in(const Replayer& replayer) {
  if (replayer.differs()) return Oracle::replays_exactly;
  return replayer.finding() ? std::optional(replayer.finding()->oracle) : std::nullopt;
}

class Follower {
 public:
  explicit Follower(const Options& options) : options_(options) {}

  int run() {
    std::error_code error;
    if (!std::filesystem::is_directory(path_, error)) return print_error(path_ + " is not a directory");
    if (const auto status = storage::check_new_directory(options_.keep_path); !status)
      return print_error("--keep-dir: " + status.error().message());
    if (!options_.keep_path.empty()) std::filesystem::create_directories(options_.keep_path, error);
    if (error) return print_error("cannot create --keep-dir " + options_.keep_path + ": " + error.message());
    std::ostringstream former;
    former << std::ifstream(options_.metrics_path).rdbuf();
    figures_ = CheckerFigures(former.str());
    for (const auto& entry : std::filesystem::directory_iterator(options_.keep_path, error)) {
      if (!entry.path().filename().string().starts_with("kept-violation.partial-")) continue;
      owes_copy_ = true;
      std::filesystem::remove_all(entry, error);
      if (error) return print_error("cannot remove " + entry.path().string() + ": " + error.message());
    }
    if (!publish()) return 2;
    while (is_asked_to_stop == 0 && !has_build_changed_) {
      if (replayer_ != nullptr || open()) take(replayer_->next());
      if (std::chrono::steady_clock::now() >= publishes_at_) publish();
    }
    publish();
    say(summary());
    if (has_build_changed_) say("the member runs another build now; start this command again with that build");
    return has_build_changed_ ? build_changed_status : has_found_ ? 1 : 0;
  }

 private:
  /// What the time since the last turn counts as.
  enum class Phase : std::uint8_t { checked, skipped, stopped };

  bool open() {
    const auto directory = TraceDirectory::open(path_, TraceDirectory::User::observer);
    if (directory) {
      const auto head = recorder::read_head(directory.value().files(), figures_.last_turn().file);
      if (!head || head.value().wall_now != figures_.last_turn().file_began) figures_.forget_last_turn();
      replayer_ = Replayer::open(path_, options_, stdout,
                                 {.values = recorder::PlaybackMode::Values::on_disk,
                                  .may_be_live = true,
                                  .follows = true,
                                  .from_file = figures_.last_turn().file});
    } else if (std::exchange(last_obstacle_, directory.error().message()) != directory.error().message()) {
      say("waiting for a trace: " + last_obstacle_);
    }
    if (replayer_ != nullptr) replayer_->check_with(cluster_.emplace());
    if (replayer_ == nullptr) wait();
    return replayer_ != nullptr;
  }

  void take(Replayer::Found found) {
    using enum Replayer::Found;
    if (found == turn) return step();
    const recorder::Playback& playback = replayer_->playback();
    const recorder::TraceHead& head = playback.opened_head();
    has_build_changed_ = head.build != recorder::build_id() && head.build != head_.build && head.wall_now > began_ &&
                         !head_.build.empty();
    // Other data may have other states at the same log index.
    if (head.data_id != head_.data_id) cluster_.emplace();
    head_ = head;
    if ((found == anchor || found == skipped) && playback.number() > figures_.last_turn().file) advance(head.wall_now);
    if (found == anchor) phase_ = Phase::checked;
    if (found == note && playback.text() == "stop") phase_ = Phase::stopped;
    const bool ends_run = found == note && playback.text() != "signal" && playback.text() != "corrupt";
    if (found == skipped || found == damage || found == cut || ((ends_run || found == end) && phase_ == Phase::checked))
      phase_ = Phase::skipped;
    if (found == end) {
      checked_ = checked_ + replayer_->checked();
      replayer_.reset();
    }
    if (found == waiting || found == end) wait();
  }

  void advance(WallTime time) {
    phase_ == Phase::stopped ? void(figures_.pass_until(time)) : figures_.skip_until(time);
  }

  /// At the end of the trace. A member that has stopped recording is gone, oversleeps, or still writes to its log.
  bool is_member_idle(WallTime now) const {
    constexpr Duration margin = Duration::seconds(5);
    if (phase_ != Phase::checked || !replayer_->is_checking() || now - turn_seen_at_ - margin > sleep_) return false;
    const TraceDirectory& trace = replayer_->playback().directory();
    if (!trace.is_held()) return false;
    std::error_code error;
    for (const auto& entry : std::filesystem::directory_iterator(trace.log_files().full_path(""), error)) {
      struct stat status{};
      if (entry.path().extension() != ".wal" || ::stat(entry.path().c_str(), &status) != 0) continue;
      if (WallTime{status.st_mtime * 1'000'000'000} - turn_seen_at_ > margin) return false;
    }
    return true;
  }

  void wait() {
    lag_ = Duration();
    if (const WallTime now = tools::wall_clock(); is_member_idle(now)) figures_.on_idle(now);
    // The margin leaves room for an anchor that is being written.
    if (phase_ == Phase::skipped && figures_.position() != WallTime())
      advance(tools::wall_clock() - Duration::seconds(5));
    if (is_terminal_) std::fprintf(stderr, "%s\r", summary().c_str());
    ::poll(nullptr, 0, poll_milliseconds);
    if (is_terminal_) std::fputs("\033[K", stderr);
  }

  void step() {
    const WallTime at = replayer_->wall_now();
    const recorder::Playback& playback = replayer_->playback();
    const TracePosition turn{playback.number(), playback.head().wall_now, playback.run_turns()};
    const bool is_new = figures_.is_new(turn);
    const WallTime now = tools::wall_clock();
    lag_ = now - at;
    turn_seen_at_ = is_new ? now : at;
    const bool was_checking = replayer_->is_checking();
    // If the member has failed in this turn, so would this process.
    std::optional<Oracle> violated = Oracle::no_failed_assertion;
    if (playback.turn().is_finished) {
      sleep_ = replayer_->step().wake_at - playback.now();
      violated = violated_in(*replayer_);
    }
    if (is_new) figures_.on_turn(turn, at, violated || (was_checking && replayer_->is_checking()));
    if (violated) on_violation(*violated, is_new);
  }

  void on_violation(Oracle oracle, bool is_new) {
    const bool is_failure = oracle == Oracle::no_failed_assertion;
    if (is_new) {
      replayer_->say_result(is_failure ? replayer_->with_place(ResultLine("ASSERTION"))
                                       : replayer_->with_name(replayer_->placed_verdict()));
      figures_.count(oracle);
      has_found_ = true;
      publish();
    } else {
      say("that was reported before, and is not counted again");
    }
    // A member that fails keeps its trace itself.
    if (!is_failure && (is_new || std::exchange(owes_copy_, false))) keep(oracle);
    replayer_->resume_checking();
    cluster_.emplace();
  }

  void keep(Oracle oracle) {
    if (options_.keep_path.empty())
      return say("no trace is kept without --keep-dir; send the member SIGUSR1 to get one");
    const std::string path = storage::path_in(options_.keep_path, "kept-violation");
    if (::access(path.c_str(), F_OK) == 0) return say("the trace of an earlier violation is kept in " + path);
    if (const auto status = copy_trace(replayer_->playback(), path); !status)
      return say("failed to keep the trace: " + status.error().message());
    say("kept the trace in " + path + "; replaying the copy");
    say(reproduces(path, oracle)
            ? "the copy reproduces it. Make a test of it with: metastore-sim shrink " + shell_word(path)
            : "the copy does not reproduce it; see: metastore replay " + shell_word(path));
  }

  bool reproduces(const std::string& path, Oracle oracle) {
    RecordedClusterOracle cluster;
    const auto copy = Replayer::open(path, options_, nullptr, {recorder::PlaybackMode::Values::on_disk});
    if (copy == nullptr) return false;
    copy->check_with(cluster);
    for (auto found = copy->next(); found != Replayer::Found::end && !violated_in(*copy); found = copy->next()) {
      if (found == Replayer::Found::turn && copy->playback().turn().is_finished) copy->step();
      if (std::chrono::steady_clock::now() >= publishes_at_) publish();
    }
    return violated_in(*copy) == oracle;
  }

  std::string summary() const {
    const RecordingOracles::Checked all = replayer_ != nullptr ? checked_ + replayer_->checked() : checked_;
    const WallTime until = figures_.checked_until();
    return "checked " + (until == WallTime() ? "nothing" : "to " + explain::wall_text(until).substr(11, 8)) + ": " +
           std::to_string(all.replies) + " responses, " + std::to_string(all.events) + " events, " +
           explain::count_text(figures_.violations(), "violation") + ", " + explain::span_text(figures_.skipped()) +
           " skipped";
  }

  /// The exporter never sees half a file. If this fails, the file's age raises an alert.
  bool publish() {
    publishes_at_ = std::chrono::steady_clock::now() + std::chrono::seconds(1);
    if (is_terminal_ && lag_ > Duration::seconds(5)) std::fprintf(stderr, "\033[K%s\r", summary().c_str());
    if (options_.metrics_path.empty()) return true;
    const std::string partial = options_.metrics_path + ".partial";
    std::ofstream file(partial);
    file << figures_.text(head_.name, tools::wall_clock(), lag_);
    file.close();
    const bool is_written = file && std::rename(partial.c_str(), options_.metrics_path.c_str()) == 0;
    if (std::exchange(can_publish_, is_written) && !is_written)
      print_error("cannot write --metrics-file " + options_.metrics_path + ": " + std::strerror(errno));
    return is_written;
  }

  static void say(const std::string& line) { std::puts(line.c_str()); }

  const Options& options_;
  const std::string path_ = options_.traces[0];
  const WallTime began_ = tools::wall_clock();
  const bool is_terminal_ = ::isatty(STDERR_FILENO) == 1;
  std::optional<RecordedClusterOracle> cluster_;
  std::unique_ptr<Replayer> replayer_;
  RecordingOracles::Checked checked_;  ///< By former replayers.
  recorder::TraceHead head_;
  Phase phase_ = Phase::skipped;
  CheckerFigures figures_;
  WallTime turn_seen_at_;
  Duration sleep_;  ///< The longest time from the last turn to the next.
  Duration lag_;
  std::chrono::steady_clock::time_point publishes_at_;
  std::string last_obstacle_;
  bool can_publish_ = true;
  bool owes_copy_ = false;  ///< The former process was killed while it kept a trace.
  bool has_found_ = false;
  bool has_build_changed_ = false;
};

}  // namespace

int follow_member(const Options& options) {
  for (const int number : {SIGTERM, SIGINT}) std::signal(number, [](int) { is_asked_to_stop = 1; });
  return Follower(options).run();
}

}  // namespace metastore::sim
