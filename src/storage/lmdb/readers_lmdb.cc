#include "storage/lmdb/readers_lmdb.h"

#include <sys/uio.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <utility>
#include <vector>

#include "storage/lmdb/read_ahead_lmdb.h"
#include "storage/lmdb/rows_lmdb.h"

namespace metastore::storage {

using port::StorageResult;
using port::StorageStatus;

namespace {

/// Copies pieces of values out of the file with few system calls. It does not use LMDB's map: its pages would count as
/// the process's memory, each fault would wait for the disk alone, and a failed read would be a signal.
class PieceReader {
 public:
  void add(std::uint64_t offset, std::span<char> to) {
    const std::uint64_t gap = runs_.empty() ? UINT64_MAX : offset - (runs_.back().offset + runs_.back().bytes);
    if (gap > skipped_.size() || runs_.back().buffers + 2 > IOV_MAX) {
      runs_.push_back({offset, 0, buffers_.size(), 0});
    } else if (gap > 0) {
      append({skipped_.data(), gap});
    }
    append(to);
  }

  /// Returns errno's code, or MDB_PAGE_NOTFOUND if the file is too short.
  int read(int descriptor) {
    auto run = runs_.begin();
    while (run != runs_.end() && read(descriptor, *run, RWF_NOWAIT) == 0) ++run;
    // The rest may not be in the page cache. The disk gets all of it at once. This is only advice.
    for (auto next = run; next != runs_.end(); ++next) {
      read_ahead(descriptor, next->offset, next->bytes);
    }
    for (; run != runs_.end(); ++run) {
      if (const int code = read(descriptor, *run, 0); code != 0) return code;
    }
    return 0;
  }

 private:
  /// Pieces that follow each other in the file, with the heads of their pages between them.
  struct Run {
    std::uint64_t offset;
    std::uint64_t bytes;
    std::size_t first_buffer;
    int buffers;
  };

  void append(std::span<char> to) {
    buffers_.push_back({to.data(), to.size()});
    runs_.back().bytes += to.size();
    ++runs_.back().buffers;
  }

  int read(int descriptor, const Run& run, int flags) {
    ssize_t got = 0;
    do {
      got = ::preadv2(descriptor, &buffers_[run.first_buffer], run.buffers, static_cast<off_t>(run.offset), flags);
    } while (got < 0 && errno == EINTR);
    if (got < 0) return errno;
    return static_cast<std::uint64_t>(got) == run.bytes ? 0 : MDB_PAGE_NOTFOUND;
  }

  std::vector<Run> runs_;
  std::vector<iovec> buffers_;
  std::array<char, 4096> skipped_;
};

/// Copies the message if it is in the tree's own pages. Otherwise it tells `pieces` where it is.
StorageStatus find(Rows& rows, const Environment& environment, port::RecordRead& read, PieceReader& pieces) {
  const NumberKey key(read.record.revision);
  const StorageResult<std::optional<HeadItem>> found = rows.head(Table::records, key.view());
  if (!found) return found.error();
  read.is_found = found.value().has_value();
  if (!read.is_found) return Done{};
  const HeadItem& head = *found.value();
  const std::size_t size = read.record.digest.size;
  if (head.outline ? head.outline->digest.size != size : head.value_size != whole_row_size(size)) {
    return damaged(environment.path(), describe_row(Table::records, key.view()) + " has a wrong size");
  }
  if (!head.outline) {
    Summary unused;
    const StorageResult<BytesView> value = rows.value(Table::records, key.view(), head, unused);
    if (!value) return value.error();
    whole_row_message(value.value()).copy(read.message, size);
    return Done{};
  }
  char* out = read.message;
  return rows.pieces(key.view(), size, [&](const MDB_val& name, const MDB_val& piece) {
    if (environment.page_of(name, piece.mv_data) == environment.page_of(name, name.mv_data)) {
      to_view(piece).copy(out, piece.mv_size);
    } else {
      pieces.add(environment.offset_of(name, piece.mv_data), {out, piece.mv_size});
    }
    out += piece.mv_size;
  });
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
    heads.push_back({key, key});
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
  auto environment = Environment::open(path, map_bytes, MDB_RDONLY | MDB_NOTLS | MDB_NORDAHEAD);
  if (!environment) return environment.error();
  const auto opened = std::make_shared<Opened>(Opened{std::move(environment).value()});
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
  const Environment& environment = *reader.view->file->environment;
  Rows rows(environment, reader.view->transaction, reader.view->file->handles);
  PieceReader pieces;
  FaultProbe probe;
  bool is_cold = false;
  for (std::size_t i = 0; i < reads.size(); ++i) {
    if (const StorageStatus status = find(rows, environment, reads[i], pieces); !status) return status;
    if (is_cold || !probe.has_waited()) continue;
    is_cold = true;
    read_leaves_ahead(environment, reader.view->transaction, reads.subspan(i + 1));
  }
  int descriptor = -1;
  int code = ::mdb_env_get_fd(environment.get(), &descriptor);
  if (code == 0) code = pieces.read(descriptor);
  if (code != 0) return failed("read", environment.path(), code);
  return Done{};
}

}  // namespace metastore::storage
