#include "cli/parser.h"

#include <algorithm>
#include <string>

#include "cli/absent_flags.h"
#include "cli/help.h"
#include "cli/suggestion.h"
#include "core/base/saved_text.h"
#include "core/base/text.h"

namespace metastore::cli {
namespace {

bool is_flag_word(std::string_view word) { return word.size() > 1 && word[0] == '-'; }
bool is_help_word(std::string_view word) {
  return word == "--help" || word == "-help" || word == "-h" || word == "--h";
}
std::string in_quotes(std::string_view word) { return "\"" + to_notation(word) + "\""; }

/// As in etcdctl, --help, -w and the connection flags may stand before the command. A member's flag never does.
bool is_global(const FlagWord& flag, std::string_view word) {
  if (flag.row == nullptr) return is_help_word(word);
  return flag.row->prefix == "ETCDCTL_" || (flag.row->name == "write-out" && word != "-wal-dir");
}

/// "a, b or c"
std::string alternatives(const std::vector<std::string_view>& words) {
  std::string list;
  for (std::size_t i = 0; i < words.size(); ++i)
    list.append(i == 0 ? "" : i + 1 < words.size() ? ", " : " or ") += words[i];
  return list;
}

/// Outside a group it looks at all commands of both programs, so "restore" finds "snapshot restore".
Suggestion suggest_command(const Arguments& group, std::string_view word) {
  Suggestion suggestion(word);
  for (const Program& program : {group.program, Program{Home::server}, Program{Home::simulator}}) {
    for (const CommandRow* row :
         group.command->name.empty() ? program.commands() : program.commands_in(*group.command)) {
      // A command of the other program must be spelled right.
      if (!row->name.empty() && (program.home == group.program.home || row->last_word() == word))
        suggestion.consider(row->last_word(), "'" + program.name_of(*row) + "'");
    }
  }
  return suggestion;
}

/// Empty unless `word` is one of etcdctl's commands.
std::string etcdctl_advice(std::string_view word) {
  constexpr std::string_view of_etcdctl[] = {"alarm", "auth",        "check",  "compact",     "compaction", "defrag",
                                             "del",   "downgrade",   "elect",  "endpoint",    "get",        "lease",
                                             "lock",  "make-mirror", "member", "move-leader", "put",        "role",
                                             "txn",   "user",        "watch"};
  if (!std::ranges::contains(of_etcdctl, word)) return {};
  return "metastore is the server. Use etcd's client: 'etcdctl " + std::string(word) + "'.\n";
}

class Parser {
 public:
  explicit Parser(Arguments& arguments) : arguments_(arguments), command_(*arguments.command), name_(command_.name) {}

  void read_words(std::span<const std::string_view> words) {
    rest_ = words;
    bool are_flags_over = false;
    // Go stops at the first mistake. Elsewhere, a later --help still counts.
    while (!rest_.empty() && !arguments_.wants_help && !(command_.has_go_syntax && arguments_.mistake)) {
      const std::string_view word = take_word();
      if (are_flags_over || !is_flag_word(word)) {
        read_operand(std::string(word));
      } else if (word == "--") {
        are_flags_over = true;
      } else {
        read_flag(FlagWord(command_, word), word);
      }
    }
  }

  void read_variables(std::span<const std::string_view> environment) {
    // A command that can also read a data directory connects only if its command line says so.
    const auto rows = flags_of(command_);
    if (std::ranges::contains(rows, "data-dir", &FlagRow::name) && !arguments_.has("endpoints")) return;
    for (const FlagRow* row : rows) {
      if (row->prefix != "ETCDCTL_" || arguments_.has(row->name)) continue;
      const std::string variable = variable_of(row->prefix, row->name);
      for (std::string_view setting : environment) {
        if (!setting.starts_with(variable + "=")) continue;
        // A secret that was made from a file may have a byte order mark and a line end.
        setting = without_byte_order_mark(setting.substr(variable.size() + 1));
        setting = setting.substr(0, setting.find_last_not_of("\r\n") + 1);
        if (!setting.empty()) add(*row, variable, setting);
      }
    }
  }

  void require_operands() {
    const std::vector<std::string>& operands = arguments_.operands;
    std::vector<std::string_view> inner;
    for (const CommandRow* row : arguments_.program.commands_in(command_)) inner.push_back(row->last_word());
    const std::size_t wanted = command_.operands.starts_with('[') ? 0 : split(command_.operands, ' ').size();
    const bool repeats = command_.operands.contains("...");
    if (!inner.empty()) {
      operands.empty() ? arguments_.refuse("name a command: " + alternatives(inner))
                       : refuse_command(arguments_, operands[0]);
    } else if (command_.operands.empty() && !operands.empty()) {
      arguments_.refuse(name_ + " takes only flags, but got " + in_quotes(operands[0]));
    } else if (repeats ? operands.size() < wanted : operands.size() != wanted) {
      arguments_.refuse(name_ + " requires " + (repeats ? "at least " : "exactly ") +
                        (wanted == 1 ? "one argument" : std::to_string(wanted) + " arguments") + " (" +
                        std::string(command_.operands) + "), but got " + std::to_string(operands.size()));
    }
  }

