// The floor of ./dev bench: a server that does no work. It has the product's loop, sockets, TLS, allocator and HTTP/2.
// It stores nothing, answers with as many bytes as a store would, and syncs the bytes of each write before it answers.
// It knows only the calls of the load client, and trusts them.
//
// Usage: floor_server --data-dir=DIRECTORY --listen-client-urls=URL,... [--cert-file=PATH --key-file=PATH]
//                     [--keeps-values | --reads-values]
// With --keeps-values, its log grows, and it keeps each write as a member does: in memory and in a second file.
// With --reads-values, it writes the values to a second file, and answers reads from there, as the sweep needs.
// Other flags are ignored, so it starts like a member.
#include <fcntl.h>

#include <deque>
#include <filesystem>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <span>
#include <sstream>
#include <string>
#include <vector>

#include "api/grpc/gzip.h"
#include "api/http2/transport.h"
#include "core/base/urls.h"
#include "net/network_asio.h"
#include "net/signals_asio.h"
#include "net/tls/tls_network_openssl.h"
#include "net/worker_asio.h"
#include "storage/posix/file_posix.h"
#include "tests/bench/floor_values.h"
#include "tools/bench/wire.h"

namespace metastore::bench {
namespace {

class Floor;
class Client;

struct Stream : api::http2::Stream {
  explicit Stream(Client* client_) : api::http2::Stream(nullptr), client(client_) {}
  bool is_unary() const { return method != "Watch" && method != "LeaseKeepAlive"; }

  Client* const client;
  std::string method;
  std::string request;
  std::uint64_t watchers = 0;
};

/// One connection.
class Client final : public port::ConnectionUser, private port::Task, private api::http2::TransportUser {
 public:
  Client(Floor& floor, port::Loop& loop, std::unique_ptr<port::Connection> connection)
      : floor_(floor), loop_(loop), connection_(std::move(connection)) {
    connection_->set_user(*this);
  }

  /// Sends a message that consists of `head` and `shared`.
  void send(Stream& stream, const Bytes& head, const Bytes& shared = {}) {
    stream.body.begin_message(head.size() + shared.size());
    stream.body.add(head);
    stream.body.add(shared);
    go_on(stream, stream.is_unary());
  }
  /// Sends a response while it is made. `add` adds some bytes to the stream's body, and returns true after the last.
  void send_in_parts(Stream& stream, std::function<bool()> add) {
    parted_.emplace_back(&stream, std::move(add));
    loop_.run_soon(*this);
  }

 private:
  void go_on(Stream& stream, bool is_over) {
    stream.has_answer_begun() ? transport_.resume(stream) : transport_.begin_answer(stream);
    if (is_over) transport_.end_answer(stream, api::http2::Ending::trailers);
    loop_.run_soon(*this);
  }
  api::http2::Stream& on_opened() override {
    if (unused_.empty()) return streams_.emplace_back(this);
    Stream& stream = *unused_.back();
    unused_.pop_back();
    return stream;
  }
  void on_header(api::http2::Stream& stream, std::string_view name, std::string_view value) override {
    if (name == ":path") static_cast<Stream&>(stream).method = value.substr(value.rfind('/') + 1);
  }
  void on_body(api::http2::Stream& opened, BytesView bytes) override;
  void on_closed(api::http2::Stream& stream) override {
    stream.body.clear();
    unused_.push_back(&static_cast<Stream&>(stream));
  }
  void on_failed() override { UNREACHABLE(); }
  void on_head_complete(api::http2::Stream&) override {}
  void on_request_end(api::http2::Stream&) override {}
  void on_reset(const api::http2::Stream*) override {}
  void on_ping() override {}
  void on_sent(api::http2::Stream&, std::uint64_t, std::uint64_t) override {}

  void on_bytes(BytesView bytes) override {
    transport_.receive(bytes);
    loop_.run_soon(*this);
  }
  void on_drained() override {
    is_writing_ = false;
    loop_.run_soon(*this);
  }
  void on_closed() override;
  void run() override {
    if (is_writing_) return;
    if (!parted_.empty() && parted_.front().first->body.unsent_bytes() < limits.connection_write_bytes) {
      const bool is_over = parted_.front().second();
      go_on(*parted_.front().first, is_over);
      if (is_over) parted_.pop_front();
    }
    transport_.write_to(out_, limits.connection_write_bytes);
    if (out_.empty()) return;
    is_writing_ = true;
    const std::size_t size = out_.tail().size();
    connection_->write(std::exchange(out_, {}));
    out_.tail().reserve(size);
  }

