#include "server/logging/log_lines.h"

#include <algorithm>
#include <array>
#include <utility>

#include "core/base/text.h"

namespace metastore::server {
namespace {

/// Clients choose names and keys. A control character or a mark of direction in them could make a line read like
/// another one, so it gets JSON's escape.
void append_visible(std::string& out, std::string_view text) {
  while (!text.empty()) {
    const Character character = first_character(text);
    const std::string_view bytes = text.substr(0, character.size);
    if (character.is_visible()) {
      out += bytes;
    } else {
      const std::string quoted = json_string(bytes, JsonStyle::visible);
      out.append(quoted, 1, quoted.size() - 2);
    }
    text.remove_prefix(character.size);
  }
}

void append_string(std::string& out, std::string_view text) { append_visible(out, json_string(text, JsonStyle::log)); }

/// The last folder and the file name of a path, as in zap's short caller.
std::string_view short_path(std::string_view path) {
  const std::size_t name = path.rfind('/');
  if (name == std::string_view::npos || name == 0) return path;
  const std::size_t folder = path.rfind('/', name - 1);
  return folder == std::string_view::npos ? path : path.substr(folder + 1);
}

std::string_view level_name(LogLevel level) {
  constexpr std::array<std::string_view, 4> names = {"debug", "info", "warn", "error"};
  return names[static_cast<std::size_t>(level)];
}

void append_value(std::string& out, const LogField& field) {
  if (const auto* text = get_if<std::string>(&field.value)) {
    append_string(out, *text);
  } else if (const auto* number = get_if<std::uint64_t>(&field.value)) {
    out += std::to_string(*number);
  } else {
    out += std::to_string(get_as<std::int64_t>(field.value));
  }
}

std::string_view message_of(const LogLine& line) { return line.sentence.empty() ? line.message : line.sentence; }

std::string caller_of(const LogLine& line) {
  return std::string(short_path(line.source.file)) + ":" + std::to_string(line.source.line);
}

void append_console_line(std::string& out, WallTime time, const LogLine& line) {
  append_time(out, time);
  out.append("\t").append(level_name(line.level)).append("\t").append(caller_of(line)).append("\t");
  append_visible(out, message_of(line));
  for (const LogField& field : line.fields) {
    out += &field == &line.fields.front() ? "\t{" : ", ";
    append_string(out, field.key);
    out += ": ";
    append_value(out, field);
  }
  out += line.fields.empty() ? "\n" : "}\n";
}

}  // namespace

void append_log_line(std::string& out, WallTime time, const LogLine& line, LogFormat format) {
  if (format == LogFormat::console) return append_console_line(out, time, line);
  out += "{\"level\":\"";
  out += level_name(line.level);
  out += "\",\"ts\":\"";
  append_time(out, time);
  out += "\",\"caller\":";
  append_string(out, caller_of(line));
  out += ",\"msg\":";
  append_string(out, message_of(line));
  for (const LogField& field : line.fields) {
    out += ',';
    append_string(out, field.key);
    out += ':';
    append_value(out, field);
  }
  out += "}\n";
}

}  // namespace metastore::server
