// A snapshot sender and a receiver without the replicas around them: limits on parts under way, and damaged parts.
#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include "core/replica/snapshots/snapshot_receiver.h"
#include "core/replica/snapshots/snapshot_sender.h"

namespace metastore {
namespace {

constexpr MemberId sending(1);
constexpr MemberId receiving(2);
constexpr std::uint64_t value_bytes = 100;
/// The most that a row takes besides its value.
constexpr std::uint64_t row_overhead = 60;

Limits small_limits() {
  Limits limits;
  limits.snapshot_part_bytes = 1'000;
  limits.snapshot_window_bytes = 8'000;
  limits.snapshot_keys_a_step = 100;
  return limits;
}

const raft::Mark snapshot_mark{LogIndex(9), Term(2), {{sending, receiving}, {}}};

struct Exchange {
  explicit Exchange(int keys, const Limits& limits_ = small_limits()) : Exchange(keys, limits_, limits_) {}
  Exchange(int keys, const Limits& limits_, const Limits& receivers_limits)
      : limits(limits_),
        sender(sending, 1, Duration::seconds(1), limits, holds),
        receiver(receiving, Incarnation(1), receivers_limits),
        now(Instant::from_nanoseconds(0)) {
    for (int key = 0; key < keys; ++key) {
      mvcc::Transaction transaction(applier.store());
      transaction.put("k" + std::to_string(key), std::string(value_bytes, 'v'), LeaseId());
      transaction.commit();
    }
    sender.open(now, Term(3), receiving, ImageReader(snapshot_mark, applier, Members(), ""), 0);
  }

  /// Runs one step of the sender and gives its messages to the receiver.
  void send() {
    std::vector<Envelope> out;
    sender.run(now, applier.store(), out);
    sent_bytes = 0;
    for (Envelope& envelope : out) {
      if (auto* part = get_if<SnapshotPart>(&envelope.message)) {
        sent_bytes += part->rows.size();
        largest_part = std::max<std::uint64_t>(largest_part, part->rows.size());
        if (change) change(*part);
        receiver.on_part(sending, *part);
      } else {
        const auto& offer = get_as<raft::SnapshotOffer>(envelope.message);
        image = offer.image;
        receiver.on_offer(sending, offer);
      }
    }
  }
  /// Runs one step of the receiver. If `stages`, its engine then stages the parts.
  void receive(bool stages = true) {
    Effects effects;
    std::vector<Envelope> out;
    receiver.run(effects, out);
    staged_bytes = 0;
    for (const ImageStep& step : effects.image_steps) {
      staged_bytes += step.rows.size();
      if (step.kind == ImageStep::Kind::drop) {
        ++drops;
      } else if (stages) {
        receiver.on_staged({step.image, step.parts});
      }
    }
    for (const LogLine& line : effects.log_lines) {
      for (const LogField& field : line.fields) {
        if (field.key == "error") refusal = get_as<std::string>(field.value);
      }
    }
    for (const Envelope& envelope : out) {
      is_unwanted = sender.on_reply(now, receiving, get_as<raft::SnapshotReply>(envelope.message)) || is_unwanted;
    }
  }
  /// Runs both sides until the image is complete or refused.
  void exchange() {
    for (int step = 0; step < 10'000 && !receiver.complete().has_value() && !is_unwanted; ++step) {
      send();
      receive();
    }
  }

