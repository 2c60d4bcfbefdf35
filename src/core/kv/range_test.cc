// Ranges, puts and comparisons of records with a lease.
#include <doctest/doctest.h>

#include <string>

#include "core/kv/applier.h"
#include "core/proto/rpc.pb.h"

namespace metastore::kv::range_test {
namespace {

void put_with_lease(mvcc::Store& store, BytesView key, BytesView value, std::int64_t lease) {
  mvcc::Transaction transaction(store);
  transaction.put(key, value, LeaseId(lease));
  transaction.commit();
}

template <typename Response = etcdserverpb::RangeResponse>
Response answered(Applier& applier, Request::Body request) {
  const Bytes reply = applier.list({Method::range, {}, std::move(request)}, {}).value().whole(applier.store());
  Response response;
  REQUIRE(response.ParseFromArray(reply.data(), static_cast<int>(reply.size())));
  CHECK(response.SerializeAsString() == reply.view());
  return response;
}

TEST_CASE("keys_only omits the values, and not the leases") {
  Applier applier;
  mvcc::Store& store = applier.store();
  put_with_lease(store, "a", "value", -7);
  put_with_lease(store, "b", "", 300);
  put_with_lease(store, "c", std::string(1'000, 'x'), 0);
  RangeRequest request{.range = {"a", "z"}};

  auto all = answered(applier, request);
  CHECK(all.kvs(0).lease() == -7);
  CHECK(all.kvs(2).value().size() == 1'000);

  request.keys_only = true;
  auto keys = answered(applier, request);
  REQUIRE(keys.kvs_size() == 3);
  for (const auto& kv : keys.kvs()) {
    CHECK(kv.value().empty());
    CHECK(kv.version() == 1);
  }
  CHECK(keys.kvs(0).key() == "a");
  CHECK(keys.kvs(0).lease() == -7);
  CHECK(keys.kvs(1).mod_revision() == 3);

  request.sort_target = SortTarget::value;
  auto sorted = answered(applier, request);
  REQUIRE(sorted.kvs_size() == 3);
  CHECK(sorted.kvs(0).key() == "b");
  CHECK(sorted.kvs(0).lease() == 300);
  CHECK(sorted.kvs(1).key() == "a");
  CHECK(sorted.kvs(1).lease() == -7);
  CHECK(sorted.kvs(1).value().empty());
  CHECK(sorted.kvs(2).lease() == 0);
}

TEST_CASE("a put with ignore_lease keeps the previous lease, and any other put drops it") {
  mvcc::Store store;
  lease::Lessor lessor;
  REQUIRE(lessor.grant(LeaseId(7), 10, Instant()).ok());
  Counts counts;
  std::uint64_t work_bytes = 0;
  const State state{store, lessor, counts, work_bytes};
  REQUIRE(put(state, {.key = "a", .value = "1", .lease = 7}).ok());
  REQUIRE(put(state, {.key = "a", .value = "2", .ignore_lease = true}).ok());
  CHECK(store.get("a", store.current_revision()).lease() == LeaseId(7));
  REQUIRE(put(state, {.key = "a", .ignore_value = true, .ignore_lease = true}).ok());
  CHECK(store.get("a", store.current_revision()).value() == "2");
  CHECK(store.get("a", store.current_revision()).lease() == LeaseId(7));
  REQUIRE(put(state, {.key = "a", .ignore_value = true}).ok());
  CHECK(store.get("a", store.current_revision()).lease() == LeaseId());
}

TEST_CASE("a txn compares leases") {
  Applier applier;
  mvcc::Store& store = applier.store();
  put_with_lease(store, "a", "1", 7);
  Compare compare{.target = CompareTarget::lease, .range = {"a", ""}};
  compare.operand = std::int64_t{7};
  compare.operand_target = CompareTarget::lease;
  CHECK(answered<etcdserverpb::TxnResponse>(applier, TxnRequest{.compare = {compare}}).succeeded());
  compare.operand = std::int64_t{8};
  CHECK(!answered<etcdserverpb::TxnResponse>(applier, TxnRequest{.compare = {compare}}).succeeded());
}

}  // namespace
}  // namespace metastore::kv::range_test
