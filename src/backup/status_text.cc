#include "backup/status_text.h"

#include <algorithm>
#include <array>
#include <cstdint>

#include "core/base/text.h"

namespace metastore::backup {
namespace {

using Cells = std::array<std::string, 5>;

/// Such as "2.1 MB" or "57 kB". It rounds as etcdutl does: to tenths, and from 10 on once more, to the even number.
std::string rounded_size(std::uint64_t bytes) {
  std::uint64_t unit = 1'000;
  const char* prefix = "kMGTPE";
  for (; bytes / unit >= 1'000; unit *= 1'000) ++prefix;
  const std::uint64_t tenths = (bytes + unit / 20) / (unit / 10);
  const std::string number = tenths < 100 ? std::to_string(tenths / 10) + "." + std::to_string(tenths % 10)
                                          : std::to_string((tenths + 4 + tenths / 10 % 2) / 10);
  return number + " " + *prefix + "B";
}

std::string table_of(const Cells& cells) {
  const Cells titles = {"HASH", "REVISION", "TOTAL KEYS", "TOTAL SIZE", "VERSION"};
  std::string top, head, middle, row, bottom;
  for (std::size_t i = 0; i < cells.size(); ++i) {
    const std::size_t width = std::max(titles[i].size(), cells[i].size()) + 2;
    std::string rule;
    for (std::size_t column = 0; column < width; ++column) rule += "─";
    const std::size_t spare = width - titles[i].size();
    top += (i == 0 ? "┌" : "┬") + rule;
    head += "│" + std::string(spare / 2, ' ') + titles[i] + std::string(spare - spare / 2, ' ');
    middle += (i == 0 ? "├" : "┼") + rule;
    row += "│" + std::string(width - 1 - cells[i].size(), ' ') + cells[i] + " ";
    bottom += (i == 0 ? "└" : "┴") + rule;
  }
  return top + "┐\n" + head + "│\n" + middle + "┤\n" + row + "│\n" + bottom + "┘\n";
}

}  // namespace

std::string describe(const SnapshotStatus& status, std::string_view format) {
  const std::string hash = std::to_string(status.hash);
  const std::string revision = std::to_string(status.revision.value());
  const std::string keys = std::to_string(status.keys);
  const std::string size = std::to_string(status.size_bytes);
  if (format == "json") {
    JsonText json(JsonStyle::visible);
    json.raw("hash", hash).raw("revision", revision).raw("totalKey", keys).raw("totalSize", size);
    write_members(json.flag("authEnabled", status.is_auth_enabled), "members", status.members);
    return json.string("version", status.version).line();
  }
  if (format == "fields") {
    return "\"Hash\" : " + hash + "\n\"Revision\" : " + revision + "\n\"Keys\" : " + keys + "\n\"Size\" : " + size +
           "\n\"Version\" : " + status.version + "\n";
  }
  const Cells cells = {hexadecimal(status.hash), revision, keys, rounded_size(status.size_bytes), status.version};
  if (format == "table") return table_of(cells);
  std::string line;
  for (const std::string& cell : cells) line += (line.empty() ? "" : ", ") + cell;
  return line + "\n";
}

std::string members_text(const Members& members) {
  std::string text;
  for (const auto& [id, member] : members.all()) {
    text += (text.empty() ? "" : ", ") + (member.name.empty() ? "unstarted" : to_notation(member.name)) + " (" +
            hexadecimal(id.value()) + " at " + to_notation(joined(member.peer_urls)) + ")";
  }
  return text.empty() ? "unknown" : text;
}

void write_members(JsonText& json, std::string_view name, const Members& members) {
  json.table(name, members.all(), [&](const auto& one) {
    json.string("id", hexadecimal(one.first.value())).string("name", one.second.name);
    json.strings("peerURLs", one.second.peer_urls);
  });
}

}  // namespace metastore::backup
