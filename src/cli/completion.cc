#include "cli/completion.h"

#include <algorithm>

#include "cli/parser.h"

namespace metastore::cli {
namespace {

constexpr std::string_view bash_script = R"sh(# Completion of PROGRAM for bash.
_PROGRAM() {
  # COMP_WORDS is split at = and : too, so the words come from the line.
  local line=${COMP_LINE:0:COMP_POINT} words found
  IFS=$' \t' read -ra words <<<"$line"
  [[ $line != *' ' ]] || words+=('')
  mapfile -t found < <("${1/#\~/$HOME}" __complete "${words[@]:1}" 2>/dev/null)
  COMPREPLY=()
  if [[ ${found[0]-} == / || $line == *[\\\'\"\<\>]* && ${#found[@]} == 0 ]]; then
    compopt -o default
  else
    COMPREPLY=("${found[@]%%:*}")
  fi
}
complete -F _PROGRAM PROGRAM
)sh";

constexpr std::string_view zsh_script = R"sh(#compdef PROGRAM
_PROGRAM() {
  local -a found
  found=(${(f)"$(${~words[1]} __complete "${(@Q)words[2,CURRENT]}" 2>/dev/null)"})
  compset -P 1 '-*='
  if [[ $found[1] == / ]]; then _files; else _describe PROGRAM found; fi
}
# zsh loads this file from fpath at the first completion, or the user sources it.
if [[ $zsh_eval_context[-1] == loadautofunc ]]; then _PROGRAM "$@"; else compdef _PROGRAM PROGRAM; fi
)sh";

std::string candidate_line(std::string_view typed, std::string_view candidate, std::string_view about = {}) {
  if (!candidate.starts_with(typed)) return "";
  const std::string first_sentence(about.substr(0, std::min(about.find(". "), about.size() - 1)));
  return std::string(candidate) + (about.empty() ? "" : ":") + first_sentence + "\n";
}

std::string value_lines(const Program& program, const FlagRow& flag, std::string_view typed) {
  for (const char* path : {"FILE", "DIR", "PATH"}) {
    if (flag.placeholder.contains(path)) return "/\n";
  }
  std::string lines;
  for (const std::string_view one : program.choices(flag)) lines += candidate_line(typed, one);
  return lines;
}

bool can_command_follow(const Program& program, std::vector<std::string_view> words) {
  words.emplace_back("version");
  return !take_command(program, words).name.empty();
}

}  // namespace

std::optional<std::string> completion_script(const Program& program, std::string_view shell) {
  if (shell != "bash" && shell != "zsh") return std::nullopt;
  return program.fill_in(shell == "bash" ? bash_script : zsh_script);
}

std::string completions(const Program& program, std::vector<std::string_view> words) {
  const std::string_view typed = words.back();
  const bool is_flag = typed.starts_with('-');
  // An unfinished word must not select a command, but any flag selects the simulator's `run`.
  words.back() = is_flag ? "-" : "";
  const bool is_topic =
      words[0] == "help" && std::ranges::none_of(words, [](auto word) { return word.starts_with('-'); });
  if (is_topic) words.erase(words.begin());
  const CommandRow& command = take_command(program, words);
  words.pop_back();
  if (!words.empty() && words.back().starts_with('-')) {
    const FlagWord flag(command, words.back());
    if (flag.needs_next_word() && !(is_flag && flag.row->kind == ValueKind::optional_text))
      return value_lines(program, *flag.row, typed);
  }
  std::string lines;
  const std::vector<const CommandRow*> inner = program.commands_in(command);
  if (!is_flag) {
    if (inner.empty() && !is_topic) return value_lines(program, {.placeholder = command.operands}, typed);
    if (command.has_go_syntax && !can_command_follow(program, words)) return "";
    for (const CommandRow* row : inner) lines += candidate_line(typed, row->last_word(), row->summary);
    return lines;
  }
  if (const FlagWord flag(command, typed); flag.row != nullptr && typed.contains('='))
    return value_lines(program, *flag.row, *flag.value);
  for (const FlagRow* row : flags_of(command)) {
    if (!row->help.empty() && (inner.empty() || command.name.empty()))
      lines += candidate_line(typed, "--" + std::string(row->name), row->help);
  }
  return lines + candidate_line(typed, "--help", "Show the help.");
}

}  // namespace metastore::cli
