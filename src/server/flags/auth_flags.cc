#include "server/flags/auth_flags.h"

#include <algorithm>
#include <map>
#include <string_view>

#include "core/base/saved_text.h"
#include "core/base/text.h"
#include "core/base/urls.h"
#include "core/base/utf8.h"

namespace metastore::server {
namespace {

bool leaves_mark(const Character& character) {
  constexpr std::uint32_t ideographic_space = 0x3000;
  return character.is_visible() && character.code != ' ' && character.code != ideographic_space;
}

bool is_blank_line(std::string_view line) {
  for (; !line.empty(); line.remove_prefix(first_character(line).size)) {
    if (leaves_mark(first_character(line))) return false;
  }
  return true;
}

}  // namespace

Status<std::string> read_password(std::string_view saved, std::string& password) {
  std::optional<std::string> decoded = decode_saved_text(saved);
  if (!decoded || !is_utf8(*decoded)) return std::string("is not valid text; save it as UTF-8");
  std::ranges::replace(*decoded, '\r', '\n');
  std::vector<std::string_view> lines = split(*decoded, '\n');
  if (lines.size() > 1) std::erase_if(lines, is_blank_line);
  if (lines.size() > 1 || decoded->contains('\0'))
    return std::string("must have one line of text, in UTF-8 or with a byte-order mark");
  if (lines.empty() || trimmed(lines[0]).empty()) return std::string("is empty");
  if (lines[0].size() > 72) return std::string("has more than the 72 bytes that a password may have");
  password = lines[0];
  return Done{};
}

bool has_hidden_characters(std::string_view password) {
  for (; !password.empty(); password.remove_prefix(first_character(password).size)) {
    if (password[0] != ' ' && !leaves_mark(first_character(password))) return true;
  }
  return false;
}

Result<AuthPlan, std::string> auth_of(const Flags& flags, std::vector<std::string>& warnings) {
  AuthPlan plan;
  plan.root_password_file = flags.initial_root_password_file;
  if (flags.bcrypt_cost >= 4 && flags.bcrypt_cost <= 31) {
    plan.bcrypt_cost = flags.bcrypt_cost;
  } else {
    warnings.emplace_back("use default bcrypt cost instead of the invalid given cost; --bcrypt-cost is from 4 to 31");
  }

  const std::string invalid = "--auth-token: auth: invalid auth options: ";
  std::string_view rest = flags.auth_token;
  const auto take_item = [&rest] {
    const std::string_view item(rest.substr(0, rest.find(',')));
    rest.remove_prefix(std::min(rest.size(), item.size() + 1));
    return std::string(item);
  };
  const std::string kind = take_item();
  std::map<std::string, std::string> options;
  while (!rest.empty()) {
    const std::string item = take_item();
    const std::size_t equals = item.find('=');
    if (equals == std::string::npos) return invalid + "'" + item + "' is not NAME=VALUE";
    if (!options.emplace(item.substr(0, equals), item.substr(equals + 1)).second)
      return invalid + item.substr(0, equals) + " is given twice";
  }
  const auto take_option = [&options](const std::string& name) {
    const auto found = options.extract(name);
    return found.empty() ? std::string() : found.mapped();
  };

  if (kind == "jwt") {
    plan.jwt = {take_option("sign-method"), take_option("pub-key"), take_option("priv-key")};
    const std::string ttl = take_option("ttl");
    if (!ttl.empty()) plan.token_ttl = cli::parse_duration(ttl).value_or(Duration());
    if (plan.token_ttl <= Duration()) return invalid + "ttl is a duration such as 5m";
  } else if (kind != "simple" && !kind.empty()) {
    return invalid + "tokens are 'simple' or 'jwt'";
  } else if (flags.auth_token_ttl > 0) {
    // Thirty years are as good as no end, and do not overflow.
    plan.token_ttl =
        Duration::seconds(static_cast<std::int64_t>(std::min<std::uint64_t>(flags.auth_token_ttl, 1'000'000'000)));
  }
  for (const auto& [name, value] : options)
    warnings.push_back("--auth-token: the unknown option " + name + " is ignored");
  return plan;
}

}  // namespace metastore::server
