#include "recorder/engine_reader_lmdb.h"

#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "storage/lmdb/rows_lmdb.h"

namespace metastore::recorder {
namespace {

/// A read that fails so often has met damage, and not a commit.
constexpr int read_attempts_max = 100;
/// The first byte of an answer.
constexpr char rows_follow = 'r';
constexpr char error_follows = 'e';

/// These three return false if the other process has ended.
bool transfer_all(int socket, char* bytes, std::size_t size, bool sends) {
  while (size > 0) {
    const ssize_t done = sends ? ::send(socket, bytes, size, MSG_NOSIGNAL) : ::recv(socket, bytes, size, 0);
    if (done < 0 && errno == EINTR) continue;
    if (done <= 0) return false;
    bytes += done;
    size -= static_cast<std::size_t>(done);
  }
  return true;
}

bool send_message(int socket, std::string message) {
  std::size_t size = message.size();
  return transfer_all(socket, reinterpret_cast<char*>(&size), sizeof size, true) &&
         transfer_all(socket, message.data(), size, true);
}

bool receive_message(int socket, std::string& message) {
  std::size_t size = 0;
  if (!transfer_all(socket, reinterpret_cast<char*>(&size), sizeof size, false)) return false;
  message.resize(size);
  return transfer_all(socket, message.data(), size, false);
}

/// The child's side of one request.
class RowsRequest final : private port::RowVisitor {
 public:
  explicit RowsRequest(BytesView request)
      : in_(request),
        path_(in_.bytes()),
        table_(static_cast<Table>(in_.u64())),
        bytes_(in_.u64()),
        wants_outlines_(in_.boolean()) {}

  std::string answer() {
    const port::StorageStatus status = read();
    return status ? std::move(answer_) : error_follows + storage::encode_error(status.error());
  }

 private:
  port::StorageStatus read() {
    // LMDB never maps less than the file has.
    auto environment = TRY(storage::Environment::open(path_, EngineReader::slice_bytes, MDB_RDONLY | MDB_NORDAHEAD));
    storage::Transaction transaction;
    storage::TableHandles handles;
    int code = transaction.begin(*environment, MDB_RDONLY);
    if (code == 0) code = storage::open_tables(transaction, 0, handles);
    if (code != 0) return storage::failed("read", path_, code);
    storage::Rows rows(*environment, transaction, handles);
    const storage::Summary all = TRY(rows.format());
    while (!in_.at_end()) {
      first_key_ = in_.bytes();
      storage::Summary found;
      TRY(rows.read(table_, found, all, *this));
    }
    MDB_envinfo now{};
    code = ::mdb_env_info(environment->get(), &now);
    if (code != 0) return storage::failed("read", path_, code);
    if (now.me_last_txnid <= ::mdb_txn_id(transaction.get()) + 1) return Done{};
    return port::StorageError{"cannot read " + path_ + ": its member changes it too fast",
                              "send it SIGUSR1 to get a copy"};
  }

  port::StorageStatus row(BytesView key, BytesView value) override {
    Encoder out(answer_);
    out.bytes(key);
    out.bytes(value);
    return Done{};
  }
  BytesView first_key() const override { return first_key_; }
  bool wants_more() const override { return answer_.size() < bytes_; }
  bool wants_outlines() const override { return wants_outlines_; }

  Decoder in_;
  const std::string path_;
  const Table table_;
  const std::uint64_t bytes_;
  const bool wants_outlines_;
  BytesView first_key_;
  std::string answer_ = std::string(1, rows_follow);
};

/// Ends when the parent closes the socket. It runs none of the parent's code, and prints nothing.
[[noreturn]] void serve_rows(int socket) {
  constexpr rlimit no_core{0, 0};
  if (::dup2(socket, STDIN_FILENO) < 0 || ::setrlimit(RLIMIT_CORE, &no_core) != 0) ::_exit(1);
  ::closefrom(STDOUT_FILENO);
  std::string request;
  while (receive_message(STDIN_FILENO, request) && send_message(STDIN_FILENO, RowsRequest(request).answer())) {
  }
  ::_exit(0);
}

port::StorageError no_reader(int error) {
  return {std::string("cannot start a process to read the engine's file: ") + std::strerror(error)};
}

}  // namespace

port::StorageStatus EngineReader::start_child() {
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0) return no_reader(errno);
  child_ = ::fork();
  const int error = errno;
  if (child_ == 0) serve_rows(ends[1]);
  ::close(ends[1]);
  socket_ = ends[0];
  if (child_ > 0) return Done{};
  end_child();
  return no_reader(error);
}

void EngineReader::end_child() {
  if (socket_ >= 0) ::close(std::exchange(socket_, -1));
  // Its exit status says no more than the end of its socket.
  while (child_ > 0 && ::waitpid(child_, nullptr, 0) < 0 && errno == EINTR) {
  }
  child_ = -1;
}

port::StorageResult<std::string> EngineReader::ask(const std::string& path, Table table,
                                                   std::span<const std::string> keys, std::uint64_t bytes,
                                                   bool wants_outlines) {
  std::string request;
  Encoder out(request);
  out.bytes(BytesView(path));
  out.u64(static_cast<std::uint64_t>(table));
  out.u64(bytes);
  out.boolean(wants_outlines);
  for (const BytesView key : keys) out.bytes(key);
  std::string answer;
  for (int attempt = 0; attempt < read_attempts_max; ++attempt) {
    TRY(child_ < 0 ? start_child() : Done{});
    if (!send_message(socket_, request) || !receive_message(socket_, answer)) {
      end_child();
      answer = error_follows +
               storage::encode_error({path + " is damaged: the process that read it has crashed or was killed"});
    }
    if (answer[0] == rows_follow) return answer.substr(1);
  }
  return *storage::decode_error(answer.substr(1));
}

port::StorageStatus EngineReader::read(const std::string& path, port::RowVisitor& visitor) {
  for (std::string next_key;;) {
    const auto rows = TRY(ask(path, Table::records, {&next_key, 1}, slice_bytes, visitor.wants_outlines()));
    if (rows.empty()) return Done{};
    for (Decoder in(rows); !in.at_end();) {
      const BytesView key = in.bytes();
      if (const auto status = visitor.row(key, in.bytes()); !status || !visitor.wants_more()) return status;
      next_key.assign(key) += '\0';
    }
  }
}

port::StorageStatus EngineReader::find(const std::string& path, std::span<const std::string> keys,
                                       port::RowVisitor& visitor, Table table) {
  const auto rows = TRY(ask(path, table, keys, 0, false));
  for (Decoder in(rows); !in.at_end();) {
    const BytesView key = in.bytes();
    TRY(visitor.row(key, in.bytes()));
  }
  return Done{};
}

}  // namespace metastore::recorder
