#include "cli/arguments.h"

#include "core/base/assert.h"

namespace metastore::cli {

std::vector<std::string> Arguments::all(std::string_view name) const {
  ASSERT(is_flag_of_any_command(name));
  std::vector<std::string> values;
  for (const Given& one : given) {
    if (one.name == name) values.push_back(one.value);
  }
  return values;
}

std::string Arguments::text(std::string_view name) const {
  const FlagRow* const row = find_flag(*command, name);
  return has(name) ? all(name).back() : std::string(row == nullptr ? "" : row->initial);
}

std::uint64_t Arguments::number(std::string_view name) const {
  const std::string value = text(name);
  return value.empty() ? 0 : parse_value(find_flag(*command, name)->kind, value).value();
}

std::uint64_t Arguments::number(std::string_view name, std::uint64_t min, std::uint64_t max) {
  const std::uint64_t value = number(name);
  demand(!has(name) || value >= min, name, "at least " + std::to_string(min));
  demand(value <= max, name, "at most " + std::to_string(max));
  return value;
}

Duration Arguments::duration(std::string_view name, std::string_view min, std::string_view max) {
  const Duration value = Duration::nanoseconds(static_cast<std::int64_t>(number(name)));
  demand(!has(name) || (value >= *parse_period(min) && value <= *parse_period(max)), name,
         "from " + std::string(min) + " to " + std::string(max));
  return value;
}

void Arguments::demand(bool holds, std::string_view name, std::string_view wanted) {
  if (!holds) refuse("--" + std::string(name) + " must be " + std::string(wanted));
}

const Exit& Arguments::refuse(const std::string& sentence) {
  const std::string line = program.name() + ": " + sentence + "; see '" + program.name_of(*command) + " --help'\n";
  if (!mistake) mistake = Exit{2, {}, line};
  return *mistake;
}

}  // namespace metastore::cli
