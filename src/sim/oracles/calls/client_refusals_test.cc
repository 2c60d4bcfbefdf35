#include "sim/oracles/calls/client_refusals.h"

#include <doctest/doctest.h>

namespace metastore::sim::refusals_test {
namespace {

Instant at(std::int64_t second) { return Instant() + Duration::seconds(second); }

TEST_CASE("a refusal for load needs a cause at its member, during the call") {
  History history;
  const auto is_legal = [&](std::uint64_t member, std::int64_t second, std::string_view error) {
    Operation& operation = history.begin(1, member, Put{"a", "1"}, at(second));
    history.end_failed(operation, std::string(error), at(second + 2));
    return !check_refusal(history, operation, {1'000, Duration::seconds(5)});
  };
  constexpr std::string_view too_many = "etcdserver: too many requests";
  history.set(History::Spell::overloaded, 1, true, at(11));
  history.set(History::Spell::overloaded, 1, false, at(11));
  CHECK(is_legal(1, 10, too_many));
  CHECK_FALSE(is_legal(2, 10, too_many));
  CHECK_FALSE(is_legal(1, 10, refused_by_connection));
  CHECK_FALSE(is_legal(1, 12, too_many));

  history.begin(2, 1, Put{"b", "1"}, at(20)).request_bytes = 1'000;
  CHECK(is_legal(1, 21, too_many));
  CHECK_FALSE(is_legal(1, 30, too_many));
  CHECK_FALSE(is_legal(1, 30, "metastore: the request arrives too slowly, and memory is short"));
  history.set(History::Spell::stopping, 1, true, at(40));
  CHECK(is_legal(1, 40, refused_by_connection));
}

}  // namespace
}  // namespace metastore::sim::refusals_test
