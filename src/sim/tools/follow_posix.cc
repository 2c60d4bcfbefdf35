// `replay --follow`: checks a running member for as long as it runs. It only reads the member's files: it takes no lock
// and sends no signal.
#include <poll.h>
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
  auto bases = from.bases();
  if (!bases) return bases.error();
  std::erase_if(bases.value(), [&](recorder::FileRange files) { return files.last > playback.number(); });
  const recorder::FileRange wanted{bases.value().size() < 2 ? 0 : bases.value().rbegin()[1].last, playback.number()};
  const auto to = recorder::NewDirectory::create(path);
  if (!to) return to.error();
  // If the member erases records meanwhile, it has written a base by the end.
  port::StorageStatus status = from.copy_records(to.value()->files());
  if (status) status = from.copy_turns(to.value()->files(), wanted);
  return status ? to.value()->complete() : status;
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
    if (!options_.keep_path.empty()) std::filesystem::create_directories(options_.keep_path, error);
    if (error) return print_error("cannot create --keep-dir " + options_.keep_path + ": " + error.message());
    std::ostringstream former;
    former << std::ifstream(options_.metrics_path).rdbuf();
    figures_ = CheckerFigures(former.str());
    reported_until_ = std::min(figures_.checked_until(), began_);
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
      replayer_ = Replayer::open(path_, options_, stdout,
                                 {recorder::PlaybackMode::Values::on_disk, true, true, figures_.position()});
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
    if (found == anchor || found == skipped) advance(head.wall_now);
    if (found == anchor) phase_ = Phase::checked;
    if (found == note && playback.text() == "stop") phase_ = Phase::stopped;
    const bool ends_run = found == note && playback.text() != "signal" && playback.text() != "corrupt";
    if (found == skipped || found == damage || found == cut || ((ends_run || found == end) && phase_ == Phase::checked))
      phase_ = Phase::skipped;
    if (found == end) {
      checked_ = checked_ + replayer_->checked();
      reported_until_ = figures_.checked_until();
      replayer_.reset();
    }
    if (found == waiting || found == end) wait();
  }

  void advance(WallTime time) {
    phase_ == Phase::stopped ? void(figures_.pass_until(time)) : figures_.skip_until(time);
  }

  void wait() {
    lag_ = Duration();
    // The margin leaves room for an anchor that is being written.
    if (phase_ == Phase::skipped && figures_.position() != WallTime())
      advance(tools::wall_clock() - Duration::seconds(5));
    if (is_terminal_) std::fprintf(stderr, "%s\r", summary().c_str());
    ::poll(nullptr, 0, poll_milliseconds);
    if (is_terminal_) std::fputs("\033[K", stderr);
  }

  void step() {
    const WallTime at = replayer_->wall_now();
    lag_ = tools::wall_clock() - at;
    // The member has failed in this turn, and so would this process.
    if (!replayer_->playback().turn().is_finished) return on_violation(Oracle::no_failed_assertion, at);
    const bool was_checking = replayer_->is_checking();
    replayer_->step();
    const std::optional<Oracle> violated = violated_in(*replayer_);
    was_checking && (violated || replayer_->is_checking()) ? figures_.check_until(at) : figures_.skip_until(at);
    if (violated) on_violation(*violated, at);
    // The member's clock may step back later.
    if (at > reported_until_) reported_until_ = {};
  }

  void on_violation(Oracle oracle, WallTime at) {
    figures_.check_until(at);
    if (at > reported_until_) {
      const bool is_failure = oracle == Oracle::no_failed_assertion;
      replayer_->say_result(is_failure ? replayer_->with_place(ResultLine("ASSERTION"))
                                       : replayer_->with_name(replayer_->placed_verdict()));
      figures_.count(oracle);
      has_found_ = true;
      publish();
      // A member that fails keeps its trace itself.
      if (!is_failure) keep(oracle);
    } else {
      say("that was reported before, and is not counted again");
    }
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
  WallTime reported_until_;  ///< A replay that is repeated finds the violations up to this time again.
  Duration lag_;
  std::chrono::steady_clock::time_point publishes_at_;
  std::string last_obstacle_;
  bool can_publish_ = true;
  bool has_found_ = false;
  bool has_build_changed_ = false;
};

}  // namespace

int follow_member(const Options& options) {
  for (const int number : {SIGTERM, SIGINT}) std::signal(number, [](int) { is_asked_to_stop = 1; });
  return Follower(options).run();
}

}  // namespace metastore::sim
