#include "server/top/page_request.h"

#include <utility>

#include "api/http/http_message.h"
#include "api/http/query.h"

namespace metastore::server {
namespace {

/// Above the largest page: a level of the tree with huge keys, all of whose bytes are escaped.
constexpr std::size_t response_bytes_max = 64 << 20;
constexpr std::size_t response_head_bytes_max = 64 << 10;

}  // namespace

PageRequest::PageRequest(port::Loop& loop, port::Network& network, const Url& url, const PageWish& wish,
                         port::Task& on_end)
    : loop_(loop), on_end_(on_end), answer_timeout_(wish.answer_timeout) {
  request_ = "GET " + wish.target + " HTTP/1.1\r\n";
  request_ += api::header_line("Host", url.is_unix() ? "localhost" : address_text(url.host, url.port));
  // This says that no web page has made the request (api/routes/http_access.h).
  request_ += api::header_line("Sec-Fetch-Site", "none");
  if (!wish.authorization.empty()) request_ += api::header_line("Authorization", wish.authorization);
  request_ += "\r\n";
  loop_.run_at(*this, loop_.now() + wish.dial_timeout);
  attempt_ = network.connect(url.host, url.port, *this);
}

void PageRequest::on_connected(std::unique_ptr<port::Connection> connection) {
  connection_ = std::move(connection);
  connection_->set_user(*this);
  connection_->write(std::move(request_));
  loop_.run_at(*this, loop_.now() + answer_timeout_);
}

void PageRequest::on_bytes(BytesView bytes) {
  if (answer_.has_value()) return;
  received_ += bytes;
  const std::size_t head_end = BytesView(received_).substr(0, response_head_bytes_max).find("\r\n\r\n");
  if (head_end == std::string::npos && received_.size() < response_head_bytes_max) return;
  const std::string head = api::lower_case(BytesView(received_).substr(0, head_end));
  const auto number_behind = [&](std::string_view text, char end) {
    const std::size_t at = head.find(text);
    const BytesView rest = at == std::string::npos ? "" : BytesView(head).substr(at + text.size());
    return api::decimal(rest.substr(0, rest.find(end)));
  };
  const auto status = number_behind("http/1.1 ", ' ');
  const auto size = number_behind("\r\ncontent-length: ", '\r');
  if (head_end == std::string::npos || !status || !size || *status > 999 ||
      std::cmp_greater(*size, response_bytes_max)) {
    return end({0, "the answer is not that of a member"});
  }
  const BytesView body = BytesView(received_).substr(head_end + 4, static_cast<std::size_t>(*size));
  if (std::ssize(body) == *size) end({static_cast<int>(*status), std::string(body)});
}

void PageRequest::end(PageAnswer answer) {
  if (answer_.has_value()) return;
  answer_ = std::move(answer);
  loop_.run_soon(on_end_);
}

}  // namespace metastore::server
