#include "api/accounting/tally.h"

#include <algorithm>
#include <utility>

#include "core/mvcc/hash.h"

namespace metastore::api {

Load& Load::operator-=(const Load& part) {
  for (const auto figure : {&Load::requests, &Load::errors, &Load::received_bytes, &Load::sent_bytes,
                            &Load::nanoseconds, &Load::work_bytes}) {
    this->*figure -= std::min(this->*figure, part.*figure);
  }
  return *this;
}

void keep_heaviest(std::vector<NamedLoad>& rows, std::size_t limit) {
  // The names make it a total order.
  std::ranges::sort(
      rows, {}, [](const NamedLoad& row) { return std::pair(UINT64_MAX - row.load.weight(), BytesView(row.name)); });
  rows.resize(std::min(rows.size(), limit));
  rows.shrink_to_fit();
}

void Tally::add(BytesView name, const Load& load) {
  const std::uint64_t hash = mvcc::hash_of(name);
  Set& set = sets_[hash % set_count];
  std::size_t way = 0;
  while (way < ways && set.hashes[way] != hash) ++way;
  if (way == ways) {
    way = static_cast<std::size_t>(std::ranges::min_element(set.weights) - set.weights.begin());
    set.hashes[way] = hash;
    set.rows[way].name = name;
    set.rows[way].load = {};
  }
  set.weights[way] += load.weight();
  set.rows[way].load += load;
}

std::vector<NamedLoad> Tally::heaviest(std::size_t limit) const {
  std::vector<NamedLoad> rows;
  for (const Set& set : sets_) {
    for (std::size_t way = 0; way < ways; ++way) {
      if (set.hashes[way] != 0) rows.push_back(set.rows[way]);
    }
  }
  keep_heaviest(rows, limit);
  return rows;
}

void Tally::clear() {
  for (Set& set : sets_) set.hashes = set.weights = {};
}

}  // namespace metastore::api
