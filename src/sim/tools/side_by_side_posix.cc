#include "sim/tools/side_by_side_posix.h"

#include <map>

#include "explain/texts.h"
#include "sim/tools/results_posix.h"

namespace metastore::sim {
namespace {

/// Messages line clocks up no better than their own delay.
constexpr Duration clock_error_min = Duration::milliseconds(100);

/// Finds how far the members' wall clocks must be moved so that no entry is acknowledged before it was sent, and no
/// acknowledgement arrives before it was sent.
class ClockShifts {
 public:
  void on_turn(std::size_t trace, const recorder::Playback& playback, const Effects& effects) {
    const std::int64_t now = playback.wall_now().unix_nanoseconds;
    for (const Envelope& sent : effects.messages) see(sent, &Trip::sent, trace, now);
    for (const Input& input : playback.turn().inputs) {
      if (const auto* arrived = get_if<Envelope>(&input.event)) see(*arrived, &Trip::arrived, trace, now);
    }
  }

  /// In nanoseconds. Source: Bellman and Ford, for a system of differences.
  std::vector<std::int64_t> of(std::size_t traces) const {
    std::vector<std::int64_t> shifts(traces);
    for (std::size_t round = 0; round < traces; ++round) {
      for (const auto& [message, trip] : trips_) {
        if (trip.sent.times != 1 || trip.arrived.times != 1) continue;
        std::int64_t& shift = shifts[trip.arrived.trace];
        shift = std::max(shift, trip.sent.at + shifts[trip.sent.trace] + 1 - trip.arrived.at);
      }
    }
    return shifts;
  }

  /// By how much a message still arrives before it was sent: a clock has drifted or jumped.
  Duration misfit(const std::vector<std::int64_t>& shifts) const {
    std::int64_t worst = 0;
    for (const auto& [message, trip] : trips_) {
      if (trip.sent.times != 1 || trip.arrived.times != 1) continue;
      worst = std::max(worst, trip.sent.at + shifts[trip.sent.trace] - trip.arrived.at - shifts[trip.arrived.trace]);
    }
    return Duration::nanoseconds(worst);
  }

 private:
  struct Sighting {
    std::size_t trace = 0;
    std::int64_t at = 0;
    std::uint64_t times = 0;
  };
  struct Trip {
    Sighting sent;
    Sighting arrived;
  };

  void see(const Envelope& envelope, Sighting Trip::* end, std::size_t trace, std::int64_t now) {
    const auto* append = get_if<raft::AppendRequest>(&envelope.message);
    const auto* reply = get_if<raft::AppendReply>(&envelope.message);
    if (reply != nullptr ? !reply->accepted : append == nullptr || append->entries.empty()) return;
    const auto entry = reply != nullptr ? std::pair(reply->term, reply->match_index)
                                        : std::pair(append->term, append->entries.back().index);
    Sighting& sighting = trips_[{envelope.from, envelope.to, entry}].*end;
    sighting = {trace, now, sighting.times + 1};
  }

  std::map<std::tuple<MemberId, MemberId, std::pair<Term, LogIndex>>, Trip> trips_;
};

}  // namespace

std::optional<SideBySide> SideBySide::open(const Options& options, std::FILE* out, const recorder::PlaybackMode& mode) {
  const std::size_t count = options.traces.size();
  ClockShifts clocks;
  for (std::size_t i = 0; i < count && count > 1; ++i) {
    const auto replayer = Replayer::open(options.traces[i], options, nullptr, mode);
    if (replayer == nullptr) return std::nullopt;
    for (auto found = replayer->next(); found != Replayer::Found::end; found = replayer->next()) {
      if (found == Replayer::Found::turn && replayer->playback().turn().is_finished)
        clocks.on_turn(i, replayer->playback(), replayer->step());
    }
  }
  SideBySide all;
  const std::vector<std::int64_t> shifts = clocks.of(count);
  all.clock_error_ = clock_error_min + clocks.misfit(shifts) * static_cast<std::int64_t>(count);
  for (const std::int64_t shift : shifts) {
    const std::string& path = options.traces[all.tracks_.size()];
    Track track{all.tracks_.size() + 1, Replayer::open(path, options, out, mode)};
    if (track.replayer == nullptr) return std::nullopt;
    track.replayer->shift_clock(Duration::nanoseconds(shift));
    std::string why;
    while (!track.replayer->has_begun() && track.found != Replayer::Found::end) {
      track.found = track.replayer->next();
      if (!track.replayer->playback().text().empty()) why = ": " + explain::visible(track.replayer->playback().text());
    }
    if (!track.replayer->has_begun()) {
      print_error(path + " has no usable anchor" + why);
      return std::nullopt;
    }
    all.tracks_.push_back(std::move(track));
  }
  return all;
}

void SideBySide::check() {
  cluster_ = std::make_unique<RecordedClusterOracle>(clock_error_);
  for (const Track& track : tracks_) track.replayer->check_with(*cluster_, track.number);
}

SideBySide::Track* SideBySide::next() {
  if (last_ != nullptr) last_->found = last_->replayer->next();
  last_ = &*std::ranges::min_element(tracks_, {}, [](const Track& track) {
    return std::pair(track.found == Replayer::Found::end, track.replayer->wall_now());
  });
  if (last_->found == Replayer::Found::end) last_ = nullptr;
  return last_;
}

}  // namespace metastore::sim
