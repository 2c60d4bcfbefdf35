// The calls of the Lock and Election services as state machines: an answer of the store goes in, the next step comes
// out. Each contender has the key NAME/LEASE, and the oldest key holds the lock or leads. The keys are those of Go's
// concurrency package, so its locks and these exclude each other.
#ifndef METASTORE_API_LOCKS_LOCK_RECIPES_H_
#define METASTORE_API_LOCKS_LOCK_RECIPES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "api/calls/store_messages.h"
#include "core/base/bytes.h"
#include "core/base/error.h"
#include "core/base/result.h"
#include "core/base/variant.h"
#include "core/kv/method.h"

namespace metastore::api {

struct RecipeStep {
  /// One unary request, or the watches of one stream. They replace the open stream. None: that stream goes on.
  std::vector<StoreRequest> requests = {};
  std::vector<Bytes> responses = {};  ///< For the caller.
  std::optional<Status<>> end = {};
};

/// The response to the latest request, or a message of the open stream.
using StoreAnswer = Result<Bytes>;

/// Lock and Campaign.
/// Invariants:
/// 1. It succeeds only if one transaction has seen its key, and no older one.
/// 2. Its clean-up never deletes a key by which another call has succeeded or will succeed. A client that retries uses
///    the same key, possibly at another member and before the clean-up of its first attempt.
class Acquisition {
 public:
  Acquisition(bool is_campaign, BytesView name, std::int64_t lease, BytesView value)
      : is_campaign_(is_campaign), name_(name), value_(value), lease_(lease) {}

  RecipeStep begin();
  RecipeStep on_answer(const StoreAnswer& answer);
  /// The request that takes the caller out of the queue, after a failure or when the caller has left. It may be
  /// repeated.
  std::optional<StoreRequest> clean_up() const;

 private:
  enum class Phase : std::uint8_t { granting, entering, looking, waiting };

  RecipeStep enter();
  RecipeStep on_entered(BytesView response);
  RecipeStep look();
  RecipeStep on_looked(BytesView response);
  RecipeStep on_watched(BytesView response);
  RecipeStep succeed(BytesView response) const;

  bool is_campaign_;
  std::string name_;
  std::string value_;
  std::int64_t lease_;
  bool owns_lease_ = false;  ///< It was granted for this call.
  Phase phase_ = Phase::granting;
  std::string key_;
  std::int64_t create_revision_ = 0;  ///< Of its key; 0 until it is known.
  std::int64_t entry_revision_ = 0;   ///< When this call wrote its key.
};

/// Observe. It reports every value of every leader in order, unless a compaction overtakes a slow caller.
class Observation {
 public:
  explicit Observation(BytesView name) : name_(name) {}

  RecipeStep begin() { return read_leader(0); }
  RecipeStep on_answer(const StoreAnswer& answer);

 private:
  enum class Phase : std::uint8_t { reading, watching_leader, watching_all };

  /// Revision 0 is the newest.
  RecipeStep read_leader(std::int64_t revision);
  RecipeStep on_read(BytesView response);
  RecipeStep on_watched(BytesView response);
  RecipeStep on_error(ErrorCode error);

  std::string name_;
  Phase phase_ = Phase::reading;
  std::int64_t read_revision_ = 0;
  std::int64_t reported_revision_ = 0;  ///< The mod_revision of the last value that the caller got.
};

/// Unlock, Proclaim, Leader and Resign.
struct SingleRequest {
  kv::Method method;
  StoreRequest request;

  RecipeStep begin() const { return {.requests = {request}}; }
  RecipeStep on_answer(const StoreAnswer& answer) const;
};

using Recipe = Variant<Acquisition, Observation, SingleRequest>;

/// Whether the method belongs to the Lock or the Election service.
constexpr bool has_recipe(kv::Method method) { return method >= kv::Method::lock && method <= kv::Method::resign; }
/// Requires: has_recipe(method).
Result<Recipe> recipe_for(kv::Method method, BytesView request);

}  // namespace metastore::api

#endif  // METASTORE_API_LOCKS_LOCK_RECIPES_H_
