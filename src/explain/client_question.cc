#include "explain/client_question.h"

#include "explain/texts.h"

namespace metastore::explain {

void ClientQuestion::see(const Scene& scene) {
  if (scene.kind != Scene::Kind::end) {
    for (const Dialogue::Line& line : scene.dialogue->lines()) {
      if (is_client(client_, *line.call)) on_line(scene, line);
    }
    return;
  }
  for (auto next = calls_.lower_bound({scene.trace, {}}); next != calls_.end() && next->first.first == scene.trace;)
    end(std::move(calls_.extract(next++).mapped()), scene,
        "is still open when " + scene.name + " " + scene.ending_text);
}

ClientQuestion::Open& ClientQuestion::open(const Scene& scene, const Dialogue::Call& call) {
  const auto [place, is_new] = calls_.try_emplace({scene.trace, call.id});
  if (!is_new) return place->second;
  const std::string asked = !call.is_stream()
                                ? request_text(call.method, call.request.view(), is_brief_ ? brief : in_full)
                            : call.is_older ? "has an open " + std::string(kv::name(call.method)) + " stream"
                                            : "opens a " + std::string(kv::name(call.method)) + " stream";
  return place->second = {
             {call.began.wall, scene.name, call.is_stream() ? "stream" : "call",
              client_text(call) + (call.is_lock_step() ? " (Lock or Election service)" : "") + ": " + asked,
              JsonFields().text("method", kv::name(call.method)).client(call.user, call.caller)},
             call.is_stream()};
}

void ClientQuestion::on_line(const Scene& scene, const Dialogue::Line& line) {
  using enum Dialogue::Line::Kind;
  const Dialogue::Call& call = *line.call;
  const Extent extent = is_brief_ ? brief : in_full;
  Open& current = open(scene, call);
  const auto add = [&](std::string_view kind, std::string text) {
    if (window_.contains(scene.at.wall))
      current.fact.details.push_back({scene.at.wall, scene.name, kind, std::move(text)});
  };
  if (line.kind == asked && call.is_stream()) add("asked", request_text(call.method, line.message.view(), extent));
  if (line.kind == watching) add("watching", watch_text(call, *line.watch));
  if (line.kind == told) ++current.responses;
  if (line.kind != answered && line.kind != ended && line.kind != left) return;
  std::string how = line.kind == left ? "is closed by the client or the gateway" : "is ended by the member";
  if (line.error) current.fact.fields.text("error", text(*line.error));
  if (line.kind == ended && line.error) how += ": " + std::string(text(*line.error));
  if (line.kind == answered) {
    const Duration took = scene.at.wall - call.began.wall;
    // The response to a login stands for a token.
    const bool is_login = call.method == kv::Method::authenticate && !line.error;
    how = "gets, after " + span_text(took) + ": " + (is_login ? "ok" : response_text(line, extent));
    current.fact.fields.span("took", took);
  }
  end(std::move(calls_.extract({scene.trace, call.id}).mapped()), scene, how);
}

void ClientQuestion::end(Open open, const Scene& scene, const std::string& how) {
  Fact& fact = open.fact;
  if (!window_.overlaps(fact.at, scene.at.wall)) return;
  if (open.is_stream) {
    fact.details.push_back({scene.at.wall, scene.name, "ended",
                            "after " + count_text(open.responses, "response") + ", the stream " + how,
                            JsonFields().number("responses", open.responses)});
  } else {
    fact.text += "; it " + how;
  }
  facts_.push_back(std::move(fact));
}

std::vector<Fact> ClientQuestion::answer() {
  sort_by_time(facts_);
  return std::move(facts_);
}

}  // namespace metastore::explain
