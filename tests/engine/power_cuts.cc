// Tests the real LMDB under power cuts. Each seed writes random checkpoints through our engine, cuts the power at every
// disk operation, recovers the engine and compares it with the engine in memory. Every acknowledged checkpoint must be
// there, the last one completely or not at all, and nothing else. Sometimes a second engine replaces the first one, as
// a snapshot does, or a defragmentation runs between checkpoints. The first large record takes the file to format 2.
// Each checkpoint with a tombstone is written through a memory map.
// `power_cuts SEEDS` prints what was done. `power_cuts SEEDS lying-disk` must find violations.
#include <array>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/prng.h"
#include "storage/engine_memory.h"
#include "storage/lmdb/engine_lmdb.h"
#include "storage/schema.h"
#include "tests/engine/power_rig.h"

namespace metastore::rig {
namespace {

using Contents = std::map<std::pair<Table, std::string>, std::string>;

constexpr int rounds = 6;
/// A forked check costs as much as a whole run. So only one start in this many has one, except on lying disks.
constexpr std::uint64_t forked_of = 16;

std::string key_of(std::uint64_t number) {
  std::string key(16, '\0');
  for (std::size_t i = 0; i < 8; ++i) key[i] = static_cast<char>(number >> (8 * (7 - i)));
  return key;
}

struct Collector final : port::RowVisitor {
  Collector(Table table_, Contents& contents_) : table(table_), contents(contents_) {}
  port::StorageStatus row(BytesView key, BytesView value) override {
    contents.emplace(std::pair(table, std::string(key)), value);
    return Done{};
  }
  Table table;
  Contents& contents;
};

port::StorageResult<Contents> contents_of(port::Engine& engine) {
  Contents contents;
  for (const Table table : storage::tables) {
    Collector collector(table, contents);
    TRY(engine.read(table, collector));
  }
  return contents;
}

/// Records are added in order and removed from the front, as revisions are. The small tables change in place.
Checkpoint draw(Prng& prng, std::uint64_t& records) {
  RowWriter rows;
  const auto value = [&prng] {
    const std::uint64_t kind = prng.below(40);
    const std::uint64_t size = kind == 0 ? prng.below(400'000) : kind < 6 ? prng.below(20'000) : prng.below(400);
    return std::string(size, static_cast<char>('a' + prng.below(26)));
  };
  for (std::uint64_t count = prng.below(12); count > 0; --count) {
    const std::string text = value();
    const mvcc::RevisionPair revision{Revision(static_cast<std::int64_t>(++records))};
    const Bytes record = mvcc::encode({.key = "k", .mod = revision, .version = 1, .value = text});
    // Other bytes get no outline, so they are stored as format 1 stores any record.
    rows.put(Table::records, key_of(records), BytesView(prng.chance(1, 2) ? "\0" : "?", 1), record.view());
    if (prng.chance(1, 2)) rows.erase(Table::records, key_of(1 + prng.below(records)));
  }
  if (prng.chance(1, 4)) rows.put(Table::records, key_of(++records), "\1", "a tombstone");
  for (std::uint64_t count = prng.below(4); count > 0; --count) {
    const Table table = storage::tables[prng.below(storage::tables.size())];
    const std::string key = key_of(prng.below(1000));
    if (prng.chance(1, 3)) {
      rows.erase(table, key);
    } else if (table != Table::records) {
      rows.put(table, key, value());
    }
  }
  rows.put(Table::state, "applied", std::to_string(prng.below(1'000'000)));
  return {LogIndex(1), rows.take()};
}

class Run {
 public:
  Run(std::uint64_t seed, std::uint64_t cut, bool lies)
      : disk_(Prng(seed, "disk " + std::to_string(cut))), prng_(seed, "checkpoints"), lies_(lies) {
    if (lies) disk_.lie();
    disk_.power_off_at(cut);
  }

  Disk& disk() { return disk_; }

