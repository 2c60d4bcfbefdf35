#include "storage/lmdb/readers_lmdb.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "storage/lmdb/read_ahead_lmdb.h"
#include "storage/lmdb/rows_lmdb.h"

namespace metastore::storage {

using port::StorageResult;
using port::StorageStatus;

namespace {

/// Copies the message if it is in the tree's own pages. Otherwise it tells `pieces` where it is.
StorageStatus find(Rows& rows, const Environment& environment, port::RecordRead& read, PieceReader& pieces) {
  const NumberKey key(read.record.revision);
  const std::size_t size = read.record.digest.size;
  // The store has the outline already, and the caller checks the hash. So pieces need no search for their head.
  if (size > mvcc::small_value_bytes_max) {
    read.is_found = TRY(rows.try_copy_pieces(key.view(), {read.message, size}, pieces));
    if (read.is_found) return Done{};
  }
  const std::optional<HeadItem> found = TRY(rows.head(Table::records, key.view()));
  read.is_found = found.has_value();
  if (!read.is_found) return Done{};
  const HeadItem& head = *found;
  if (head.outline ? head.outline->digest.size != size : head.value_size != whole_row_size(size)) {
    return damaged(environment.path(), describe_row(Table::records, key.view()) + " has a wrong size");
  }
  if (!head.outline) {
    Summary unused;
    const BytesView value = TRY(rows.value(Table::records, key.view(), head, unused));
    whole_row_message(value).copy(read.message, size);
    return Done{};
  }
  return rows.copy_pieces(key.view(), {read.message, size}, pieces);
}

/// Asks for the leaves that find() reads.
void read_leaves_ahead(const Environment& environment, const Transaction& transaction,
                       std::span<const port::RecordRead> reads) {
  std::vector<ItemSpan> heads;
  std::vector<ItemSpan> pieces;
  std::size_t items = 0;
  for (const port::RecordRead& read : reads) {
    const std::string key(NumberKey(read.record.revision).view());
    const std::size_t count = piece_count(read.record.digest.size);
    // A longer message is nearly always in pieces.
    if (count == 1) heads.push_back({key, key});
    pieces.push_back({part_key(Table::records, key, 0), part_key(Table::records, key, count - 1)});
    items += count;
  }
  const auto leaves_of = [&](std::string_view table, std::vector<ItemSpan>& spans) {
    // A job may have the fetches of several readers.
    std::ranges::sort(spans, {}, &ItemSpan::first);
    return find_leaves(environment, transaction, table, spans, items).pages;
  };
  std::vector<std::uint64_t> pages = leaves_of(table_name(Table::records), heads);
  for (const std::uint64_t page : leaves_of(parts_name, pieces)) pages.push_back(page);
  read_ahead(environment, std::move(pages));
}

}  // namespace

StorageStatus Readers::open(const std::string& path, std::uint64_t map_bytes) {
  auto environment = TRY(Environment::open(path, map_bytes, MDB_RDONLY | MDB_NOTLS | MDB_NORDAHEAD));
  const auto opened = std::make_shared<Opened>(Opened{std::move(environment)});
  if (const int code = find_tables(*opened); code != 0) return failed("open", path, code);
  map_bytes_ = map_bytes;
  return move_to(opened);
}

StorageStatus Readers::renew(std::uint64_t map_bytes) {
  if (file_ == nullptr) return Done{};
  return map_bytes == map_bytes_ ? move_to(file_) : open(std::string(file_->environment->path()), map_bytes);
}

StorageStatus Readers::move_to(const std::shared_ptr<const Opened>& opened) {
  for (Reader& reader : readers_) {
    auto view = std::make_unique<View>();
    view->file = opened;
    const int code = view->transaction.begin(*opened->environment, MDB_RDONLY);
    if (code != 0) return failed("read", opened->environment->path(), code);
    const std::scoped_lock lock(reader.mutex);
    reader.view.swap(view);
  }
  // Closing a replaced file takes long, so no reader waits for that.
  file_ = opened;
  return Done{};
}

StorageStatus Readers::fetch(std::span<port::RecordRead> reads, port::RecordSource::Lane lane) {
  Reader& reader = readers_[static_cast<std::size_t>(lane)];
  const std::scoped_lock lock(reader.mutex);
  return fetch_records(*reader.view->file, reader.view->transaction, reads);
}

StorageStatus fetch_records(const Opened& file, const Transaction& transaction, std::span<port::RecordRead> reads) {
  const Environment& environment = *file.environment;
  Rows rows(environment, transaction, file.handles);
  PieceReader pieces(environment);
  FaultProbe probe;
  bool is_cold = false;
  for (std::size_t i = 0; i < reads.size(); ++i) {
    TRY(find(rows, environment, reads[i], pieces));
    if (is_cold || !probe.has_waited()) continue;
    is_cold = true;
    read_leaves_ahead(environment, transaction, reads.subspan(i + 1));
  }
  return pieces.read();
}

}  // namespace metastore::storage