  void require_flags() {
    for (const std::string_view word : split(command_.needs.substr(0, command_.needs.find('(')), ' ')) {
      if (!word.starts_with("--") || !arguments_.text(word.substr(2)).empty()) continue;
      const std::string_view help = find_flag(command_, word.substr(2))->help;
      arguments_.refuse(name_ + " needs " + std::string(word) + " (" + std::string(help.substr(0, help.size() - 1)) +
                        ")");
    }
  }

 private:
  std::string_view take_word() { return std::exchange(rest_, rest_.subspan(1)).front(); }

  void read_operand(const std::string& word) {
    if (!command_.has_go_syntax) {
      if (word == "-") arguments_.refuse("'-' does not stand for standard input or output here; give a path");
      arguments_.operands.push_back(word);
    } else if (arguments_.given.empty() && (word == "gateway" || word == "grpc-proxy")) {
      arguments_.mistake = {
          1, {}, "metastore has no command " + word + "; run 'etcd " + word + "' in front of the members\n"};
    } else {
      arguments_.mistake = bad_configuration("'" + word + "' is not a valid flag");
      arguments_.mistake->to_stderr += advice_for_operand(word);
    }
  }

  std::string advice_for_operand(const std::string& word) const {
    if (!arguments_.given.empty() && parse_boolean(word).has_value())
      return "A boolean flag is written --NAME=" + word + ".\n";
    if (std::string advice = etcdctl_advice(word); !advice.empty()) return advice;
    for (const CommandRow* row : arguments_.program.commands_in(command_)) {
      if (row->name == word) return "Write the command before its flags: 'metastore " + word + " ...'.\n";
    }
    return suggest_command(arguments_, word).line();
  }

  void read_flag(const FlagWord& flag, std::string_view word) {
    const auto absent = std::ranges::find(absent_flags(), flag.name, &AbsentFlag::flag);
    if (flag.row != nullptr) {
      read_value(*flag.row, flag);
    } else if (is_help_word(flag.spelling)) {
      arguments_.wants_help = true;
    } else if (command_.has_go_syntax && absent != absent_flags().end()) {
      // The member checks the value, and only if the flag has an effect.
      read_value({ValueKind::text, absent->flag}, flag, absent->is_boolean);
    } else if (flag.name.empty() || flag.name.starts_with('-')) {
      refuse("bad flag syntax: " + to_notation(word));
    } else {
      refuse_unknown(flag);
    }
  }

  void read_value(const FlagRow& row, const FlagWord& flag, bool is_switch = false) {
    const std::string spelling = command_.has_go_syntax ? "-" + std::string(flag.name) : std::string(flag.spelling);
    if (flag.value || is_switch || row.is_boolean()) return add(row, spelling, flag.value.value_or("true"));
    if (row.kind == ValueKind::optional_text && !has_optional_value()) return add(row, spelling, "");
    rest_.empty() ? refuse("flag needs an argument: " + spelling) : add(row, spelling, take_word());
  }

  /// Such a value may begin with one dash, unless it is a valid short flag.
  bool has_optional_value() const {
    if (rest_.empty() || rest_[0].starts_with("--") || is_help_word(rest_[0])) return false;
    if (!is_flag_word(rest_[0])) return true;
    const FlagWord next(command_, rest_[0]);
    return next.row == nullptr || (next.value && !is_allowed(*next.row, *next.value));
  }

  bool is_allowed(const FlagRow& row, std::string_view value) const {
    if (row.kind != ValueKind::choice && row.kind != ValueKind::profile) return parse_value(row.kind, value).ok();
    return std::ranges::contains(arguments_.program.choices(row), value);
  }

  void add(const FlagRow& row, const std::string& spelling, std::string_view value) {
    if (is_allowed(row, value)) {
      arguments_.given.push_back({row.name, std::string(value)});
    } else if (row.name == "write-out") {
      refuse("unsupported output format " + in_quotes(value) + ": " + spelling + " takes " + wanted_by(row));
    } else if (!command_.has_go_syntax) {
      refuse("invalid argument " + in_quotes(value) + " for " + spelling + ": it takes " + wanted_by(row));
    } else {
      refuse((row.is_boolean() ? "invalid boolean value " : "invalid value ") + in_quotes(value) +
                 (row.is_boolean() ? " for " : " for flag ") + spelling + ": " +
                 std::string(parse_value(row.kind, value).error()),
             "It takes " + wanted_by(row) + ".\n");
    }
  }