  /// Returns why the engine has a wrong state, or nothing. The engine stays open if the power stayed on.
  std::optional<std::string> boot(bool is_forked) {
    engine_.reset();
    storage::EnginesLmdb engines(
        disk_, std::string(Disk::root),
        {.file_bytes_max = 64 << 20, .checks_in_child = is_forked || lies_, .mapped_tombstone_bytes = 1});
    auto opened = engines.open();
    if (!opened) return disk_.powered() ? std::optional(opened.error().message()) : std::nullopt;
    const port::StorageResult<Contents> found = contents_of(*opened.value());
    if (!found) return disk_.powered() ? std::optional(found.error().message()) : std::nullopt;
    const bool is_after = after_ && found.value() == *after_;
    if (!is_after && found.value() != durable_) return "the rows do not belong to any possible checkpoint";
    if (is_after) durable_ = *after_;
    after_.reset();
    engine_ = std::move(opened).value();
    const std::optional<Contents> staged = std::exchange(staged_, std::nullopt);
    return staged.has_value() && !is_after ? finish_install(*staged) : std::nullopt;
  }

  /// Writes `count` checkpoints, or fewer if the power fails.
  std::optional<std::string> work(int count) {
    for (; count > 0 && disk_.powered() && engine_ != nullptr; --count) {
      if (prng_.chance(1, 4)) {
        if (auto why = replace()) return why;
        continue;
      }
      if (prng_.chance(1, 2)) {
        const auto done = engine_->defragment_some(prng_.chance(1, 2) ? 5'000 : 1'000'000, 0);
        if (!disk_.powered()) break;
        if (!done) return done.error().message();
        if (done.value() && !done.value()->empty()) return *done.value();
      }
      const Checkpoint checkpoint = draw(prng_, records_);
      // The engine in memory gets the same durable rows.
      storage::EnginesMemory twin;
      for (const auto& [name, value] : durable_) twin.tables[name.first][name.second] = value;
      const auto twin_engine = twin.open();
      if (!twin_engine.value()->write(checkpoint)) return std::string("the engine in memory failed");
      after_ = contents_of(*twin_engine.value()).value();
      const port::StorageStatus status = engine_->write(checkpoint);
      if (!status) return disk_.powered() ? std::optional(status.error().message()) : std::nullopt;
      // The checkpoint was acknowledged, so it must survive from now on.
      durable_ = std::move(*after_);
      after_.reset();
    }
    return std::nullopt;
  }

  void power_on() {
    engine_.reset();
    disk_.power_on();
  }

 private:
  /// Fills a second engine beside this one, then replaces the first one by it.
  std::optional<std::string> replace() {
    const auto failed = [this](const port::StorageError& error) {
      return disk_.powered() ? std::optional(error.message()) : std::nullopt;
    };
    // A defragmentation that is under way must not bring the old rows back.
    if (const auto begun = engine_->defragment_some(1, 0); !begun) return failed(begun.error());
    auto staged = engine_->stage();
    if (!staged) return failed(staged.error());
    storage::EnginesMemory twin;
    const auto twin_engine = twin.open();
    for (std::uint64_t parts = 1 + prng_.below(3); parts > 0; --parts) {
      const Checkpoint part = draw(prng_, records_);
      if (!twin_engine.value()->write(part)) return std::string("the engine in memory failed");
      if (const auto status = staged.value()->write(part); !status) return failed(status.error());
    }
    if (const auto status = staged.value()->check(); !status) return failed(status.error());
    if (prng_.chance(1, 4)) {
      const port::StorageStatus status = engine_->drop_staged();
      return status ? std::nullopt : failed(status.error());
    }
    // From now on the log has the snapshot's mark, so the installation must succeed.
    staged_ = contents_of(*twin_engine.value()).value();
    return install(std::move(staged).value());
  }

  std::optional<std::string> finish_install(const Contents& wanted) {
    staged_ = wanted;
    auto staged = engine_->staged();
    if (!staged) return disk_.powered() ? std::optional(staged.error().message()) : std::nullopt;
    if (staged.value() == nullptr) return std::string("the staged and checked engine is gone");
    const port::StorageResult<Contents> found = contents_of(*staged.value());
    if (!found) return disk_.powered() ? std::optional(found.error().message()) : std::nullopt;
    if (found.value() != wanted) return std::string("the staged and checked engine has other rows");
    return install(std::move(staged).value());
  }

  std::optional<std::string> install(std::unique_ptr<port::Engine> staged) {
    after_ = staged_;
    const port::StorageStatus status = engine_->install(std::move(staged));
    if (!status) return disk_.powered() ? std::optional(status.error().message()) : std::nullopt;
    durable_ = std::move(*after_);
    after_.reset();
    staged_.reset();
    return std::nullopt;
  }

  Disk disk_;
  Prng prng_;
  const bool lies_;
  std::unique_ptr<port::Engine> engine_;
  std::uint64_t records_ = 0;
  Contents durable_;
  std::optional<Contents> after_;   ///< The rows including the checkpoint that was under way.
  std::optional<Contents> staged_;  ///< The rows that must replace the current ones.
};

struct Totals {
  std::uint64_t cuts = 0;
  std::uint64_t violations = 0;
  std::array<std::uint64_t, operations> of{};
};

/// Cuts the power of one run at operation `cut`, and later starts and writes at random operations.
std::optional<std::string> cut_at(std::uint64_t seed, std::uint64_t cut, bool lies, Totals& totals) {
  Prng prng(seed, "cuts behind " + std::to_string(cut));
  Run run(seed, cut, lies);
  if (auto why = run.boot(false)) return why;
  if (auto why = run.work(rounds)) return why;
  while (!run.disk().powered()) {
    ++totals.cuts;
    ++totals.of[run.disk().last()];
    run.power_on();
    if (prng.chance(2, 3)) run.disk().power_off_at(run.disk().done() + 1 + prng.below(30));
    if (auto why = run.boot(prng.below(forked_of) == 0)) return why;
    if (auto why = run.work(2)) return why;
  }
  return std::nullopt;
}

int test(std::uint64_t seeds, bool lies) {
  const auto begin = std::chrono::steady_clock::now();
  Totals totals;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    std::uint64_t all = 0;
    {
      Run whole(seed, 0, false);
      if (whole.boot(false) || whole.work(rounds)) {
        std::printf("FAIL seed=%llu without any cut\n", static_cast<unsigned long long>(seed));
        return 1;
      }
      all = whole.disk().done();
    }
    for (std::uint64_t cut = 1; cut <= all; ++cut) {
      const std::optional<std::string> why = cut_at(seed, cut, lies, totals);
      if (!why) continue;
      ++totals.violations;
      if (lies) continue;
      std::printf("FAIL seed=%llu cut=%llu: %s\n", static_cast<unsigned long long>(seed),
                  static_cast<unsigned long long>(cut), why->c_str());
    }
  }
  const std::chrono::duration<double> wall = std::chrono::steady_clock::now() - begin;
  std::printf("%s seeds=%llu cuts=%llu violations=%llu cuts_a_second=%.0f",
              (totals.violations > 0) == lies ? "PASS" : "FAIL", static_cast<unsigned long long>(seeds),
              static_cast<unsigned long long>(totals.cuts), static_cast<unsigned long long>(totals.violations),
              static_cast<double>(totals.cuts) / wall.count());
  bool all_cut = true;
  for (std::size_t i = 0; i < operations; ++i) {
    std::printf(" %s=%llu", std::string(operation_names[i]).c_str(), static_cast<unsigned long long>(totals.of[i]));
    all_cut = all_cut && totals.of[i] > 0;
  }
  std::printf("\n");
  // An operation at which the power was never cut is not tested.
  return all_cut && (totals.violations > 0) == lies ? 0 : 1;
}

}  // namespace
}  // namespace metastore::rig

int main(int argc, char** argv) {
  const std::uint64_t seeds = argc > 1 ? std::strtoull(argv[1], nullptr, 10) : 0;
  if (seeds == 0 || argc > 3) {
    std::fputs("usage: power_cuts SEEDS [lying-disk]\n", stderr);
    return 2;
  }
  return metastore::rig::test(seeds, argc == 3 && std::string_view(argv[2]) == "lying-disk");
}
