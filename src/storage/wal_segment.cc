#include "storage/wal_segment.h"

#include "core/base/integer.h"
#include "core/base/text.h"
#include "core/host/port/remedy.h"

namespace metastore::storage {

namespace {

constexpr std::string_view suffix = ".wal";
constexpr std::size_t digits = 16;

}  // namespace

std::string file_name(const Segment& segment) {
  return hexadecimal(segment.sequence, digits) + "-" + hexadecimal(segment.first_index.value(), digits).append(suffix);
}

std::optional<Segment> parse_segment_name(std::string_view name) {
  if (name.size() <= digits) return std::nullopt;
  const auto number_at = [name](std::size_t at) { return to_integer<std::uint64_t>(name.substr(at, digits), 16); };
  const Segment segment{number_at(0).value_or(0), LogIndex(number_at(digits + 1).value_or(0))};
  return name == file_name(segment) ? std::optional(segment) : std::nullopt;
}

port::StorageResult<std::vector<Segment>> list_segments(port::Files& files, std::string_view directory) {
  const std::vector<std::string> names = TRY(files.list(directory));
  std::vector<Segment> segments;
  for (const std::string& name : names) {
    const std::optional<Segment> segment = parse_segment_name(name);
    if (!segment) continue;
    if (!segments.empty() && segment->sequence != segments.back().sequence + 1) {
      return port::damage_error("the log has a gap: " + path_in(directory, file_name(segments.back())) +
                                " is followed by " + path_in(directory, name));
    }
    segments.push_back(*segment);
  }
  return segments;
}

}  // namespace metastore::storage
