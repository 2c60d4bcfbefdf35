#include "explain/failed_writes.h"

#include <algorithm>
#include <ranges>

#include "api/calls/store_messages.h"
#include "core/base/overloaded.h"
#include "explain/texts.h"

namespace metastore::explain {
namespace {

constexpr std::size_t shown_comparisons_max = 4;

bool writes(const std::vector<kv::Operation>& operations, const mvcc::KeyRange& keys) {
  const Overloaded writes_one{
      [&](const kv::PutRequest& put) { return keys.contains(put.key); },
      [&](const kv::DeleteRangeRequest& erase) { return overlap(erase.range, keys); },
      [&](const kv::TxnRequest& txn) { return writes(txn.success, keys) || writes(txn.failure, keys); },
      [](const auto&) { return false; }};
  return std::ranges::any_of(operations, [&](const kv::Operation& one) { return visit(writes_one, one.request); });
}

/// Any write as a transaction. Empty for other calls, and for a request that is not valid.
kv::TxnRequest txn_of(const Dialogue::Call& call) {
  const auto read_as = [&](auto request) {
    return kv::read(call.request.view(), request) ? request : decltype(request)();
  };
  if (call.method == kv::Method::put) return {{}, {{read_as(kv::PutRequest())}}, {}};
  if (call.method == kv::Method::delete_range) return {{}, {{read_as(kv::DeleteRangeRequest())}}, {}};
  return call.method == kv::Method::txn ? read_as(kv::TxnRequest()) : kv::TxnRequest();
}

/// "mod_revision of key a = 5".
std::string comparison_text(const kv::Compare& compare) {
  constexpr std::string_view targets[] = {"version", "create_revision", "mod_revision", "value", "lease"};
  constexpr std::string_view signs[] = {"=", ">", "<", "!="};
  const auto name = [](std::span<const std::string_view> names, auto number) {
    const auto at = static_cast<std::size_t>(number);
    return std::string(at < names.size() ? names[at] : "?");
  };
  const bool has_operand = compare.operand_target == compare.target;
  const auto* const bytes = has_operand ? get_if<BytesView>(&compare.operand) : nullptr;
  const auto* const given = has_operand ? get_if<std::int64_t>(&compare.operand) : nullptr;
  const std::int64_t number = given != nullptr ? *given : 0;
  const std::string operand = compare.target == kv::CompareTarget::value   ? shown(bytes != nullptr ? *bytes : "", 64)
                              : compare.target == kv::CompareTarget::lease ? lease_text(number)
                                                                           : std::to_string(number);
  return name(targets, compare.target) + " of " + range_text(compare.range.key, compare.range.end) + " " +
         name(signs, compare.result) + " " + operand;
}

}  // namespace

std::optional<Fact> failed_write(const Scene& scene, const Dialogue::Line& line, const mvcc::KeyRange& keys) {
  const Dialogue::Call& call = *line.call;
  if (line.kind != Dialogue::Line::Kind::answered || (!line.error && call.method != kv::Method::txn))
    return std::nullopt;
  const kv::TxnRequest txn = txn_of(call);
  const std::string author = ", by " + client_text(call) + (call.is_lock_step() ? " (Lock or Election service)" : "");
  JsonFields fields = JsonFields().client(call.user, call.caller);
  if (line.error) {
    if (!writes(txn.success, keys) && !writes(txn.failure, keys)) return std::nullopt;
    const bool is_refused = outcome(*line.error) == Outcome::refused;
    return Fact{scene.at.wall, scene.name, is_refused ? "refused" : "unconfirmed",
                (is_refused ? "refused: " : "failed, but may take effect: ") +
                    request_text(call.method, call.request.view(), brief) + author + ": " +
                    std::string(text(*line.error)),
                fields.text("error", text(*line.error))};
  }
  const auto is_compared = [&](const kv::Compare& compare) { return overlap(compare.range, keys); };
  if (!std::ranges::any_of(txn.compare, is_compared) && !writes(txn.success, keys)) return std::nullopt;
  if (api::view_txn(line.message.view()).has_succeeded) return std::nullopt;
  const std::int64_t revision = api::header_of(line.message.view()).revision;
  std::string asked;
  for (const kv::Compare& compare : txn.compare | std::views::take(shown_comparisons_max))
    asked += (asked.empty() ? "" : " and ") + comparison_text(compare);
  if (txn.compare.size() > shown_comparisons_max)
    asked += " and " + std::to_string(txn.compare.size() - shown_comparisons_max) + " more";
  return Fact{scene.at.wall, scene.name, "comparison_failed",
              "a comparison fails: " + asked + author + "; the response has revision " + std::to_string(revision),
              fields.number("revision", revision)};
}

}  // namespace metastore::explain
