// What `metastore bench` has measured, as a table and as JSON.
#ifndef METASTORE_TOOLS_BENCH_RESULTS_H_
#define METASTORE_TOOLS_BENCH_RESULTS_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace metastore::bench {

/// Of one load on one server.
struct Figures {
  std::uint64_t per_second = 0;
  std::uint64_t p99_us = 0;
  std::uint64_t cpu_ns = 0;     ///< The server's, for one operation.
  std::string_view limit = {};  ///< What was busy all the time, if anything.
};

/// How busy each part was during a load, in percent.
struct Busy {
  std::uint64_t cores = 0;   ///< All of them, with the client and the server.
  std::uint64_t client = 0;  ///< Its busiest thread.
  std::uint64_t loop = 0;    ///< MetaStore's event loop.
};
std::string_view limit_of(Busy busy);

/// The median of each figure, and the limit of the round with the median rate.   Requires: there is a round.
Figures median_of(std::vector<Figures> rounds);

struct Results {
  struct Row {
    std::string_view id;
    std::string name;
    std::vector<Figures> servers;
  };

  std::string text() const;
  std::string json() const;

  std::vector<std::string> versions;  ///< Ours, and etcd's if it has run. Rows have the same order.
  std::uint64_t cores = 0;
  std::uint64_t client_threads = 0;
  bool is_in_memory = false;  ///< The directory is, so that the figures say nothing about a disk.
  std::uint64_t sync_p50_us = 0;
  std::uint64_t sync_p99_us = 0;
  std::vector<Row> rows;
};

}  // namespace metastore::bench

#endif  // METASTORE_TOOLS_BENCH_RESULTS_H_