  std::string wanted_by(const FlagRow& row) const {
    if (row.is_boolean()) return "true or false";
    if (row.kind == ValueKind::size) return "a size such as 512MiB";
    if (row.kind == ValueKind::duration) return "a duration such as 500ms or 1h30m, without days";
    if (row.kind == ValueKind::period || row.kind == ValueKind::seconds) return "a duration such as 90s, 1h30m or 7d";
    if (row.kind == ValueKind::integer) return "a whole number without a unit";
    const std::vector<std::string_view> choices = arguments_.program.choices(row);
    return choices.empty() ? "a whole number without a sign or a unit" : alternatives(choices);
  }

  void refuse_unknown(const FlagWord& flag) {
    Suggestion suggestion(flag.name);
    for (const FlagRow* row : flags_of(command_)) suggestion.consider(row->name, "--" + std::string(row->name));
    suggestion.consider("help", "--help");
    if (find_flag(command_, "write-out") != nullptr) {
      for (const char* in_kubectl : {"o", "output"}) suggestion.consider(in_kubectl, "--write-out");
    }
    if (command_.has_go_syntax)
      return refuse("flag provided but not defined: -" + to_notation(flag.name), suggestion.line());
    const bool is_misplaced = !name_.empty() && is_flag_of_any_command(flag.name);
    refuse((is_misplaced ? name_ + " has no flag " : "unknown flag: ") + to_notation(flag.spelling) +
           suggestion.clause());
  }

  /// Go's sentence keeps a line of its own, and `advice` follows it.
  void refuse(const std::string& sentence, const std::string& advice = "") {
    arguments_.refuse(sentence);
    if (command_.has_go_syntax)
      arguments_.mistake->to_stderr = sentence + "\n" + advice + usage_text(arguments_.program, command_);
  }

  Arguments& arguments_;
  const CommandRow& command_;
  const std::string name_;
  std::span<const std::string_view> rest_;
};

}  // namespace

FlagWord::FlagWord(const CommandRow& command, std::string_view word) : spelling(word.substr(0, word.find('='))) {
  const bool is_long = word.starts_with("--");
  name = spelling.substr(is_long ? 2 : 1);
  if (spelling != word) value = word.substr(spelling.size() + 1);
  if (is_long || (command.has_go_syntax && name.size() > 1)) {
    row = find_flag(command, name);
    return;
  }
  for (const FlagRow* one : flags_of(command)) {
    if (name.starts_with(one->letter)) row = one;
  }
  if (row == nullptr || name.size() == 1) return;
  spelling = word.substr(0, 2);
  value = word.substr(2);
}

const CommandRow& take_command(const Program& program, std::vector<std::string_view>& words) {
  const Program server{Home::server};
  const CommandRow* command = &program.command("");
  for (std::size_t i = 0; i < words.size();) {
    if (is_flag_word(words[i])) {
      // `undo` has all global flags.
      const FlagWord flag(command->name.empty() ? server.command("undo") : *command, words[i]);
      if (command->name.empty() && !is_global(flag, words[i])) break;
      i += flag.needs_next_word() ? 2 : 1;
      continue;
    }
    const std::vector<const CommandRow*> inner = program.commands_in(*command);
    const auto found = std::ranges::find(inner, words[i], &CommandRow::last_word);
    if (found == inner.end()) break;
    command = *found;
    words.erase(words.begin() + static_cast<std::ptrdiff_t>(i));
  }
  const bool means_run = program.home == Home::simulator && command->name.empty() && !words.empty() &&
                         words[0].starts_with('-') && !is_help_word(words[0]) && words[0] != "--version";
  return means_run ? program.command("run") : *command;
}

const Exit& refuse_command(Arguments& group, std::string_view word) {
  return group.refuse("unknown command " + in_quotes(word) + suggest_command(group, word).clause());
}

Arguments parse(const Program& program, std::vector<std::string_view> words,
                std::span<const std::string_view> environment) {
  Arguments arguments{program, &take_command(program, words)};
  Parser parser(arguments);
  // After a mistyped command, its flags are unknown too. The command is the mistake to name.
  const bool is_group = !arguments.command->has_go_syntax && !program.commands_in(*arguments.command).empty();
  if (is_group && !words.empty() && !is_flag_word(words[0])) refuse_command(arguments, words[0]);
  parser.read_words(words);
  if (arguments.command->has_go_syntax || arguments.is_on("version")) return arguments;
  parser.read_variables(environment);
  parser.require_operands();
  parser.require_flags();
  return arguments;
}

}  // namespace metastore::cli
