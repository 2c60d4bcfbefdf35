#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <utility>

#include "api/http/http_message.h"
#include "server/client/page_request.h"

namespace metastore::server {
namespace {

/// Above the largest page: a level of the tree with huge keys, all of whose bytes are escaped.
constexpr std::size_t response_bytes_max = 64 << 20;
/// Beast throws at a header of 64 KiB.
constexpr std::uint32_t response_head_bytes_max = 32 << 10;

}  // namespace

struct PageRequest::Parser : boost::beast::http::response_parser<boost::beast::http::string_body> {};

PageRequest::PageRequest(port::Loop& loop, port::Network& network, const Url& url, const PageWish& wish,
                         port::Task& on_end)
    : loop_(loop), on_end_(on_end), answer_timeout_(wish.answer_timeout), parser_(std::make_unique<Parser>()) {
  parser_->header_limit(response_head_bytes_max);
  parser_->body_limit(response_bytes_max);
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

PageRequest::~PageRequest() { loop_.cancel(*this); }

void PageRequest::on_connected(std::unique_ptr<port::Connection> connection) {
  connection_ = std::move(connection);
  connection_->set_user(*this);
  connection_->write(std::move(request_));
  loop_.run_at(*this, loop_.now() + answer_timeout_);
}

void PageRequest::on_bytes(BytesView bytes) {
  if (answer_.has_value()) return;
  unparsed_ += bytes;
  boost::system::error_code error;
  std::size_t used = 0;
  while (used < unparsed_.size() && !parser_->is_done() && !error)
    used += parser_->put(boost::asio::const_buffer(unparsed_.data() + used, unparsed_.size() - used), error);
  unparsed_.erase(0, used);
  // Beast has no limit for the line before a chunk.
  if ((error && error != boost::beast::http::error::need_more) || unparsed_.size() > response_head_bytes_max)
    return end({0, "the answer is not that of a member"});
  if (!parser_->is_done()) return;
  auto response = parser_->release();
  end({static_cast<int>(response.result_int()), std::move(response.body()),
       std::string(response["X-Etcd-Cluster-ID"])});
}

void PageRequest::end(PageAnswer answer) {
  if (answer_.has_value()) return;
  answer_ = std::move(answer);
  loop_.run_soon(on_end_);
}

}  // namespace metastore::server
