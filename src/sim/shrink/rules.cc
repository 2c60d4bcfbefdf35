#include "sim/shrink/rules.h"

namespace metastore::sim {
namespace {

/// A test checks that the oracles still have each of these phrases.
constexpr std::string_view rule_phrases[] = {
    // Entries.
    "ends in ", "lacks ", "stores ", "has no cause for ", "other users or roles", "and its log leads to",
    // Responses.
    "the store must answer", " where revision ", "is served", "is denied", "its token is revoked", "cannot be decoded",
    "was not applied", "its entry ended in", "the entry of another request", "it has made revision",
    "the member had revision", "no compaction went that far", "a stale read", "while the member went from",
    "reads the future", "reads what was compacted", "were granted", "names other keys", "sleeps beyond", "has reached ",
    // Watches.
    "misses ", "is not canceled", "a watcher that does not exist", "is created twice", " in place of ",
    "again, or out of order", "which is not due", "previous value", "unasked", "is told that it has all",
    "has not reached", "before its start", "for no reason", "has not happened", "nothing that it needs",
    "no progress notification",
    // Leases.
    "is renewed", "before the time that was promised", "does not revoke", "does not note"};

}  // namespace

std::string rule_of(std::string_view message) {
  std::string rule;
  for (const std::string_view phrase : rule_phrases) rule += message.find(phrase) != message.npos ? '1' : '0';
  // The errors that were due or given belong to the rule, and so does which of the two was a success.
  for (const std::string_view quote : {"ends in \"", "not in \"", "end in \"", "ended in \"", "refused with \""}) {
    const std::size_t begin = message.find(quote);
    if (begin != message.npos) rule += message.substr(begin, message.find('"', begin + quote.size()) - begin);
  }
  return rule;
}

}  // namespace metastore::sim
