// The seeds of a randomized unit test. They begin at 1, unless `./dev hunt` sets METASTORE_FIRST_SEED. It runs the test
// cases of the suite "fuzzers" that way, so those must pass with any seeds.
#ifndef METASTORE_TESTS_SCRIPT_SEEDS_H_
#define METASTORE_TESTS_SCRIPT_SEEDS_H_

#include <cstdint>
#include <cstdlib>
#include <numeric>
#include <vector>

namespace metastore::script {

inline std::vector<std::uint64_t> seeds(std::size_t count) {
  const char* const first = std::getenv("METASTORE_FIRST_SEED");
  std::vector<std::uint64_t> all(count);
  std::iota(all.begin(), all.end(), first != nullptr ? std::strtoull(first, nullptr, 10) : 1);
  return all;
}

}  // namespace metastore::script

#endif  // METASTORE_TESTS_SCRIPT_SEEDS_H_
