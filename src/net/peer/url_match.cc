#include "net/peer/url_match.h"

#include <algorithm>
#include <set>
#include <utility>

#include "core/base/text.h"
#include "core/base/urls.h"

namespace metastore::net {
namespace {

UrlMatch match_hosts(const std::string& one, const std::string& other, port::Network* network) {
  if (lower_case(one) == lower_case(other)) return UrlMatch::same;
  // Each machine has its own, so etcd does not resolve it.
  if (one == "localhost" || other == "localhost") return UrlMatch::different;
  if (network == nullptr) return UrlMatch::pending;
  const auto some = network->addresses_of(one);
  const auto others = network->addresses_of(other);
  if (!some || !others) return UrlMatch::pending;
  if (some->empty() || others->empty()) return UrlMatch::unresolved;
  return std::ranges::find_first_of(*some, *others) != some->end() ? UrlMatch::same : UrlMatch::different;
}

UrlMatch match_url(const std::string& one_text, const std::string& other_text, port::Network* network) {
  if (one_text == other_text) return UrlMatch::same;
  const auto one = parse_url(one_text);
  const auto other = parse_url(other_text);
  if (!one || !other || one.value().scheme != other.value().scheme || one.value().port != other.value().port)
    return UrlMatch::different;
  if (one.value().is_unix()) return one.value() == other.value() ? UrlMatch::same : UrlMatch::different;
  return match_hosts(one.value().host, other.value().host, network);
}

/// Whether each of `urls` is among `list`.
UrlMatch find_all(const std::vector<std::string>& urls, const std::vector<std::string>& list, port::Network* network) {
  UrlMatch worst = UrlMatch::same;
  for (const std::string& url : urls) {
    UrlMatch best = std::ranges::contains(list, url) ? UrlMatch::same : UrlMatch::different;
    for (auto listed = list.begin(); listed != list.end() && best != UrlMatch::same; ++listed)
      best = std::max(best, match_url(url, *listed, network));
    worst = std::min(worst, best);
  }
  return worst;
}

}  // namespace

UrlMatch match_urls(const std::vector<std::string>& some, const std::vector<std::string>& others,
                    port::Network* network) {
  if (some.size() != others.size()) return UrlMatch::different;
  const UrlMatch forth = find_all(some, others, network);
  return std::min(forth, find_all(others, some, network));
}

std::vector<std::string> spelling_in(std::span<const Roster> rosters, const std::vector<std::string>& own,
                                     const std::vector<std::string>& foreign, port::Network& network) {
  std::set<std::vector<std::string>> listed;
  for (const Roster& roster : rosters) {
    for (const Peer& peer : roster.peers) {
      std::vector<std::string> urls = peer.urls;
      // Comparing whole strings is a total order.
      std::sort(urls.begin(), urls.end());
      if (urls == own) return own;
      if (std::ranges::find_first_of(urls, foreign) == urls.end()) listed.insert(std::move(urls));
    }
  }
  std::vector<std::vector<std::string>> found;
  bool is_pending = false;
  for (const std::vector<std::string>& urls : listed) {
    const UrlMatch match = match_urls(own, urls, &network);
    if (match == UrlMatch::same) found.push_back(urls);
    is_pending = is_pending || match == UrlMatch::pending;
  }
  return found.size() == 1 && !is_pending ? found.front() : own;
}

}  // namespace metastore::net
