// The three numbers that tell the data directories and the runs of one member apart. Files and peers
// depend on their bits, so only these classes look at the bits.
#ifndef METASTORE_CORE_BASE_IDS_H_
#define METASTORE_CORE_BASE_IDS_H_

#include <compare>
#include <cstdint>

#include "core/base/tagged.h"

namespace metastore {

/// A hash of --initial-cluster-token. 0: none is known.
using TokenHash = Tagged<struct TokenHashTag>;

/// Names one data directory. It is drawn when the directory is made (decisions: Data id).
class DataId {
 public:
  using Integer = std::uint64_t;

  constexpr DataId() = default;
  explicit constexpr DataId(Integer value) : value_(value) {}
  /// Stands for the directory of a member that has run under etcd, which has no data ids.
  static constexpr DataId under_etcd() { return DataId(1); }
  /// Stands for the directory of a replacement member whose process has not started yet.
  static constexpr DataId not_drawn_yet() { return DataId(2); }
  /// A data id that shows the token. Restored and converted directories never get one.
  static constexpr DataId with_token(std::uint64_t random, TokenHash token) {
    return DataId((random & ~token_bits) | (token_bits + 1) | (token.value() & token_bits));
  }

  constexpr Integer value() const { return value_; }
  constexpr bool is_known() const { return value_ != 0; }
  /// Whether it names a directory, and is none of the placeholders.
  constexpr bool is_drawn() const { return value_ > not_drawn_yet().value_; }
  constexpr bool shows(TokenHash token) const { return *this == with_token(value_, token); }
  constexpr auto operator<=>(const DataId&) const = default;

 private:
  static constexpr Integer token_bits = 0xff'ffff;

  Integer value_ = 0;
};

/// Counts the starts of a member on one data directory. It repeats if the directory goes back in time.
class Incarnation {
 public:
  using Integer = std::uint64_t;

  constexpr Incarnation() = default;
  explicit constexpr Incarnation(Integer value) : value_(value) {}
  /// For a member that stores nothing, and so cannot count its starts.
  static constexpr Incarnation drawn(std::uint64_t random) { return Incarnation(1 + (random & drawn_bits)); }

  constexpr Integer value() const { return value_; }
  constexpr bool has_started() const { return value_ != 0; }
  constexpr Incarnation next() const { return Incarnation(value_ + 1); }
  /// Whether the directory was converted from etcd's. Only such a directory passes for DataId::under_etcd().
  constexpr bool is_converted() const { return (value_ & converted_bit) != 0; }
  constexpr Incarnation converted() const { return Incarnation(value_ | converted_bit); }
  /// Where ids begin that must rise across restarts.
  constexpr std::uint64_t id_base() const { return value_ << 32; }
  constexpr auto operator<=>(const Incarnation&) const = default;

 private:
  static constexpr Integer drawn_bits = 0x7f'ffff;
  static constexpr Integer converted_bit = Integer{1} << 24;

  Integer value_ = 0;
};

/// Names one run of a member. It is drawn at each start, so it differs between runs with one incarnation (law 6).
class RunId {
 public:
  using Integer = std::uint64_t;

  constexpr RunId() = default;
  explicit constexpr RunId(Integer value) : value_(value) {}
  static constexpr RunId drawn(std::uint64_t random) { return RunId(random | 1); }

  constexpr Integer value() const { return value_; }
  /// No drawn run id is 0.
  constexpr bool is_known() const { return value_ != 0; }
  /// Where the counters of this run begin. It has 31 bits.
  constexpr std::uint64_t counter_base() const { return value_ >> 33; }
  constexpr bool operator==(const RunId&) const = default;

 private:
  Integer value_ = 0;
};

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_IDS_H_
