#include "net/search_domains_posix.h"

#include <sys/utsname.h>

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <sstream>
#include <string_view>

namespace metastore::net {

std::string resolver_settings() {
  std::string settings;
  if (utsname host{}; ::uname(&host) == 0) {
    if (const char* dot = std::strchr(host.nodename, '.')) settings.append("search ").append(dot + 1);
  }
  std::ifstream file("/etc/resolv.conf");
  for (std::string line; std::getline(file, line);) settings.append("\n").append(line);
  if (const char* domains = std::getenv("LOCALDOMAIN")) settings.append("\nsearch ").append(domains);
  if (const char* options = std::getenv("RES_OPTIONS")) settings.append("\noptions ").append(options);
  return settings;
}

std::vector<std::string> names_to_ask(const std::string& name, const std::string& settings) {
  constexpr std::string_view dots_option = "ndots:";
  std::vector<std::string> names = {name};
  if (name.ends_with('.')) return names;
  int dots_min = 1;
  std::istringstream lines(settings);
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line.substr(0, line.find_first_of("#;")));
    std::string keyword;
    words >> keyword;
    const bool has_domains = keyword == "search" || keyword == "domain";
    if (has_domains) names.resize(1);
    for (std::string word; words >> word;) {
      if (has_domains && word != ".") names.emplace_back(name).append(".").append(word);
      // A malformed number changes nothing.
      if (keyword == "options" && word.starts_with(dots_option)) {
        std::from_chars(word.data() + dots_option.size(), word.data() + word.size(), dots_min);
      }
    }
  }
  if (std::ranges::count(name, '.') < dots_min) std::ranges::rotate(names, names.begin() + 1);
  return names;
}

}  // namespace metastore::net