  static constexpr Limits limits{.stream_window_bytes = 1 << 30, .connection_window_bytes = 1 << 30};
  Floor& floor_;
  port::Loop& loop_;
  std::unique_ptr<port::Connection> connection_;
  api::http2::Transport transport_{limits, *this};
  std::deque<Stream> streams_;
  std::vector<Stream*> unused_;
  std::deque<std::pair<Stream*, std::function<bool()>>> parted_;
  Rope out_;
  bool is_writing_ = false;
};

/// Keeps writes in memory, and appends them to a file in the size of checkpoints. It has no index and no checksums.
class Keeper final : private port::Job {
 public:
  Keeper(net::LoopAsio& loop, const std::string& path)
      : file_(path, ::open(path.c_str(), O_RDWR | O_CREAT, 0600), true),
        worker_(loop, "engine", net::WorkerAsio::Kind::bulk) {}

  void keep(BytesView message) {
    unsaved_.push_back(kept_.emplace_back(Bytes::copy_of(message)).view());
    unsaved_bytes_ += message.size();
    if (!saving_.empty() || unsaved_bytes_ < Limits().checkpoint_bytes) return;
    saving_.swap(unsaved_);
    unsaved_bytes_ = 0;
    worker_.submit(*this);
  }

 private:
  void run() override {
    ASSERT(file_.write_at(file_.size().value(), saving_).ok());
    ASSERT(file_.sync().ok());
  }
  void done() override { saving_.clear(); }

  std::deque<Bytes> kept_;
  std::vector<BytesView> unsaved_;
  std::vector<BytesView> saving_;
  std::size_t unsaved_bytes_ = 0;
  storage::PosixFile file_;
  net::WorkerAsio worker_;
};

/// Answers the sweep's reads with the values of its puts, and syncs them in the size of checkpoints.
class Reader final : private port::Job {
 public:
  Reader(net::LoopAsio& loop, const std::string& path)
      : file_(path, ::open(path.c_str(), O_RDWR | O_CREAT, 0600), true),
        worker_(loop, "engine", net::WorkerAsio::Kind::bulk) {}

  /// Returns false for a write, which the caller must still log and answer.
  bool serve(Stream& stream, BytesView message, const Bytes& header, std::uint64_t revision) {
    if (stream.method.starts_with("Range")) return list(stream, message, header), true;
    if (stream.method == "Put") return put(message, revision), false;
    if (const BytesView compare = bytes_in(message, proto::TxnRequest::compare); !compare.empty()) {
      stream.client->send(stream, header, Bytes::copy_of(number_field(proto::TxnResponse::succeeded, differ(compare))));
      return true;
    }
    each_field(message, [&](int, std::uint64_t, BytesView operation) {
      put(bytes_in(operation, proto::RequestOp::request_put), revision);
    });
    return false;
  }

 private:
  using Place = FloorValues::Place;

  void put(BytesView request, std::uint64_t revision) {
    unsynced_bytes_ += values_.put(request, revision);
    if (unsynced_bytes_ < Limits().checkpoint_bytes || std::exchange(is_syncing_, true)) return;
    unsynced_bytes_ = 0;
    worker_.submit(*this);
  }
  void run() override { ASSERT(file_.sync().ok()); }
  void done() override { is_syncing_ = false; }

  bool differ(BytesView compare) {
    const BytesView operand = bytes_in(compare, proto::Compare::value);
    return std::ranges::all_of(
        values_.find(bytes_in(compare, proto::Compare::key), bytes_in(compare, proto::Compare::range_end)),
        [&](const Place& place) { return values_.value_at(place) != operand; });
  }

  void list(Stream& stream, BytesView request, const Bytes& header) {
    using Request = proto::RangeRequest;
    std::vector<Place> places = values_.find(bytes_in(request, Request::key), bytes_in(request, Request::range_end),
                                             number_in(request, Request::revision), number_in(request, Request::limit));
    const bool is_stream = stream.method == "RangeStream";
    if (!is_stream) {
      stream.body.begin_message(header.size() + FloorValues::size_of(places));
      stream.body.add(header);
    }
    if (number_in(request, Request::sort_target) != 0) return send_by_value(stream, places);
    stream.client->send_in_parts(stream, [=, this, &stream, done = 0UZ] mutable {
      const std::size_t first = done;
      for (std::size_t bytes = 0; done < places.size() && bytes < Limits().connection_write_bytes;)
        bytes += places[done++].size;
      const Bytes part = values_.read(std::span(places).subspan(first, done - first));
      if (is_stream) {
        const Bytes head = Bytes::copy_of(field_head(proto::RangeStreamResponse::range_response, part.size()));
        stream.body.begin_message(head.size() + part.size());
        stream.body.add(head);
      }
      stream.body.add(part);
      return done == places.size();
    });
  }

