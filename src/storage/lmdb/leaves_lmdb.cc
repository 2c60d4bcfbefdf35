#include "storage/lmdb/leaves_lmdb.h"

#include <pthread.h>

#include <algorithm>
#include <atomic>
#include <optional>
#include <vector>

#include "storage/lmdb/rows_lmdb.h"

namespace metastore::storage {

namespace {

/// Each thread takes the next stretch of revisions. There are many, because compactions leave few old revisions.
constexpr std::uint64_t stretches = 4'096;
constexpr std::size_t value_pages_min = 16'384;

/// The first and the last revision of the records, if their leaves are scattered.
std::optional<std::pair<Revision, Revision>> scattered_revisions(const Environment& environment,
                                                                 TableHandles& handles) {
  Transaction transaction;
  MDB_stat records{};
  MDB_stat parts{};
  if (transaction.begin(environment, MDB_RDONLY) != 0 || open_tables(transaction, 0, handles) != 0 ||
      ::mdb_stat(transaction.get(), handles.of(Table::records), &records) != 0 ||
      ::mdb_stat(transaction.get(), handles.parts, &parts) != 0 ||
      parts.ms_overflow_pages < std::max(value_pages_min, parts.ms_leaf_pages + records.ms_leaf_pages)) {
    return std::nullopt;
  }
  Cursor cursor;
  MDB_val first{};
  MDB_val last{};
  MDB_val item{};
  if (cursor.open(transaction, handles.of(Table::records)) != 0 || cursor.next(first, item) != 0 ||
      cursor.last(last, item) != 0) {
    return std::nullopt;
  }
  const auto from = decode_revision(to_view(first));
  const auto to = decode_revision(to_view(last));
  // Handles outlive only a transaction that is committed.
  if (!from || !to || from->main < Revision(0) || transaction.commit() != 0) return std::nullopt;
  return std::pair(from->main, to->main);
}

/// Touches the keys from `first` on, and before `end`. It ends at one that is out of order.
void walk(const Transaction& transaction, MDB_dbi table, BytesView first, BytesView end) {
  Cursor cursor;
  MDB_val key = to_value(first);
  MDB_val item{};
  BytesView last;
  int code = cursor.open(transaction, table);
  if (code == 0) code = cursor.seek(key, item);
  while (code == 0 && to_view(key) < end && std::exchange(last, to_view(key)) < to_view(key))
    code = cursor.next(key, item);
}

}  // namespace

void read_leaves_ahead(const std::string& path, std::size_t readers) {
  const auto environment = Environment::open(path, 1 << 20, MDB_RDONLY | MDB_NOTLS | MDB_NORDAHEAD);
  TableHandles handles;
  const auto revisions = environment ? scattered_revisions(*environment.value(), handles) : std::nullopt;
  if (!revisions) return;

  const auto first = static_cast<std::uint64_t>(revisions->first.value());
  const std::uint64_t length = (static_cast<std::uint64_t>(revisions->second.value()) - first) / stretches + 1;
  std::atomic<std::uint64_t> next = 0;
  auto read = [&] {
    Transaction transaction;
    if (transaction.begin(*environment.value(), MDB_RDONLY) != 0) return;
    for (std::uint64_t stretch = next++; stretch < stretches; stretch = next++) {
      const NumberKey from(first + stretch * length);
      const NumberKey to(first + (stretch + 1) * length);
      walk(transaction, handles.of(Table::records), from.view(), to.view());
      walk(transaction, handles.parts, part_key(Table::records, from.view(), 0),
           part_key(Table::records, to.view(), 0));
    }
  };
  const auto run = [](void* function) -> void* {
    (*static_cast<decltype(read)*>(function))();
    return nullptr;
  };
  // Unlike std::thread, this does not end the process if the system refuses more threads.
  std::vector<pthread_t> threads;
  for (pthread_t thread{}; threads.size() < readers && ::pthread_create(&thread, nullptr, run, &read) == 0;) {
    threads.push_back(thread);
  }
  for (const pthread_t thread : threads) ::pthread_join(thread, nullptr);
}

}  // namespace metastore::storage
