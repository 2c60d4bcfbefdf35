#include "cli/help.h"

#include <algorithm>

#include "cli/absent_flags.h"
#include "core/base/json_text.h"
#include "core/base/limits.h"
#include "core/base/text.h"

namespace metastore::cli {
namespace {

constexpr std::size_t help_columns = 100;
/// A longer term gets a line of its own.
constexpr std::size_t term_columns_max = 28;

/// A term with its meaning. Without a term it is a paragraph, and without a meaning a command line.
struct HelpItem {
  std::string term;
  std::string meaning = {};
};

struct HelpSection {
  std::string_view title;
  std::vector<HelpItem> items = {};
};

std::string usage_line(const Program& program, const CommandRow& command) {
  std::string line = program.name_of(command);
  for (const std::string_view part : {command.operands, command.needs}) line.append(part.empty() ? "" : " ") += part;
  return line + (flags_of(command).empty() ? "" : " [flags]");
}

HelpSection usage_section(const Program& program, const CommandRow& command) {
  if (command.name.empty()) return {"Usage", {{usage_line(program, command)}, {program.name() + " COMMAND ..."}}};
  HelpSection section{"Usage"};
  for (const CommandRow* row : program.commands_in(command)) section.items.push_back({usage_line(program, *row)});
  if (section.items.empty()) section.items.push_back({usage_line(program, command)});
  return section;
}

HelpItem flag_item(const Program& program, const FlagRow& flag) {
  HelpItem item{"--" + std::string(flag.name), std::string(flag.help)};
  if (flag.letter != 0) item.term += std::string(", -") + flag.letter;
  if (!flag.placeholder.empty()) item.term.append(" ") += flag.placeholder;
  if (flag.kind == ValueKind::profile) {
    for (const std::string_view one : program.profiles)
      item.meaning.append(one == program.profiles[0] ? " One of " : " ").append(one) += ',';
    item.meaning.back() = '.';
  }
  if (!flag.initial.empty() && flag.initial != "false") item.meaning.append(" (default: ").append(flag.initial) += ')';
  return item;
}

std::vector<HelpSection> sections_of(const Program& program, const CommandRow& command, bool is_short) {
  HelpSection description{"Description"}, listed{"Commands"}, examples{"Examples"};
  for (const auto paragraph : split(command.details, '\n'))
    description.items.push_back({"", program.fill_in(paragraph)});
  for (const auto line : split(command.examples, '\n')) examples.items.push_back({program.fill_in(line)});
  for (const CommandRow* row : program.commands_in(command)) {
    listed.items.push_back({std::string(row->last_word()), std::string(row->summary)});
    if (command.examples.empty()) examples.items.push_back({program.fill_in(split(row->examples, '\n').front())});
  }
  std::vector<HelpSection> sections = {usage_section(program, command), listed, description, examples, {"Flags"}};
  const auto add = [&](std::span<const FlagRow> flags) {
    for (const FlagRow& flag : flags) {
      if (!flag.title.empty()) sections.push_back({flag.title});
      if (!flag.help.empty()) sections.back().items.push_back(flag_item(program, flag));
    }
  };
  std::ranges::for_each(command.flags, add);
  if (command.has_go_syntax && command.name.empty() && !is_short) add(member_flags());
  std::erase_if(sections, [](const HelpSection& section) { return section.items.empty(); });
  return sections;
}

/// Continues `line` with the words, from the column `indent` on.
std::string wrapped(std::string line, std::string_view words, std::size_t indent) {
  std::string lines;
  if (line.size() + 2 > indent && !line.empty() && !words.empty()) lines = std::exchange(line, "") + "\n";
  for (const std::string_view word : split(words, ' ')) {
    if (line.size() > indent && line.size() + 1 + word.size() > help_columns) lines += std::exchange(line, "") + "\n";
    line.resize(std::max(line.size() + 1, indent), ' ');
    line += word;
  }
  return lines + line + "\n";
}

std::string section_text(const HelpSection& section) {
  std::size_t width = 0;
  for (const HelpItem& item : section.items) width = std::max(width, std::min(item.term.size(), term_columns_max));
  std::string lines = std::string(section.title) + ":\n";
  for (const HelpItem& item : section.items) {
    if (item.term.empty() && &item != section.items.data()) lines += '\n';
    lines += item.term.empty() ? wrapped("", item.meaning, 2) : wrapped("  " + item.term, item.meaning, width + 4);
  }
  return lines;
}

/// \& keeps a leading dot from being a request.
std::string roff_line(std::string_view plain) {
  std::string line = "\\&";
  for (const char c : plain) line += c == '\\' ? "\\e" : c == '-' ? "\\-" : c == '\'' ? "\\(aq" : std::string(1, c);
  return line + "\n";
}

}  // namespace

std::string usage_text(const Program& program, const CommandRow& command) {
  return section_text(usage_section(program, command)) + "See '" + program.name_of(command) + " --help'.\n";
}

std::string help_text(const Program& program, const CommandRow& command, bool is_short) {
  std::string lines = std::string(command.summary) + "\n";
  for (const HelpSection& section : sections_of(program, command, is_short)) lines += "\n" + section_text(section);
  return lines;
}

std::string manual_page(const Program& program) {
  std::string page = ".TH " + program.name() + " 1\n.nh\n.ad l\n.SH NAME\n" + program.name() + " \\- ";
  for (const CommandRow* command : program.commands()) {
    if (!command->name.empty()) page += ".SH " + roff_line(program.name_of(*command));
    page += roff_line(command->summary);
    for (const HelpSection& section : sections_of(program, *command, false)) {
      page += (command->name.empty() ? ".SH " : ".SS ") + roff_line(section.title);
      for (const auto& [term, meaning] : section.items) {
        page += term.empty()      ? ".PP\n" + roff_line(meaning)
                : meaning.empty() ? ".EX\n" + roff_line(term) + ".EE\n"
                                  : ".TP\n.B " + roff_line(term) + roff_line(meaning);
      }
    }
  }
  const Program other{program.home == Home::server ? Home::simulator : Home::server};
  return page + ".SH See also\n.BR " + other.name() + " (1),\n.BR etcdctl (1)\n";
}

std::string table_json(const Program& program) {
  JsonText json;
  json.table("commands", program.commands(), [&](const CommandRow* command) {
    json.string("name", program.name_of(*command)).string("summary", command->summary);
    json.strings("examples", split(program.fill_in(command->examples), '\n'));
    json.table("flags", flags_of(*command), [&](const FlagRow* flag) {
      json.string("name", flag->name).string("value", flag->placeholder).string("default", flag->initial);
      json.string("help", flag->help).string("begins_section", flag->title);
    });
  });
  if (program.home == Home::simulator) return json.line();
  json.table("former_flags", absent_flags(), [&](const AbsentFlag& flag) {
    // In the order of Absence.
    constexpr std::string_view effects[] = {"ignored", "bootstrap", "refused", "renamed", "gate"};
    json.string("name", flag.flag).string("effect", effects[static_cast<std::size_t>(flag.absence)]);
    json.string("reason", flag.why).string("sets", flag.successor).string("to", flag.successor_value);
  });
  return json.line();
}

std::string limits_text() {
  std::string lines;
  const auto add = [&](const char* start, std::uint64_t value, const char* rest) {
    lines += start + std::to_string(value) + rest;
  };
#define METASTORE_LIMIT_LINE(name, value, unit, reason) add(#name " = ", value, " " unit ": " reason "\n");
  METASTORE_LIMITS(METASTORE_LIMIT_LINE)
#undef METASTORE_LIMIT_LINE
  return lines;
}

}  // namespace metastore::cli