  void send_by_value(Stream& stream, std::span<const Place> places) {
    std::vector<std::pair<BytesView, Bytes>> records;
    for (const Place& place : places) {
      const Bytes record = values_.read({&place, 1});
      records.emplace_back(FloorValues::value_of(record.view()), record);
    }
    std::ranges::sort(records, {}, &std::pair<BytesView, Bytes>::first);
    stream.client->send_in_parts(stream, [&stream, records = std::move(records)] {
      for (const auto& [value, record] : records) stream.body.add(record);
      return true;
    });
  }

  storage::PosixFile file_;
  FloorValues values_{file_};
  std::size_t unsynced_bytes_ = 0;
  bool is_syncing_ = false;
  net::WorkerAsio worker_;
};

class Floor final : public port::Acceptor, public port::Logger, private port::Task {
 public:
  Floor(net::LoopAsio& loop, const std::string& directory, bool keeps_values, bool reads_values)
      : loop_(loop), sync_(*this, directory + "/log"), worker_(loop, "wal") {
    if (keeps_values) keeper_.emplace(loop, directory + "/values");
    if (reads_values) reader_.emplace(loop, directory + "/values");
  }

  void on_message(Stream& stream, BytesView message) {
    if (stream.method == "LeaseKeepAlive") return stream.client->send(stream, header_, time_to_live_);
    if (stream.method == "Watch") {
      if (stream.watchers == 0) watches_.push_back(&stream);
      return stream.client->send(stream, header_,
                                 Bytes::copy_of(number_field(2, stream.watchers++) + number_field(3, 1)));
    }
    if (reader_ && reader_->serve(stream, message, header_, revision_ + 1)) return;
    const BytesView operation = stream.method == "Txn" ? bytes_in(message, 2) : BytesView();
    const BytesView put = stream.method == "Put" ? message : bytes_in(operation, 2);
    if (put.empty() && stream.method != "LeaseGrant") {
      const std::uint64_t limit = stream.method == "Range" ? number_in(message, 3) : 0;
      return stream.client->send(stream, header_, records(std::max<std::uint64_t>(limit, 1)));
    }
    gathered_.bytes.append(message);
    if (keeper_) keeper_->keep(message);
    gathered_.streams.push_back(&stream);
    if (!put.empty()) on_put(put);
    loop_.run_soon(*this);
  }
  void forget(const Client& client) {
    std::erase_if(watches_, [&](const Stream* stream) { return stream->client == &client; });
    clients_.remove_if([&](const Client& other) { return &other == &client; });
  }

 private:
  struct Batch {
    std::string bytes;
    std::vector<Stream*> streams;
    std::string events;
    std::uint64_t revision = 1;
  };

  /// Writes a batch into a ring of blocks that are allocated already. No sync is cheaper.
  struct Sync final : port::Job {
    static constexpr std::size_t file_bytes = 64 << 20;

    Sync(Floor& floor_, const std::string& path)
        : floor(floor_), file(path, ::open(path.c_str(), O_RDWR | O_CREAT, 0600), true) {
      file.write_directly();
      ASSERT(file.write_zeros(0, file_bytes).ok());
      ASSERT(file.sync().ok());
    }
    void run() override {
      const BytesView bytes = batch.bytes;
      if (end + bytes.size() > file_bytes && !floor.keeper_) end = 0;
      ASSERT(file.write_at(std::exchange(end, end + bytes.size()), {&bytes, 1}).ok());
      ASSERT(file.sync().ok());
    }
    void done() override { floor.on_synced(); }

    Floor& floor;
    storage::PosixFile file;
    std::size_t end = 0;
    Batch batch;
  };

  void on_accepted(std::unique_ptr<port::Connection> connection) override {
    clients_.emplace_back(*this, loop_, std::move(connection));
  }
  void log(const std::vector<LogLine>&) override {}

  void on_put(BytesView put) {
    ++revision_;
    const BytesView value = bytes_in(put, 2);
    if (value.size() != std::exchange(value_bytes_, value.size())) records_.clear();
    if (watches_.empty()) return;
    gathered_.events += bytes_field(
        11, bytes_field(2, bytes_field(1, bytes_in(put, 1)) + number_field(3, revision_) + bytes_field(5, value)));
  }
  /// Of the size of the last put.
  const Bytes& records(std::uint64_t count) {
    Bytes& known = records_[count];
    if (!known.empty()) return known;
    const std::string one = bytes_field(2, bytes_field(1, "/bench/000000000") + number_field(3, revision_) +
                                               bytes_field(5, std::string(value_bytes_, 'v')));
    std::string bytes;
    for (std::uint64_t i = 0; i < count; ++i) bytes += one;
    return known = Bytes::copy_of(bytes);
  }

