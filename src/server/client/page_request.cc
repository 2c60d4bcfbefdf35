#include "server/client/page_request.h"

#include <charconv>
#include <utility>

#include "api/http/http_message.h"
#include "api/http/query.h"
#include "core/base/text.h"

namespace metastore::server {
namespace {

/// Above the largest page: a level of the tree with huge keys, all of whose bytes are escaped.
constexpr std::size_t response_bytes_max = 64 << 20;
constexpr std::size_t response_head_bytes_max = 64 << 10;

/// None unless `rest` is a whole body.
std::optional<std::string> joined_chunks(BytesView rest) {
  if (!rest.ends_with("0\r\n\r\n")) return std::nullopt;
  for (std::string body;;) {
    std::size_t size = 0;
    const std::size_t line_end = rest.find("\r\n");
    if (line_end == BytesView::npos || std::from_chars(rest.data(), &rest[line_end], size, 16).ec != std::errc())
      return std::nullopt;
    if (size == 0) return body;
    rest.remove_prefix(line_end + 2);
    if (size > rest.size() || !rest.substr(size).starts_with("\r\n")) return std::nullopt;
    body += rest.substr(0, size);
    rest.remove_prefix(size + 2);
  }
}

}  // namespace

std::string_view PageAnswer::header(std::string_view name) const {
  const std::string start = "\r\n" + std::string(name) + ": ";
  const std::size_t at = head.find(start);
  const std::string_view rest = at == std::string::npos ? "" : std::string_view(head).substr(at + start.size());
  return rest.substr(0, rest.find('\r'));
}

PageRequest::PageRequest(port::Loop& loop, port::Network& network, const Url& url, const PageWish& wish,
                         port::Task& on_end)
    : loop_(loop), on_end_(on_end), answer_timeout_(wish.answer_timeout) {
  request_ = "GET " + wish.target + " HTTP/1.1\r\n";
  request_ += api::header_line("Host", url.is_unix() ? "localhost" : address_text(url.host, url.port));
  // This says that no web page has made the request (api/routes/http_access.h).
  request_ += api::header_line("Sec-Fetch-Site", "none");
  if (!wish.authorization.empty()) request_ += api::header_line("Authorization", wish.authorization);
  if (!wish.body.empty()) request_ += api::header_line("Content-Length", std::to_string(wish.body.size()));
  request_ += "\r\n" + wish.body;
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
  PageAnswer answer{.body = {}, .head = lower_case(BytesView(received_).substr(0, head_end))};
  constexpr std::string_view version = "http/1.1 ";
  const auto status = api::decimal(answer.head.starts_with(version) ? answer.head.substr(version.size(), 3) : "");
  const auto size = api::decimal(answer.header("content-length"));
  const bool is_chunked = answer.header("transfer-encoding") == "chunked";
  if (head_end == std::string::npos || !status || (!size && !is_chunked) ||
      std::cmp_greater(size.value_or(std::ssize(received_)), response_bytes_max)) {
    return end({0, "the answer is not that of a member"});
  }
  const BytesView rest = BytesView(received_).substr(head_end + 4);
  if (size && std::ssize(rest) < *size) return;
  auto body = size ? std::string(rest.substr(0, static_cast<std::size_t>(*size))) : joined_chunks(rest);
  if (!body) return;
  answer.status = static_cast<int>(*status);
  answer.body = *std::move(body);
  end(std::move(answer));
}

void PageRequest::end(PageAnswer answer) {
  if (answer_.has_value()) return;
  answer_ = std::move(answer);
  loop_.run_soon(on_end_);
}

}  // namespace metastore::server
