// A memory budget with one connection. It is for tests that use a session without a gateway.
#ifndef METASTORE_API_TESTING_LONE_ACCOUNT_H_
#define METASTORE_API_TESTING_LONE_ACCOUNT_H_

#include "api/calls/memory_budget.h"

namespace metastore::api::testing {

struct LoneAccount {
  const Limits limits = {};
  MemoryBudget budget{limits};
  Account account{budget, 1, "a client"};
};

}  // namespace metastore::api::testing

#endif  // METASTORE_API_TESTING_LONE_ACCOUNT_H_
