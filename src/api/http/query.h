// Reads the parameters of a request, and its password. What is not understood is refused, because a mistyped parameter
// that was ignored would give a wrong answer.
#ifndef METASTORE_API_HTTP_QUERY_H_
#define METASTORE_API_HTTP_QUERY_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/grpc/grpc.h"
#include "api/http/http_message.h"
#include "core/base/result.h"

namespace metastore::api {

/// None unless all of `text` is a number from `min` on.
std::optional<std::int64_t> decimal(std::string_view text, std::int64_t min = 0);
/// None if a % lacks its two digits.
std::optional<std::string> url_decoded(std::string_view text);

/// The parameters of one request. Each is taken once, and none may be left.
class Query {
 public:
  explicit Query(std::string_view target) : left_(parameters(target)) {}

  bool take_flag(std::string_view name);
  /// Whether it is `other`, and not `usual`.
  bool take_choice(std::string_view name, std::string_view usual, std::string_view other);
  std::int64_t take_number(std::string_view name, std::int64_t min = 0);
  std::int64_t take_between(std::string_view name, std::int64_t min, std::int64_t max, std::int64_t usual);
  /// In hexadecimal, as etcdctl writes the ids of leases.
  std::optional<std::int64_t> take_id(std::string_view name);
  std::string take_bytes(std::string_view name);
  /// Empty if there is none.
  std::string error() const;

 private:
  std::optional<std::string_view> take(std::string_view name);
  void refuse(std::string_view name, std::string_view value, const std::string& wanted);

  std::vector<Parameter> left_;
  std::string names_;
  std::string error_;
};

struct BasicLogin {
  std::string user;
  std::string password;
};
/// Whether the value of an Authorization header has the scheme Basic.
bool is_basic(std::string_view authorization);
/// Requires: is_basic().
Result<BasicLogin, GrpcStatus> basic_login(std::string_view authorization);

}  // namespace metastore::api

#endif  // METASTORE_API_HTTP_QUERY_H_
