// Compares a listing in slices with one in a single step. Both must give the same bytes, whatever is written in
// between.
#include <doctest/doctest.h>

#include <limits>
#include <string>
#include <vector>

#include "core/base/prng.h"
#include "core/base/scheduler.h"
#include "core/kv/applier.h"
#include "core/proto/rpc.pb.h"

namespace metastore::kv::listing_test {
namespace {

namespace pb = etcdserverpb;

constexpr std::uint64_t unlimited = std::numeric_limits<std::uint64_t>::max();
const Header header{.cluster = ClusterId(9), .member = MemberId(7), .term = Term(2)};

Request request_of(Method method, const pb::RangeRequest& range) {
  return decode(method, Bytes::copy_of(range.SerializeAsString()), Limits()).value();
}

class ChangingStore {
 public:
  explicit ChangingStore(std::uint64_t seed) : prng_(seed, "listings") {
    for (std::uint64_t changes = prng_.below(200); changes > 0; --changes) change();
  }

  void change() {
    mvcc::Transaction transaction(store_);
    const std::string key = draw_key();
    if (prng_.chance(1, 4)) {
      transaction.delete_range({key, prng_.chance(1, 10) ? BytesView("\0", 1) : BytesView()});
    } else {
      transaction.put(key, std::string(prng_.below(40), static_cast<char>('a' + prng_.below(26))),
                      LeaseId(prng_.chance(1, 5) ? prng_.between(1, 9) : 0));
    }
    transaction.commit();
  }

  /// Random changes between two slices. Only records that the listing still reads are not freed.
  void change_between_slices(Revision pinned) {
    while (prng_.chance(1, 3)) change();
    if (prng_.chance(1, 5)) store_.compact(Revision(prng_.between(1, store_.current_revision().value()))).ok();
    store_.compact_some(prng_.below(20), pinned);
  }

  pb::RangeRequest draw(bool for_stream) {
    pb::RangeRequest range;
    range.set_key(prng_.chance(1, 3) ? std::string("k") : draw_key());
    if (prng_.chance(9, 10)) range.set_range_end(prng_.chance(1, 2) ? std::string(1, '\0') : draw_key());
    if (prng_.chance(1, 2)) range.set_limit(prng_.between(1, 30));
    const std::int64_t oldest = std::max<std::int64_t>(1, store_.compact_revision().value());
    if (prng_.chance(1, 3)) range.set_revision(prng_.between(oldest, store_.current_revision().value()));
    range.set_keys_only(prng_.chance(1, 5));
    range.set_count_only(prng_.chance(1, 8));
    range.set_sort_target(static_cast<pb::RangeRequest::SortTarget>(prng_.below(5)));
    if (for_stream) return range;
    range.set_sort_order(static_cast<pb::RangeRequest::SortOrder>(prng_.below(3)));
    const auto some = [&] { return prng_.between(1, store_.current_revision().value() + 1); };
    if (prng_.chance(1, 6)) range.set_min_mod_revision(some());
    if (prng_.chance(1, 6)) range.set_max_mod_revision(some());
    if (prng_.chance(1, 6)) range.set_min_create_revision(some());
    if (prng_.chance(1, 6)) range.set_max_create_revision(some());
    return range;
  }

  /// All parts, each with the announced message size. Their bytes include the shared messages.
  std::vector<Answer::Part> parts(Answer listing) {
    const auto allowance = [&] { return prng_.chance(1, 4) ? prng_.below(500) : prng_.below(5); };
    for (std::uint64_t keys = allowance(); !listing.measure(store_, keys); keys = allowance()) {
      change_between_slices(listing.pinned());
      listing.pause();
    }
    if (prng_.chance(1, 2)) listing.pause();
    std::vector<Answer::Part> parts;
    while (!listing.is_finished()) {
      std::uint64_t keys = allowance();
      Answer::Part part = listing.read(store_, keys, prng_.below(300));
      std::string joined;
      for (const Bytes& piece : part.pieces()) joined += piece.view();
      CHECK(joined.size() == part.size());
      part.bytes = Bytes::copy_of(joined);
      if (!joined.empty()) parts.push_back(std::move(part));
      change_between_slices(listing.pinned());
      if (prng_.chance(1, 2)) listing.pause();
    }
    return parts;
  }

  std::string draw_key() { return "k" + std::to_string(prng_.below(60)); }
  const mvcc::Store& store() const { return store_; }
  Result<Answer> begin(Method method, const pb::RangeRequest& range) {
    return applier_.list(request_of(method, range), header);
  }
  std::string in_one_step(const pb::RangeRequest& range) {
    return std::string(begin(Method::range, range).value().whole(store_).view());
  }

