#include "sim/page/report_page.h"

#include <algorithm>
#include <map>
#include <vector>

#include "core/base/text.h"
#include "sim/page/report_script.h"

namespace metastore::sim {
namespace {

std::string script_string(BytesView bytes) { return json_string(bytes, JsonStyle::visible); }

std::string json_state(const MemberState& state) {
  return "[" + std::string(state.is_up ? "1" : "0") + "," + script_string(state.role) + "," +
         std::to_string(state.term) + "," + std::to_string(state.leader) + "," + std::to_string(state.commit) + "," +
         std::to_string(state.applied) + "," + std::to_string(state.revision) + "]";
}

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
    std::string out = "{\"lanes\":[";
    for (const auto& [lane, number] : lanes_) out += (number > 0 ? "," : "") + script_string(lane);
    out += "],\n\"moments\":[";
    for (std::size_t i = 0; i < diagram_.moments().size(); ++i) {
      const Diagram::Moment& moment = diagram_.moments()[i];
      out += (i > 0 ? ",\n[" : "\n[") + std::to_string(moment.at.nanoseconds()) + "," + std::to_string(moment.event) +
             "," + std::to_string(moment.number) + "]";
    }
    return out + "],\n" + happenings() + arrows() + recording() + "}";
  }

 private:
  std::string lane(const std::string& name) const { return std::to_string(lanes_.at(name)); }

  std::string place(std::size_t moment) const { return std::to_string(diagram_.place_of(moment)); }

  std::string happenings() const {
    std::string all;
    std::string landmarks;
    std::size_t number = 0;
    for (const Happening& happening : diagram_.happenings()) {
      all += (all.empty() ? "\n[" : ",\n[") + place(happening.moment) + "," + lane(happening.lane) + "," +
             std::to_string(static_cast<int>(happening.kind)) + "," + script_string(happening.text);
      all += happening.state ? "," + json_state(*happening.state) + "]" : "]";
      if (happening.is_landmark) landmarks += (landmarks.empty() ? "" : ",") + std::to_string(number);
      ++number;
    }
    return "\"landmarks\":[" + landmarks + "],\n\"happenings\":[" + all + "],\n";
  }

  std::string arrows() const {
    std::string out;
    for (const Arrow& arrow : diagram_.arrows()) {
      out += (out.empty() ? "\n[" : ",\n[") + place(arrow.from_moment) + "," +
             (arrow.to_moment ? place(*arrow.to_moment) : "-1") + "," + lane(arrow.from) + "," + lane(arrow.to) + "," +
             script_string(arrow.text) + "]";
    }
    return "\"arrows\":[" + out + "]";
  }

  /// What only the page of recordings has. The origin is in microseconds, which a script's numbers hold exactly.
  std::string recording() const {
    if (!diagram_.origin()) return "";
    std::string labels;
    for (const auto& [name, label] : diagram_.labels())
      labels += (labels.empty() ? "\n" : ",\n") + script_string(name) + ":" + script_string(label);
    std::string bands;
    for (const Band& band : diagram_.bands()) {
      bands += (bands.empty() ? "\n[" : ",\n[") + lane(band.lane) + "," + std::to_string(band.from.nanoseconds()) +
               "," + std::to_string(band.to.nanoseconds()) + "]";
    }
    return ",\n\"origin\":" + std::to_string(diagram_.origin()->unix_nanoseconds / 1'000) + ",\"labels\":{" + labels +
           "},\n\"bands\":[" + bands + "]";
  }

  const Diagram& diagram_;
  std::map<std::string, std::size_t, LaneOrder> lanes_;
};

}  // namespace

std::string report_page(Diagram& diagram, std::string_view title, std::string_view verdict, std::string_view plan) {
  diagram.thin_out();
  std::string page(report_head);
  page += "<script>const run = {\"title\":" + script_string(title) + ",\"verdict\":" + script_string(verdict) +
          ",\"plan\":" + script_string(plan) + "};\nconst data = " + Data(diagram).json() + ";\n</script>\n";
  page += report_model;
  page += report_view;
  return page;
}

}  // namespace metastore::sim
