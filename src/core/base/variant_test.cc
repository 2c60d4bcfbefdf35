#include "core/base/variant.h"

#include <doctest/doctest.h>

#include <memory>
#include <string>

#include "core/base/overloaded.h"

namespace metastore::variant_test {
namespace {

/// Counts the objects that are alive.
struct Counted {
  explicit Counted(int& alive_) : alive(alive_) { ++alive; }
  Counted(const Counted& other) : Counted(other.alive) {}
  ~Counted() { --alive; }
  int& alive;
};

TEST_CASE("a variant holds its first type by default, and else the type that it was given") {
  Variant<int, std::string> value;
  CHECK(get_as<int>(value) == 0);
  value = std::string(100, 'x');
  CHECK((value.index() == 1 && holds_alternative<std::string>(value) && get_if<int>(&value) == nullptr));
  CHECK(get_if<std::string>(&value)->size() == 100);
  CHECK(visit(Overloaded{[](int) { return 'i'; }, [](const std::string&) { return 's'; }}, value) == 's');
  static_assert(std::is_trivially_copyable_v<Variant<Nothing, int>>);
}

TEST_CASE("a variant converts a value without narrowing it") {
  using Field = Variant<std::uint64_t, std::int64_t, std::string>;
  CHECK(get_as<std::int64_t>(Field(-1)) == -1);
  CHECK(get_as<std::string>(Field("text")) == "text");
  static_assert(!std::is_constructible_v<Variant<Nothing, std::uint8_t>, int>);
}

TEST_CASE("variants are equal if their types and values are") {
  using Value = Variant<int, long, std::string>;
  CHECK((Value(1) == Value(1) && Value(1) != Value(2) && Value(1) != Value(1L)));
}

TEST_CASE("a variant destroys each value that it has made") {
  int alive = 0;
  {
    Variant<Nothing, Counted> one = Counted(alive);
    auto other = one;
    CHECK(alive == 2);
    other = one;
    one = static_cast<const decltype(one)&>(one);
    CHECK(alive == 2);
    one.emplace<Nothing>();
    CHECK(alive == 1);
    one = std::move(other);
    CHECK(alive == 2);
  }
  CHECK(alive == 0);
}

TEST_CASE("a variant moves a value that cannot be copied") {
  Variant<Nothing, std::unique_ptr<int>> one = std::make_unique<int>(7);
  auto other = std::move(one);
  CHECK(*get_as<std::unique_ptr<int>>(std::move(other)) == 7);
}

}  // namespace
}  // namespace metastore::variant_test
