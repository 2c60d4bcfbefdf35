#include "sim/oracles/lock/recipe_steps.h"

#include <string>
#include <utility>

#include "api/locks/lock_service.h"
#include "sim/oracles/lock/locks.h"
#include "sim/transport/wire.h"

namespace metastore::sim {

void RecipeSteps::on_request(const ClientRequest& request, Instant now) {
  if (request.id < api::first_recipe_step) return;
  if (request.method != kv::Method::txn && request.method != kv::Method::delete_range) return;
  auto decoded = decode_request(request.method, request.message.view());
  if (!decoded) return;
  Operation& operation = history_.begin(first_service_client + member_, member_, std::move(*decoded), now);
  open_.emplace(request.id, &operation);
  durability_.on_invoked(operation);
}

void RecipeSteps::on_turn(const Effects& effects, Instant now) {
  for (const Reply& reply : effects.replies) on_reply(reply, now);
  for (const Chunk& chunk : effects.chunks) {
    if (!open_.contains(chunk.id)) continue;
    for (const Bytes& part : chunk.parts) arriving_[chunk.id] += part.view();
  }
  for (const StreamEnd& end : effects.stream_ends) {
    const auto message = arriving_.extract(end.id);
    if (message.empty()) continue;
    on_reply(end.error ? Reply{end.id, *end.error} : Reply{end.id, Bytes::copy_of(message.mapped())}, now);
  }
}

void RecipeSteps::on_reply(const Reply& reply, Instant now) {
  const auto step = open_.extract(reply.id);
  if (step.empty()) return;
  Operation& operation = *step.mapped();
  if (const auto* error = get_if<ErrorCode>(&reply.result)) {
    history_.end_failed(operation, std::string(text(*error)), now);
  } else if (auto response = decode_response(operation.request, get_as<Bytes>(reply.result).view())) {
    history_.end_done(operation, std::move(*response), now);
  } else {
    return verdict_.fail({Oracle::valid_protocol, now, "a response cannot be decoded: " + describe(operation)});
  }
  verdict_.take(durability_.on_returned(operation));
}

void RecipeSteps::on_down(Instant now) {
  arriving_.clear();
  for (const auto& [id, operation] : std::exchange(open_, {})) history_.end_failed(*operation, "", now);
}

}  // namespace metastore::sim
