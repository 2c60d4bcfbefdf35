#include "sim/clients/probe.h"

#include <google/protobuf/text_format.h>

#include <algorithm>

#include "core/base/assert.h"
#include "core/kv/fields.h"
#include "core/proto/rpc.pb.h"
#include "sim/oracles/calls/client_refusals.h"
#include "sim/plan/words.h"

namespace metastore::sim {
namespace {

/// Removes the text up to the separator, and returns it.
std::string_view take_until(std::string_view& text, std::string_view separator) {
  const std::string_view first = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(first.size() + separator.size(), text.size()));
  return first;
}

kv::Method method_named(std::string_view name) {
  for (std::size_t number = 0; number < kv::method_count; ++number) {
    if (kv::name(static_cast<kv::Method>(number)) == name) return static_cast<kv::Method>(number);
  }
  UNREACHABLE();
}

/// The calls that the metrics count as started and not as handled.
std::int64_t open_calls_in(std::string_view page) {
  std::int64_t open = 0;
  while (!page.empty()) {
    const std::string_view line = take_until(page, "\n");
    const int sign = line.starts_with("grpc_server_started_total") - line.starts_with("grpc_server_handled_total");
    if (sign != 0) open += sign * parse_integer(line.substr(line.rfind(' ') + 1)).value();
  }
  return open;
}

/// A * in the pattern stands for any text.
bool matches_pattern(std::string_view text, std::string_view pattern) {
  if (!pattern.contains('*')) return text == pattern;
  for (bool is_first = true; pattern.contains('*'); is_first = false) {
    const std::string_view part = take_until(pattern, "*");
    const std::size_t at = text.find(part);
    if (at == std::string_view::npos || (is_first && at > 0)) return false;
    text.remove_prefix(at + part.size());
  }
  return text.ends_with(pattern);
}

}  // namespace

Probe::Probe(ClientTransport& transport, MemberId member, std::string line, CallTerms terms)
    : transport_(transport), member_(member), line_(std::move(line)), terms_(std::move(terms)), expected_(line_) {
  is_eventual_ = line_.contains(" ~> ");
  requests_ = take_until(expected_, is_eventual_ ? " ~> " : " => ");
  const std::string_view name = take_until(requests_, " ");
  if (requests_.starts_with('/')) {
    take_page(name);
  } else {
    method_ = method_named(name);
  }
  terms_.needs_grpc = requests_.ends_with("END") || requests_ == "JUNK";
  send();
}

void Probe::take_page(std::string_view verb) {
  HttpForm& page = terms_.page.emplace(HttpForm{std::string(verb), std::string(take_until(requests_, " ; "))});
  while (!requests_.empty()) {
    const std::string part(take_until(requests_, " ; "));
    part.contains(": ") ? page.headers += part + "\r\n" : page.body = part;
  }
  // Any method whose messages are read as they come.
  if (expected_.ends_with(" ...")) method_ = kv::Method::observe;
}

void Probe::send() {
  answer_.clear();
  sent_at_ = transport_.world().now();
  if (!transport_.is_open()) return;
  call_.emplace(transport_, method_, terms_, reading_);
  std::string_view rest = requests_;
  do {
    const std::string request(take_until(rest, " ; "));
    if (request == "END") return call_->end_requests();
    if (request == "JUNK") return call_->send("\x0a\x7f");
    const auto message = new_request(method_);
    ASSERT(google::protobuf::TextFormat::ParseFromString(request, message.get()));
    call_->send(message->SerializeAsString());
  } while (!rest.empty());
}

std::string Probe::text_of(const std::string& message) {
  if (terms_.page) return message;
  if (method_ == kv::Method::snapshot) return ".";
  const auto response = new_response(method_);
  if (!response->ParseFromString(message)) return "no response";
  std::string text;
  google::protobuf::TextFormat::Printer printer;
  printer.SetSingleLineMode(true);
  printer.PrintToString(*response, &text);
  // This response has only a header, in the place in which most have theirs.
  if (etcdserverpb::DefragmentResponse headed; text.starts_with("header {") && headed.ParseFromString(message)) {
    const etcdserverpb::ResponseHeader& header = headed.header();
    const bool is_whole = header.member_id() == member_.value() && header.cluster_id() != 0 && header.raft_term() != 0;
    // /keys/ tells only the revision.
    if (!is_whole && transport_.plan().http1_percent == 0) return text;
    revision_ = header.revision();
  }
  for (std::size_t at = 0; (at = text.find("header { ")) != std::string::npos;)
    text.erase(at, text.find('}', at) + 2 - at);
  return "{ " + text + "}";
}

void Probe::read() {
  if (has_passed_) return;
  const auto add = [this](const std::string& text) { answer_ += (answer_.empty() || terms_.page ? "" : " ") + text; };
  for (const std::string& message : call_->take_messages()) add(text_of(message));
  if (call_->error()) add(call_->error()->empty() ? "the connection broke" : *call_->error());
  if (terms_.page && terms_.page->target == "/metrics")
    answer_.insert(0, std::to_string(open_calls_in(answer_)) + " calls are open; ");
  if (!call_->fault().empty()) answer_ = call_->fault();
  call_->read_on(true);
  has_passed_ = call_->is_over() != expected_.ends_with(" ...") &&
                matches_pattern(answer_ + (call_->is_over() ? "" : " ..."), expected_);
  if (has_passed_ || !call_->is_over()) return;
  // An automatic compaction may end a backup that pins too much. The oracle calls/whole-responses checks that.
  const bool is_given_up = method_ == kv::Method::snapshot && call_->error() == text(ErrorCode::compacted);
  // A stream that is reset within a message looks like a change of leader.
  const bool is_evicted = method_ == kv::Method::range && call_->error() == text(ErrorCode::leader_changed) &&
                          transport_.has_evicted_since(sent_at_);
  has_failed_ = !is_eventual_ && !is_given_up && !is_evicted && !answer_.contains("etcdserver: too many requests") &&
                !is_about_load(call_->error().value_or(""));
  if (!has_failed_) timer_ = transport_.world().after(transport_.plan().heartbeat_interval, sending_);
}

}  // namespace metastore::sim
