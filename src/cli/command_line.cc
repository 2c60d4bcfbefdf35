#include "cli/command_line.h"

#include "cli/completion.h"
#include "cli/help.h"
#include "cli/parser.h"
#include "core/base/json_text.h"
#include "core/base/text.h"

namespace metastore::cli {
namespace {

Exit show_version(const Arguments& arguments) {
  std::string lines;
  JsonText json;
  for (const auto& [label, value] : arguments.program.version) {
    lines += std::string(label) + ": " + value + "\n";
    std::string snake_case = lower_case(label);
    std::ranges::replace_if(snake_case, [](char letter) { return letter < 'a'; }, '_');
    json.string(snake_case, value);
  }
  return {0, arguments.writes_json() ? json.line() : lines};
}

Exit show_help(Arguments& arguments) {
  const Program& program = arguments.program;
  std::vector<std::string_view> words(arguments.operands.begin(), arguments.operands.end());
  if (arguments.text("write-out") != "simple") {
    if (!words.empty()) return arguments.refuse("-w man and -w json describe all commands, and take no COMMAND");
    return {0, arguments.writes_json() ? table_json(program) : manual_page(program)};
  }
  Arguments topic{program, &take_command(program, words)};
  return words.empty() ? Exit{0, help_text(program, *topic.command, true)} : refuse_command(topic, words[0]);
}

}  // namespace

Result<Arguments, Exit> read_command_line(const Program& program, std::span<const std::string_view> words,
                                          std::span<const std::string_view> environment) {
  if (words.size() > 1 && words[0] == "__complete")
    return Exit{0, completions(program, {words.begin() + 1, words.end()})};
  Arguments arguments = parse(program, {words.begin(), words.end()}, environment);
  const std::string_view command = arguments.command->name;
  if (arguments.wants_help) return Exit{0, help_text(program, *arguments.command)};
  if (arguments.mistake) return *arguments.mistake;
  if (command == "version" || arguments.is_on("version")) return show_version(arguments);
  if (arguments.is_on("help-limits")) return Exit{0, limits_text()};
  if (command == "help") return show_help(arguments);
  if (command != "completion") return arguments;
  const std::optional<std::string> script = completion_script(program, arguments.operands[0]);
  return script ? Exit{0, *script} : arguments.refuse("the shell must be bash or zsh");
}

}  // namespace metastore::cli
