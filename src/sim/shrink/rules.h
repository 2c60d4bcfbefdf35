// One oracle of a replay checks many rules. A shrinker that matched only the oracle could drift from a lost event to a
// repeated one. The rules are told apart by the words of their messages, without the keys and numbers between them.
#ifndef METASTORE_SIM_SHRINK_RULES_H_
#define METASTORE_SIM_SHRINK_RULES_H_

#include <string>
#include <string_view>

namespace metastore::sim {

/// Two messages of one oracle are about the same rule if the results are equal.
std::string rule_of(std::string_view message);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_SHRINK_RULES_H_
