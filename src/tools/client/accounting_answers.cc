#include "tools/client/accounting_answers.h"

#include <algorithm>
#include <set>

#include "core/base/integer.h"
#include "core/base/text.h"
#include "core/base/urls.h"

namespace metastore::tools {

const Json& member_of(const Json& object, const char* name) {
  static const Json none;
  const auto found = object.find(name);
  return found == object.end() ? none : *found;
}

std::uint64_t number_of(const Json& object, const char* name) {
  const Json& value = member_of(object, name);
  return value.is_number_unsigned() ? value.get<std::uint64_t>() : 0;
}

std::string text_of(const Json& value) { return value.is_string() ? value.get<std::string>() : ""; }

std::string text_of(const Json& object, const char* name) { return text_of(member_of(object, name)); }

Json parsed(const EndpointAnswer& answer) {
  return Json::parse(answer.answer.body, [](int depth, Json::parse_event_t, Json&) { return depth < 16; }, false);
}

std::string printable(std::string_view text) {
  std::string bytes;
  while (!text.empty()) {
    const int byte = text[0] == '%' ? to_integer<std::uint8_t>(text.substr(1, 2), 16).value_or(0) : 0;
    bytes += byte >= 0x80 ? static_cast<char>(byte) : text[0];
    text.remove_prefix(byte >= 0x80 ? 3 : 1);
  }
  std::string shown;
  for (std::string_view rest = bytes; !rest.empty();) {
    const Character character = first_character(rest);
    const std::string_view own = rest.substr(0, character.size);
    shown += character.is_visible() ? std::string(own) : url_encoded(own);
    rest.remove_prefix(character.size);
  }
  return shown;
}

std::string name_of(const Json& page, const std::string& id) {
  for (const Json& member : member_of(cluster_of(page), "members")) {
    if (text_of(member, "id") == id && !text_of(member, "name").empty()) return text_of(member, "name");
  }
  return id;
}

std::string failure_of(const EndpointAnswer& answer) {
  const Json page = parsed(answer);
  const int status = answer.answer.status;
  if (status == 200 && (page.contains("cluster") || page.contains("children"))) return {};
  std::string why =
      page.contains("message") ? text_of(page, "message") : std::string(trimmed(answer.answer.body.substr(0, 500)));
  if (status == 401 || status == 403) why += "; give --user or --cert of a user with the role root";
  if (status == 200 || status == 404)
    why = "this server has no accounting; it is etcd or an earlier MetaStore, or this is not its client port";
  return printable(answer.endpoint + ": " + why);
}

std::vector<std::string> other_members(const std::vector<EndpointAnswer>& answers) {
  std::vector<Json> pages;
  std::set<std::string> known;
  for (const EndpointAnswer& answer : answers) known.insert(id_of(pages.emplace_back(parsed(answer))));
  std::vector<std::string> urls;
  for (const Json& page : pages) {
    for (const Json& member : member_of(cluster_of(page), "members")) {
      const Json& own = member_of(member, "client_urls");
      if (!known.insert(text_of(member, "id")).second || own.empty()) continue;
      const std::string url = text_of(own.front());
      if (!std::ranges::contains(answers, url, &EndpointAnswer::endpoint)) urls.push_back(url);
    }
  }
  return urls;
}

}  // namespace metastore::tools
