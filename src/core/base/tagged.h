// Strong integers: a Term cannot be passed where a LogIndex is expected.
// A Tagged holds one integer and compares as that integer does. It converts to the integer only by value().
#ifndef METASTORE_CORE_BASE_TAGGED_H_
#define METASTORE_CORE_BASE_TAGGED_H_

#include <compare>
#include <cstdint>
#include <type_traits>

namespace metastore {

template <typename Tag, typename Int = std::uint64_t>
class Tagged {
 public:
  using Integer = Int;
  /// Abseil's B-trees then search a node as they do for plain integers, with fewer mispredicted branches.
  using absl_btree_prefer_linear_node_search = std::true_type;

  constexpr Tagged() = default;
  explicit constexpr Tagged(Int value) : value_(value) {}

  constexpr Int value() const { return value_; }
  constexpr Tagged next() const { return Tagged(value_ + 1); }
  constexpr Tagged previous() const { return Tagged(value_ - 1); }
  constexpr Tagged plus(Int distance) const { return Tagged(value_ + distance); }

  constexpr auto operator<=>(const Tagged&) const = default;

 private:
  Int value_{};
};

/// Positions in Raft's log.
using Term = Tagged<struct TermTag>;
using LogIndex = Tagged<struct LogIndexTag>;

/// 0 means "no member".
using MemberId = Tagged<struct MemberIdTag>;
using ClusterId = Tagged<struct ClusterIdTag>;

/// Identifies one client call, unary or streaming, within one run of a member.
using RequestId = Tagged<struct RequestIdTag>;

/// Increases by one with each LogWrite of one run of a member.
using LogWriteId = Tagged<struct LogWriteIdTag>;

/// The main revision of the store: 1 when empty, one more for each request that changes something.
using Revision = Tagged<struct RevisionTag, std::int64_t>;

/// 0 means "no lease".
using LeaseId = Tagged<struct LeaseIdTag, std::int64_t>;

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_TAGGED_H_
