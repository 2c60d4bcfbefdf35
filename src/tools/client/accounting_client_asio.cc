#include "tools/client/accounting_client_asio.h"

#include <algorithm>
#include <list>

#include "core/base/base64.h"
#include "server/client/blocking_client_asio.h"

namespace metastore::tools {

Status<std::string> AccountingClient::open() {
  TRY(obtain_password(settings_));
  if (!asks_cluster_ && std::ranges::none_of(settings_.endpoints, &Url::is_encrypted)) return Done{};
  return networks_.open_tls(settings_.tls);
}

std::vector<EndpointAnswer> AccountingClient::ask(const std::string& target) {
  server::PageWish wish{target, settings_.token, settings_.dial_timeout, settings_.command_timeout};
  if (!settings_.user.empty())
    wish.authorization = "Basic " + encode_base64(settings_.user + ":" + *settings_.password);
  std::vector<EndpointAnswer> answers = ask(settings_.endpoints, wish);
  if (!asks_cluster_) return answers;
  const bool needs_tls = !wish.authorization.empty() && std::ranges::all_of(settings_.endpoints, &Url::is_encrypted);
  std::vector<Url> others;
  for (const std::string& text : other_members(answers)) {
    const auto url = parse_url(text);
    if (!url) {
      answers.push_back({text, {0, url.error()}});
    } else if (needs_tls && !url.value().is_encrypted()) {
      answers.push_back(
          {text, {0, "the password or token is not sent without TLS, unless --endpoints has such a URL"}});
    } else {
      others.push_back(url.value());
    }
  }
  for (EndpointAnswer& answer : ask(others, wish)) answers.push_back(std::move(answer));
  return answers;
}

std::vector<EndpointAnswer> AccountingClient::ask(const std::vector<Url>& urls, const server::PageWish& wish) {
  net::LoopAsio& loop = networks_.loop();
  net::StopLoop stop(loop);
  std::list<server::PageRequest> requests;
  for (const Url& url : urls) requests.emplace_back(loop, networks_.to(url), url, wish, stop);
  std::vector<EndpointAnswer> answers;
  for (const server::PageRequest& request : requests) {
    while (!request.answer().has_value()) loop.run();
    answers.push_back({to_string(urls[answers.size()]), *request.answer()});
  }
  loop.cancel(stop);
  return answers;
}

}  // namespace metastore::tools
