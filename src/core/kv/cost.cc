#include "core/kv/cost.h"

#include <algorithm>

namespace metastore::kv {
namespace {

constexpr std::uint64_t put_base_bytes = 256;
constexpr std::uint64_t lease_bytes = 64;

template <typename Body>
std::uint64_t cost_as_sent(BytesView message) {
  Body body;
  return read(message, body) ? cost(body) : 0;
}

std::uint64_t cost_of(const std::vector<Operation>& operations) {
  std::uint64_t sum = 0;
  for (const Operation& operation : operations) {
    sum += visit([](const auto& request) { return cost(request); }, operation.request);
  }
  return sum;
}

}  // namespace

std::uint64_t cost(const PutRequest& request) { return put_base_bytes + request.key.size() + request.value.size(); }

std::uint64_t cost(const TxnRequest& request) { return std::max(cost_of(request.success), cost_of(request.failure)); }

std::uint64_t cost(const LeaseGrantRequest&) { return lease_bytes; }

std::uint64_t cost(Method method, BytesView message) {
  switch (method) {
    case Method::put:
      return cost_as_sent<PutRequest>(message);
    case Method::txn:
      return cost_as_sent<TxnRequest>(message);
    case Method::lease_grant:
      return cost_as_sent<LeaseGrantRequest>(message);
    default:
      return 0;
  }
}

std::uint64_t rewritten_bytes(const mvcc::Store& store, const PutRequest& request, std::uint64_t bytes_min) {
  if (!request.ignore_value) return 0;
  const mvcc::Record record = store.get(request.key, store.current_revision());
  return std::max<std::uint64_t>(bytes_min, record && record.is_large() ? record.size() : 0);
}

std::uint64_t rewritten_bytes(const mvcc::Store& store, const TxnRequest& request, std::uint64_t bytes_min) {
  std::uint64_t larger = 0;
  for (const std::vector<Operation>* branch : {&request.success, &request.failure}) {
    std::uint64_t sum = 0;
    for (const Operation& operation : *branch)
      sum += visit([&](const auto& body) { return rewritten_bytes(store, body, bytes_min); }, operation.request);
    larger = std::max(larger, sum);
    if (request.compare.empty()) break;
  }
  return larger;
}

std::uint64_t resident_bytes(const Applier& applier, bool has_engine) {
  const mvcc::Values& values = applier.store().values();
  return applier.store().resident_bytes() + applier.lessor().size() * resident_bytes_a_lease +
         (has_engine ? 0 : values.cached_bytes());
}

bool is_filled_by_leases(const Applier& applier) {
  return applier.lessor().size() * resident_bytes_a_lease > resident_bytes(applier, true) / 4;
}

std::uint64_t size_in_use(const Applier& applier) {
  return applier.store().encoded_bytes() + applier.lessor().size() * lease_bytes;
}

}  // namespace metastore::kv