  void run() override {
    if (!sync_.batch.streams.empty() || gathered_.streams.empty()) return;
    gathered_.revision = revision_;
    std::swap(gathered_, sync_.batch);
    worker_.submit(sync_);
  }
  void on_synced() {
    Batch& batch = sync_.batch;
    header_ = header_at(batch.revision);
    for (Stream* stream : batch.streams) {
      stream->client->send(*stream, header_, stream->method == "LeaseGrant" ? lease_ : Bytes());
    }
    if (!batch.events.empty()) {
      const Bytes events = Bytes::copy_of(std::exchange(batch.events, {}));
      for (Stream* stream : watches_) {
        for (std::uint64_t id = 0; id < stream->watchers; ++id)
          stream->client->send(*stream, Bytes::copy_of(std::string(header_.view()) + number_field(2, id)), events);
      }
    }
    batch.bytes.clear();
    batch.streams.clear();
    run();
  }
  static Bytes header_at(std::uint64_t revision) { return Bytes::copy_of(bytes_field(1, number_field(3, revision))); }

  net::LoopAsio& loop_;
  std::optional<Keeper> keeper_;
  std::optional<Reader> reader_;
  Sync sync_;
  net::WorkerAsio worker_;
  std::list<Client> clients_;
  Batch gathered_;
  std::uint64_t revision_ = 1;
  Bytes header_ = header_at(1);
  const Bytes lease_ = Bytes::copy_of(number_field(2, 1));
  const Bytes time_to_live_ = Bytes::copy_of(number_field(3, 3'600));
  std::size_t value_bytes_ = 0;
  std::map<std::uint64_t, Bytes> records_;  ///< By their number.
  std::vector<Stream*> watches_;
};

void Client::on_body(api::http2::Stream& opened, BytesView bytes) {
  auto& stream = static_cast<Stream&>(opened);
  transport_.open_window(stream);
  each_message(stream.request, bytes, [&](BytesView message) {
    // No protobuf message begins with gzip's first byte.
    if (!message.starts_with('\x1f')) return floor_.on_message(stream, message);
    floor_.on_message(stream, api::gunzip(message, INT32_MAX).value());
  });
}

void Client::on_closed() {
  loop_.cancel(*this);
  floor_.forget(*this);
}

int serve(std::map<std::string, std::string> flags) {
  net::LoopAsio loop;
  std::filesystem::create_directories(flags["--data-dir"]);
  Floor floor(loop, flags["--data-dir"], flags.contains("--keeps-values"), flags.contains("--reads-values"));
  net::NetworkAsio plain(loop);
  std::optional<net::TlsNetwork> encrypted;
  if (flags.contains("--cert-file")) {
    std::vector<std::unique_ptr<port::Worker>> workers;
    workers.push_back(std::make_unique<net::WorkerAsio>(loop, "tls-handshake"));
    const net::TlsSettings settings{.certificate_file = flags["--cert-file"], .key_file = flags["--key-file"]};
    encrypted.emplace(net::TlsContexts::open(settings).value(), net::TlsPorts{loop, plain, floor}, std::move(workers),
                      "");
  }
  std::vector<std::unique_ptr<port::Listener>> listeners;
  std::istringstream urls(flags["--listen-client-urls"] + "," + flags["--listen-client-http-urls"]);
  for (std::string text; std::getline(urls, text, ',');) {
    if (text.empty()) continue;
    const Url url = parse_url(text).value();
    port::Network& network = url.is_encrypted() ? static_cast<port::Network&>(*encrypted) : plain;
    listeners.emplace_back(network.listen(url.host, url.port, floor).value())->accept();
  }
  // A profile is written only by a program that ends normally.
  const net::SignalsAsio signals(loop, [&](int) { loop.stop(); });
  loop.run();
  return 0;
}

}  // namespace
}  // namespace metastore::bench

int main(int argc, char** argv) {
  std::map<std::string, std::string> flags;
  for (const std::string_view word : std::span(argv + 1, argv + argc)) {
    const std::size_t equals = word.find('=');
    flags[std::string(word.substr(0, equals))] = word.substr(equals + 1);
  }
  return metastore::bench::serve(std::move(flags));
}
