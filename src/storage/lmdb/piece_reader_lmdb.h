// Copies pieces of values out of the file with few system calls. It does not use LMDB's map: its pages would count as
// the process's memory, each fault would wait for the disk alone, and a failed read would be a signal.
#ifndef METASTORE_STORAGE_LMDB_PIECE_READER_LMDB_H_
#define METASTORE_STORAGE_LMDB_PIECE_READER_LMDB_H_

#include <sys/uio.h>

#include <array>
#include <cstdint>
#include <span>
#include <vector>

#include "storage/lmdb/environment_lmdb.h"

namespace metastore::storage {

class PieceReader {
 public:
  explicit PieceReader(const Environment& environment) : environment_(environment) {}

  /// `to` has the piece after read(). Requires: Environment::find_pages(), and a transaction that only reads.
  void add(const MDB_val& name, const MDB_val& piece, char* to);
  /// Reads the pieces that were added since the last call.
  port::StorageStatus read();

 private:
  /// Pieces that follow each other in the file, with the heads of their pages between them.
  struct Run {
    std::uint64_t offset;
    std::uint64_t bytes;
    std::size_t first_buffer;
    int buffers;
  };

  void append(std::span<char> to);
  /// Returns errno's code, or MDB_PAGE_NOTFOUND if the file is too short.
  int read(const Run& run, int flags);

  const Environment& environment_;
  std::vector<Run> runs_;
  std::vector<iovec> buffers_;
  std::array<char, 4096> skipped_;
};

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_LMDB_PIECE_READER_LMDB_H_