  const Limits limits;
  kv::Applier applier;
  mvcc::Holds holds;
  SnapshotSender sender;
  SnapshotReceiver receiver;
  Instant now;
  std::function<void(SnapshotPart&)> change;
  std::uint64_t sent_bytes = 0;    ///< In the last step.
  std::uint64_t staged_bytes = 0;  ///< In the last step.
  std::uint64_t largest_part = 0;
  std::uint64_t image = 0;  ///< The sender's number of the last offered image.
  int drops = 0;
  bool is_unwanted = false;
  std::string refusal;
};

TEST_CASE("the size of parts, the bytes under way and the work per step are bounded on both sides") {
  Exchange exchange(3'000);
  const Limits& limits = exchange.limits;
  const std::uint64_t part_max = limits.snapshot_part_bytes + value_bytes + row_overhead;
  std::uint64_t total = 0;
  while (!exchange.receiver.complete().has_value()) {
    exchange.send();
    CHECK(exchange.sent_bytes <= 2 * limits.snapshot_part_bytes + part_max);
    CHECK(exchange.sender.unacknowledged_bytes() <= limits.snapshot_window_bytes + part_max);
    CHECK(exchange.receiver.waiting_bytes() <= limits.snapshot_window_bytes + part_max);
    exchange.receive();
    CHECK(exchange.staged_bytes <= 2 * limits.snapshot_part_bytes + part_max);
    total += exchange.staged_bytes;
    exchange.now = exchange.now + Duration::milliseconds(1);
  }
  CHECK(exchange.largest_part > limits.snapshot_part_bytes / 2);
  CHECK(exchange.largest_part <= part_max);
  CHECK(total > 3'000 * value_bytes);
  CHECK(exchange.receiver.complete() == snapshot_mark);
  CHECK(exchange.receiver.take().applier->hash() == exchange.applier.hash());
}

TEST_CASE("a large part is not repeated while a slow link may still be carrying it") {
  Exchange exchange(4'000, {.snapshot_part_bytes = 1'000'000});
  const auto sent_within = [&](int seconds) {
    std::uint64_t sent = 0;
    for (int step = 0; step < 10 * seconds; ++step) {
      exchange.send();
      sent += exchange.sent_bytes;
      exchange.receive(false);
      exchange.now = exchange.now + Duration::milliseconds(100);
    }
    return sent;
  };
  CHECK(sent_within(1) > 4'000 * value_bytes);
  CHECK(sent_within(2) == 0);
  CHECK(sent_within(5) > 0);
}

TEST_CASE("no more is under way than may wait for one peer") {
  Limits limits = small_limits();
  limits.peer_bulk_bytes_max = 4'000;
  Exchange exchange(3'000, limits);
  while (!exchange.receiver.complete().has_value()) {
    exchange.send();
    CHECK(exchange.sender.unacknowledged_bytes() <= limits.peer_bulk_bytes_max);
    exchange.receive();
  }
  CHECK(exchange.receiver.complete() == snapshot_mark);
}

TEST_CASE("while the receiver's engine is stalled, at most one window is read and sent") {
  Exchange exchange(3'000);
  std::uint64_t sent = 0;
  for (int step = 0; step < 100; ++step) {
    exchange.send();
    sent += exchange.sent_bytes;
    exchange.receive(false);
  }
  CHECK(sent <= exchange.limits.snapshot_window_bytes + exchange.largest_part);
  CHECK_FALSE(exchange.sender.has_more());
}

TEST_CASE("a receiver with a smaller window than its leader's gets all parts without waiting for another offer") {
  Limits tiny = small_limits();
  tiny.snapshot_window_bytes = 1;
  Exchange exchange(300, small_limits(), tiny);
  for (int round = 0; round < 1'000; ++round) {
    for (int step = 0; step < 4; ++step) exchange.send();
    exchange.receive();
    exchange.send();
    for (int step = 0; step < 4; ++step) exchange.receive();
  }
  CHECK(exchange.receiver.complete() == snapshot_mark);
}

TEST_CASE("a row that is larger than a part and a window is sent alone") {
  Exchange exchange(0);
  for (int i = 0; i < 3; ++i) {
    mvcc::Transaction transaction(exchange.applier.store());
    transaction.put("large" + std::to_string(i), std::string(20'000, 'v'), LeaseId());
    transaction.commit();
  }
  exchange.sender.open(exchange.now, Term(3), receiving, ImageReader(snapshot_mark, exchange.applier, Members(), ""),
                       0);
  exchange.exchange();
  CHECK(exchange.receiver.complete() == snapshot_mark);
  CHECK(exchange.largest_part < 20'000 + 1'000 + row_overhead);
}

TEST_CASE("with a minimal queue for the peer, a snapshot is sent part by part") {
  Limits limits = small_limits();
  limits.peer_bulk_bytes_max = 1;
  Exchange exchange(100, limits);
  exchange.exchange();
  CHECK(exchange.receiver.complete() == snapshot_mark);
}

TEST_CASE("a transfer is given up if its peer is silent, or restarts without its parts") {
  Exchange silent(100);
  silent.send();
  silent.now = silent.now + Duration::seconds(9);
  CHECK(silent.sender.take_lost(silent.now).empty());
  silent.now = silent.now + Duration::seconds(2);
  CHECK(silent.sender.take_lost(silent.now) == std::vector<MemberId>{receiving});
  CHECK(silent.sender.empty());

  Exchange restarted(100);
  for (int step = 0; step < 3; ++step) {
    restarted.send();
    restarted.receive();
  }
  const raft::SnapshotReply reply{Term(3), restarted.image, true, 0, Incarnation(2)};
  CHECK_FALSE(restarted.sender.on_reply(restarted.now, receiving, reply));
  CHECK(restarted.sender.take_lost(restarted.now) == std::vector<MemberId>{receiving});
}

TEST_CASE("an image with any damaged part is refused, dropped and not requested again") {
  const auto refusal = [](const std::function<void(SnapshotPart&)>& change) {
    Exchange exchange(200);
    exchange.change = change;
    exchange.exchange();
    CHECK(exchange.is_unwanted);
    CHECK(exchange.drops <= 1);
    CHECK_FALSE(exchange.receiver.complete().has_value());
    // The receiver ignores further parts of the refused image, and accepts the next image.
    exchange.change = nullptr;
    exchange.is_unwanted = false;
    exchange.sender.open(exchange.now, Term(3), receiving, ImageReader(snapshot_mark, exchange.applier, Members(), ""),
                         0);
    exchange.exchange();
    CHECK(exchange.receiver.complete() == snapshot_mark);
    return exchange.refusal;
  };
  const auto replace = [](SnapshotPart& part, std::uint64_t checksum_before, const std::string& rows) {
    part.rows = Bytes::copy_of(rows);
    part.checksum = checksum_of(checksum_before, rows);
  };
  CHECK(refusal([](SnapshotPart& part) {
          if (part.number == 4) ++part.checksum;
        }) == "a part has a wrong checksum");
  std::uint64_t before = 0;
  CHECK(refusal([&](SnapshotPart& part) {
          if (part.number == 4) replace(part, before, "\1\2");
          before = part.checksum;
        }) == "a part does not contain valid rows");
  CHECK(refusal([&](SnapshotPart& part) {
          RowWriter rows;
          rows.put(Table::leases, "k", "v");
          if (part.number == 4) replace(part, before, std::string(rows.take().view()));
          before = part.checksum;
        }) == "the row 6b of table leases cannot be read");
  // A snapshot must not contain a deleted row.
  CHECK(refusal([&](SnapshotPart& part) {
          RowWriter rows;
          rows.erase(Table::leases, "12345678");
          if (part.number == 4) replace(part, before, std::string(rows.take().view()));
          before = part.checksum;
        }) == "a part does not contain valid rows");
  CHECK(refusal([](SnapshotPart& part) {
          if (part.is_last) ++part.state_hash;
        }) == "the state has a wrong hash");
  CHECK(refusal([](SnapshotPart& part) {
          if (part.number == 2) part.is_last = true;
        }) == "the image ends at another entry than its offer");
}

/// One follower and the leaders of two terms, which each send their first snapshot.
struct TwoLeaders {
  TwoLeaders() {
    for (int key = 0; key < 100; ++key) {
      mvcc::Transaction transaction(applier.store());
      transaction.put("k" + std::to_string(key), std::string(value_bytes, 'v'), LeaseId());
      transaction.commit();
    }
  }

  /// Runs one step of `sender` and one of the follower. The follower's engine does not answer.
  std::vector<ImageStep> exchange(MemberId from, SnapshotSender& sender) {
    std::vector<Envelope> out;
    sender.run(now, applier.store(), out);
    for (const Envelope& envelope : out) {
      if (const auto* part = get_if<SnapshotPart>(&envelope.message)) {
        receiver.on_part(from, *part);
      } else {
        offered.push_back(get_as<raft::SnapshotOffer>(envelope.message).image);
        receiver.on_offer(from, get_as<raft::SnapshotOffer>(envelope.message));
      }
    }
    Effects effects;
    out.clear();
    receiver.run(effects, out);
    for (const Envelope& envelope : out) {
      CHECK_FALSE(sender.on_reply(now, receiving, get_as<raft::SnapshotReply>(envelope.message)));
    }
    return effects.image_steps;
  }
  void open(Term term, SnapshotSender& sender) {
    sender.open(now, term, receiving, ImageReader(snapshot_mark, applier, Members(), ""), 0);
  }

  const Limits limits;
  const Instant now = Instant::from_nanoseconds(0);
  kv::Applier applier;
  mvcc::Holds holds;
  SnapshotSender first{sending, std::uint64_t{1} << 32, Duration::seconds(1), limits, holds};
  SnapshotSender second{MemberId(3), std::uint64_t{1} << 32, Duration::seconds(1), limits, holds};
  SnapshotReceiver receiver{receiving, Incarnation(1), limits};
  std::vector<std::uint64_t> offered;
};

TEST_CASE("the staged parts of one leader's snapshot do not count for another leader's snapshot") {
  TwoLeaders leaders;
  leaders.open(Term(3), leaders.first);
  leaders.exchange(sending, leaders.first);
  const std::vector<ImageStep> former = leaders.exchange(sending, leaders.first);
  REQUIRE(former.size() == 1);
  leaders.open(Term(4), leaders.second);
  leaders.exchange(MemberId(3), leaders.second);
  const std::vector<ImageStep> steps = leaders.exchange(MemberId(3), leaders.second);
  REQUIRE(steps.size() == 1);
  // Both leaders number their first image alike.
  REQUIRE(leaders.offered == std::vector<std::uint64_t>{std::uint64_t{1} << 32 | 1, std::uint64_t{1} << 32 | 1});
  // The engine would join rows with the same image number, so the numbers must differ.
  CHECK(steps[0].image != former[0].image);
  leaders.receiver.on_staged({former[0].image, former[0].parts});
  CHECK_FALSE(leaders.receiver.complete().has_value());
  leaders.receiver.on_staged({steps[0].image, steps[0].parts});
  CHECK(leaders.receiver.complete() == snapshot_mark);
}

TEST_CASE("staged parts are dropped when another snapshot is offered") {
  TwoLeaders leaders;
  leaders.open(Term(3), leaders.first);
  leaders.exchange(sending, leaders.first);
  REQUIRE(leaders.exchange(sending, leaders.first).size() == 1);
  leaders.receiver.on_offer(MemberId(3), {.term = Term(4), .mark = snapshot_mark, .image = 1});
  Effects effects;
  leaders.receiver.drop(effects);
  REQUIRE(effects.image_steps.size() == 1);
  CHECK(effects.image_steps[0].kind == ImageStep::Kind::drop);
  CHECK(leaders.receiver.image() == 0);
}

TEST_CASE("parts of unknown images, out of order, or from other members are ignored") {
  Exchange exchange(100);
  SnapshotReceiver idle(receiving, Incarnation(1), exchange.limits);
  idle.on_part(sending, {.term = Term(3), .image = 1, .rows = Bytes::copy_of("rows")});
  CHECK(idle.image() == 0);
  CHECK(idle.waiting_bytes() == 0);
  exchange.send();
  const std::uint64_t image = exchange.image;
  REQUIRE(image != 0);
  exchange.receiver.on_part(sending, {.term = Term(3), .image = image, .number = 1, .rows = Bytes::copy_of("rows")});
  exchange.receiver.on_part(sending, {.term = Term(3), .image = image + 1, .rows = Bytes::copy_of("rows")});
  exchange.receiver.on_part(sending, {.term = Term(2), .image = image, .rows = Bytes::copy_of("rows")});
  exchange.receiver.on_part(MemberId(3), {.term = Term(3), .image = image, .rows = Bytes::copy_of("rows")});
  CHECK(exchange.receiver.waiting_bytes() == 0);
  exchange.exchange();
  CHECK(exchange.receiver.complete() == snapshot_mark);
}

}  // namespace
}  // namespace metastore