 private:
  Prng prng_;
  Applier applier_{{.small_value_bytes = 3}};
  mvcc::Store& store_ = applier_.store();
};

TEST_CASE("the slices of a listing have the same bytes as the range, for every slice size and during writes") {
  std::uint64_t several = 0;
  std::uint64_t shared = 0;
  for (std::uint64_t seed = 1; seed <= 3'000; ++seed) {
    CAPTURE(seed);
    ChangingStore changing(seed);
    const pb::RangeRequest range = changing.draw(false);
    CAPTURE(range.ShortDebugString());
    const std::string expected = changing.in_one_step(range);
    const auto parts = changing.parts(changing.begin(Method::range, range).value());
    std::string bytes;
    for (std::size_t i = 0; i < parts.size(); ++i) {
      CHECK(parts[i].message_bytes == (i == 0 ? expected.size() : 0));
      bytes += parts[i].bytes.view();
      shared += parts[i].shared.size();
    }
    CHECK(bytes == expected);
    several += parts.size() > 2 ? 1 : 0;
  }
  CHECK(several > 500);
  CHECK(shared > 500);
}

TEST_CASE("a stream's messages together are the unary answer, and only the last one has a header") {
  for (std::uint64_t seed = 1; seed <= 1'000; ++seed) {
    CAPTURE(seed);
    ChangingStore changing(seed);
    pb::RangeRequest range = changing.draw(true);
    const std::string expected = changing.in_one_step(range);
    const auto parts = changing.parts(changing.begin(Method::range_stream, range).value());
    REQUIRE(!parts.empty());
    if (range.count_only()) CHECK(parts.size() == 1);
    pb::RangeStreamResponse sum;
    for (std::size_t i = 0; i < parts.size(); ++i) {
      CHECK(parts[i].message_bytes == parts[i].bytes.size());
      pb::RangeStreamResponse message;
      REQUIRE(message.ParseFromArray(parts[i].bytes.data(), static_cast<int>(parts[i].bytes.size())));
      CHECK(message.range_response().has_header() == (i + 1 == parts.size()));
      if (i + 1 < parts.size()) {
        CHECK(message.range_response().count() == 0);
        CHECK_FALSE(message.range_response().more());
      }
      sum.MergeFrom(message);
    }
    CHECK(sum.range_response().SerializeAsString() == expected);
  }
}

TEST_CASE("a listing of one slice looks at its records only once") {
  Applier applier;
  mvcc::Store& store = applier.store();
  mvcc::Transaction transaction(store);
  for (int i = 0; i < 100; ++i) transaction.put("key" + std::to_string(i), "value", LeaseId());
  transaction.commit();
  pb::RangeRequest range;
  range.set_key("k");
  range.set_range_end("l");
  range.set_limit(10);
  Answer listing = applier.list(request_of(Method::range, range), header).value();
  std::uint64_t keys = 1'000;
  REQUIRE(listing.measure(store, keys));
  // It looks at eleven records, the last of which only shows that there is more, and counts the others.
  CHECK(keys >= 1'000 - 11 - 12);
  CHECK(listing.read(store, keys, unlimited).bytes.size() == listing.message_bytes());
  CHECK(listing.is_finished());
}

TEST_CASE("a listing begins only at a revision that can be read") {
  ChangingStore changing(1);
  while (changing.store().current_revision() < Revision(10)) changing.change();
  pb::RangeRequest range;
  range.set_key("k");
  range.set_revision(100'000);
  const auto begun = changing.begin(Method::range, range);
  REQUIRE(!begun.ok());
  CHECK(begun.error() == ErrorCode::future_revision);
}

TEST_CASE("a sort counts the memory of the records that it holds") {
  mvcc::Store store;
  mvcc::Transaction transaction(store);
  for (int i = 0; i < 1'000; ++i) transaction.put("k" + std::to_string(i), "v", LeaseId());
  transaction.commit();
  Listing listing({.range = {"k", "l"}, .sort_order = SortOrder::descend}, store.current_revision());
  std::uint64_t keys = 1'000'000;
  SortedValues sorted;
  REQUIRE(listing.measure(store, keys, sorted));
  CHECK(listing.held_bytes() >= 1'000 * sizeof(mvcc::Record));
}

TEST_CASE("a list of leases with short ids counts as small, so it needs no grant") {
  Applier applier;
  for (int id = 1; id <= 200; ++id) {
    pb::LeaseGrantRequest grant;
    grant.set_id(id);
    grant.set_ttl(60);
    REQUIRE(applier
                .apply(encode_command(std::uint64_t{1} << 63, Method::lease_grant, grant.SerializeAsString()).view(),
                       {}, {})
                .reply.ok());
  }
  CHECK(applier.listed_bytes(decode(Method::lease_leases, {}, Limits()).value()) < small_answer_bytes);
}

TEST_CASE("a stream refuses sort orders and filters") {
  const auto refusal = [](pb::RangeRequest range) {
    range.set_key("k");
    const auto decoded = decode(Method::range_stream, Bytes::copy_of(range.SerializeAsString()), Limits());
    return decoded.ok() ? std::string_view() : text(decoded.error());
  };
  pb::RangeRequest range;
  CHECK(refusal(range) == "");
  range.set_sort_order(pb::RangeRequest::ASCEND);
  CHECK(refusal(range) == "");
  range.set_sort_target(pb::RangeRequest::VERSION);
  CHECK(refusal(range) == "RangeStream does not support custom sort orders");
  range.set_sort_order(pb::RangeRequest::NONE);
  CHECK(refusal(range) == "");
  range.set_max_create_revision(5);
  CHECK(refusal(range) == "RangeStream does not support revision filters");
  range.set_sort_order(pb::RangeRequest::DESCEND);
  CHECK(refusal(range) == "RangeStream does not support custom sort orders");
}

}  // namespace
}  // namespace metastore::kv::listing_test
