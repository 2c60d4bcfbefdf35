#include "sim/page/report_page.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <vector>

#include "core/base/json_text.h"
#include "sim/page/report_script.h"

namespace metastore::sim {
namespace {

/// Sorts lanes: members first, then the network, the clients, and the watchers and lease clients, each by number.
struct LaneOrder {
  static std::pair<int, std::uint64_t> rank(std::string_view lane) {
    constexpr std::string_view kinds[] = {"member", "network", "surveyor", "client", "watcher", "keeper"};
    const std::size_t space = lane.find(' ');
    const auto kind = std::find(std::begin(kinds), std::end(kinds), lane.substr(0, space));
    std::uint64_t number = 0;
    for (const char digit : lane.substr(space == std::string_view::npos ? lane.size() : space + 1)) {
      number = number * 10 + static_cast<std::uint64_t>(digit - '0');
    }
    return {static_cast<int>(kind - std::begin(kinds)), number};
  }
  bool operator()(const std::string& a, const std::string& b) const { return rank(a) < rank(b); }
};

/// The data that the page's script reads.
class Data {
 public:
  explicit Data(const Diagram& diagram) : diagram_(diagram) {
    for (const Happening& happening : diagram.happenings()) lanes_.emplace(happening.lane, 0);
    for (const Arrow& arrow : diagram.arrows()) {
      lanes_.emplace(arrow.from, 0);
      lanes_.emplace(arrow.to, 0);
    }
    for (const Band& band : diagram.bands()) lanes_.emplace(band.lane, 0);
    std::size_t number = 0;
    for (auto& [lane, place] : lanes_) place = number++;
  }

  std::string json() const {
    JsonText json(JsonStyle::visible);
    json.strings("lanes", std::views::keys(lanes_));
    json.array("moments", diagram_.moments(), [&](const Diagram::Moment& moment) {
      json.row({}, moment.at.nanoseconds(), moment.event, moment.number);
    });
    add_happenings(json);
    json.array("arrows", diagram_.arrows(), [&](const Arrow& arrow) {
      const auto to = arrow.to_moment ? static_cast<std::int64_t>(diagram_.place_of(*arrow.to_moment)) : -1;
      json.row({}, diagram_.place_of(arrow.from_moment), to, lanes_.at(arrow.from), lanes_.at(arrow.to), arrow.text);
    });
    if (diagram_.origin()) add_recording(json);
    return json.object();
  }

 private:
  void add_happenings(JsonText& json) const {
    std::size_t number = 0;
    json.array("landmarks", diagram_.happenings(), [&](const Happening& happening) {
      if (happening.is_landmark) json.number({}, number);
      ++number;
    });
    json.array("happenings", diagram_.happenings(), [&](const Happening& happening) {
      json.array({}, [&] {
        json.number({}, diagram_.place_of(happening.moment)).number({}, lanes_.at(happening.lane));
        json.number({}, static_cast<int>(happening.kind)).string({}, happening.text);
        if (const auto& state = happening.state)
          json.row({}, state->is_up, state->role, state->term, state->leader, state->commit, state->applied,
                   state->revision);
      });
    });
  }

  /// What only the page of recordings has. The origin is in microseconds, which a script's numbers hold exactly.
  void add_recording(JsonText& json) const {
    json.number("origin", diagram_.origin()->unix_nanoseconds / 1'000);
    json.object("labels", [&] {
      for (const auto& [name, label] : diagram_.labels()) json.string(name, label);
    });
    json.array("bands", diagram_.bands(), [&](const Band& band) {
      json.row({}, lanes_.at(band.lane), band.from.nanoseconds(), band.to.nanoseconds());
    });
  }

  const Diagram& diagram_;
  std::map<std::string, std::size_t, LaneOrder> lanes_;
};

}  // namespace

std::string report_page(Diagram& diagram, std::string_view title, std::string_view verdict, std::string_view plan) {
  diagram.thin_out();
  std::string page(report_head);
  JsonText run(JsonStyle::visible);
  run.string("title", title).string("verdict", verdict).string("plan", plan);
  page += "<script>const run = " + run.object() + ";\nconst data = " + Data(diagram).json() + ";\n</script>\n";
  page += report_model;
  page += report_view;
  return page;
}

}  // namespace metastore::sim
