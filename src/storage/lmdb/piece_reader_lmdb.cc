#include "storage/lmdb/piece_reader_lmdb.h"

#include <cerrno>
#include <climits>

#include "storage/lmdb/read_ahead_lmdb.h"

namespace metastore::storage {

void PieceReader::add(const MDB_val& name, const MDB_val& piece, char* to) {
  if (environment_.page_of(name, piece.mv_data) == environment_.page_of(name, name.mv_data)) {
    to_view(piece).copy(to, piece.mv_size);
    return;
  }
  const std::uint64_t offset = environment_.offset_of(name, piece.mv_data);
  const std::uint64_t gap = runs_.empty() ? UINT64_MAX : offset - (runs_.back().offset + runs_.back().bytes);
  if (gap > skipped_.size() || runs_.back().buffers + 2 > IOV_MAX) {
    runs_.push_back({offset, 0, buffers_.size(), 0});
  } else if (gap > 0) {
    append({skipped_.data(), gap});
  }
  append({to, piece.mv_size});
}

port::StorageStatus PieceReader::read() {
  auto run = runs_.begin();
  while (run != runs_.end() && read(*run, RWF_NOWAIT) == 0) ++run;
  // The rest may not be in the page cache. The disk gets all of it at once. This is only advice.
  for (auto next = run; next != runs_.end(); ++next) read_ahead(environment_.descriptor(), next->offset, next->bytes);
  int code = 0;
  for (; run != runs_.end() && code == 0; ++run) code = read(*run, 0);
  runs_.clear();
  buffers_.clear();
  if (code != 0) return failed("read", environment_.path(), code);
  return Done{};
}

void PieceReader::append(std::span<char> to) {
  buffers_.push_back({to.data(), to.size()});
  runs_.back().bytes += to.size();
  ++runs_.back().buffers;
}

int PieceReader::read(const Run& run, int flags) {
  const iovec* const buffers = &buffers_[run.first_buffer];
  const auto read_once = [&](const iovec* first, int count, std::uint64_t skipped) {
    ssize_t got = 0;
    do {
      got = ::preadv2(environment_.descriptor(), first, count, static_cast<off_t>(run.offset + skipped), flags);
    } while (got < 0 && errno == EINTR);
    return got;
  };
  const ssize_t got = read_once(buffers, run.buffers, 0);
  if (got < 0) return errno;
  if (static_cast<std::uint64_t>(got) == run.bytes) return 0;
  // A read also ends early before a page that fails. Only the next one reports that.
  const iovec next{skipped_.data(), 1};
  return read_once(&next, 1, static_cast<std::uint64_t>(got)) < 0 ? errno : MDB_PAGE_NOTFOUND;
}

}  // namespace metastore::storage
