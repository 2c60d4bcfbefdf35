// Conversions from etcd and back on the simulated disk: what becomes of unusual logs, and a power cut, a kill or a
// failing disk at every file operation. tests/integration has the directories of real releases of etcd.
#include <doctest/doctest.h>

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "backup/conversion.h"
#include "backup/etcd_members.h"
#include "backup/etcd_schema.h"
#include "backup/file_swap.h"
#include "backup/reversion.h"
#include "backup/snapshot_writer.h"
#include "core/kv/message.h"
#include "core/replica/stored/conf_change.h"
#include "sim/world/engine_sim.h"
#include "sim/world/files_sim.h"
#include "storage/recovery.h"
#include "storage/whole_files.h"

namespace metastore::sim::swap_test {
namespace {

using Kind = MembershipChange::Kind;
using port::StorageResult;
using port::StorageStatus;

constexpr std::uint64_t proposal = std::uint64_t{1} << 63;
constexpr storage::Metadata metadata{MemberId(1), ClusterId(9)};
constexpr backup::EtcdSettings settings{
    [](BytesView password, BytesView salt) { return std::string(password).append(salt); }, 2};

Bytes texts(BytesView first, BytesView second = "") {
  return kv::build_message([&](auto& out) {
    out.text(1, first);
    out.text(2, second);
  });
}

Bytes put(BytesView key, const auth::Caller& caller = {}) {
  return kv::encode_command(proposal, kv::Method::put, texts(key, "value").view(), caller);
}

/// A transaction with these operations in its first branch.
Bytes txn_of(const std::vector<std::pair<std::uint32_t, Bytes>>& operations) {
  return kv::build_message([&](auto& out) {
    for (const auto& operation : operations)
      out.message(2, [&] { out.part(operation.first, operation.second.view()); });
  });
}

Bytes v2_put(BytesView path, BytesView value) {
  return kv::build_message([&](auto& out) {
    out.varint(1, 7);
    out.text(2, "PUT");
    out.text(3, path);
    out.text(4, value);
  });
}

Member member_of(std::uint64_t id) { return {.id = MemberId(id), .peer_urls = {"http://p" + std::to_string(id)}}; }

/// The files of an etcd 3.5 of three members. A test adds entries, and says which of them the database holds.
struct Etcd {
  Etcd() {
    for (std::uint64_t id = 1; id <= 3; ++id) change(Kind::add, id);
    add(v2_put("/0/members/2/attributes", R"({"name":"two","clientURLs":["http://c2"]})"));
    commit();
    add_applied(put("applied"));
  }

  void add(Bytes data, raft::EntryType type = raft::EntryType::normal) {
    last = last.next();
    records.emplace_back(raft::Entry{term, last, type, std::move(data)});
  }
  void change(Kind kind, std::uint64_t id) {
    add(encode({kind, member_of(id)}, proposal), raft::EntryType::conf_change);
  }
  void commit() { records.emplace_back(raft::HardState{term, MemberId(2), last}); }
  void add_applied(const Bytes& data) {
    add(data);
    commit();
    REQUIRE(stored.applier->apply(data.view(), {}, Instant()).reply.ok());
    stored.applied = {last, term, {}};
  }
  void enable_authentication() {
    add_applied(kv::encode_command(proposal, kv::Method::user_add, texts("root").view()));
    add_applied(kv::encode_command(proposal, kv::Method::user_grant_role, texts("root", "root").view()));
    add_applied(kv::encode_command(proposal, kv::Method::auth_enable, ""));
  }

  void write_database(FilesSim& files, const std::string& path) const {
    backup::Buckets more;
    more[backup::buckets::meta][backup::etcd_keys::applied_term] = NumberKey(stored.applied.term.value()).view();
    more[backup::buckets::cluster][backup::etcd_keys::cluster_version] = "3.5.0";
    const auto file = files.open(path, port::OpenMode::create);
    REQUIRE(backup::write_database(stored, more, *file.value(), nullptr).ok());
    REQUIRE(file.value()->sync().ok());
  }

  /// The log has two segments, so that a conversion renames more than one.
  void write(FilesSim& files) const {
    REQUIRE(storage::make_member_directories(files).ok());
    REQUIRE(files.create_directory(backup::snap_path).ok());
    write_database(files, "member/snap/db");
    storage::FrameBuffer frames(0);
    const auto begin_segment = [&] {
      frames.clear();
      frames.add_crc();
      frames.add(metadata);
    };
    const auto end_segment = [&](const storage::Segment& segment) {
      std::string bytes;
      for (const BytesView part : frames.parts()) bytes += part;
      REQUIRE(storage::write_file(files, "member/wal/" + storage::file_name(segment), bytes).ok());
    };
    begin_segment();
    frames.add(raft::Mark{});
    for (std::size_t i = 0; i < records.size(); ++i) {
      visit([&](const auto& record) { frames.add(record); }, records[i]);
      if (i != 4) continue;
      end_segment({});
      begin_segment();
      frames.add(get_as<raft::HardState>(records[i]));
    }
    end_segment({1, LogIndex(5)});
    for (const char* directory : {"member/snap", "member/wal", "member"}) REQUIRE(files.sync_directory(directory).ok());
  }

  Term term{2};
  LogIndex last;
  std::vector<Variant<raft::Entry, raft::HardState, raft::Mark>> records;
  backup::OfflineState stored{Image()};
};

struct Disk {
  explicit Disk(const Etcd& etcd, std::uint64_t seed = 1) : files(Prng(seed, "disk")) { etcd.write(files); }

  /// What a member does at its start.
  StorageResult<storage::Recovery> start() {
    TRY(backup::finish_swap(files));
    if (backup::belongs_to_etcd(files)) {
      TRY(backup::convert(files, engines, DataId(77), options, nullptr));
    }
    return storage::recover(files, engines, {}, {});
  }

  StorageStatus revert() {
    TRY(backup::finish_swap(files));
    if (backup::belongs_to_etcd(files)) return Done{};
    auto member = TRY(backup::read_stopped_member(files, engines, nullptr));
    const auto suffix = backup::revert(files, std::move(member), "3.5", nullptr);
    return suffix ? StorageStatus(Done{}) : suffix.error();
  }

  /// Appends an entry that is not committed to the log of a converted member.
  void append(const Bytes& data, raft::EntryType type = raft::EntryType::normal) {
    const storage::Recovery recovery = start().value();
    const raft::Recovered& log = recovery.recovered.log;
    const raft::LogWrite write{
        .append = {{log.hard_state.term, log.compacted.index.plus(log.entries.size() + 1), type, data}}};
    REQUIRE(recovery.wal->append({&write, 1}).ok());
  }

  /// The files that etcd would start from, with `suffix` in their names. None if it would refuse to start.
  std::map<std::string, std::string> seen_by_etcd(const std::string& suffix = "") const {
    std::map<std::string, std::string> seen;
    for (const std::string& path : files.all_files()) {
      if (suffix.empty() && (path == "proxy" || path == "member/snap")) return {};
      if (!path.starts_with("member/snap" + suffix + "/") && !path.ends_with(".wal" + suffix)) continue;
      seen[std::string(path).erase(path.find(suffix), suffix.size())] = files.contents(path);
    }
    // etcd would begin anew here.
    REQUIRE(!seen.empty());
    return seen;
  }

  backup::ConversionOptions options{.settings = settings, .discards_v2_keys = true};
  FilesSim files;
  EnginesSim engines{files};
};

/// All that a swap must keep of a member.
struct Kept {
  explicit Kept(Disk& disk) {
    const storage::Recovery recovery = disk.start().value();
    CHECK(recovery.metadata == metadata);
    data_id = recovery.identity.data_id;
    hard_state = recovery.recovered.log.hard_state;
    backup::StoppedMember member = backup::read_stopped_member(disk.files, disk.engines, nullptr).value();
    REQUIRE(backup::apply_tail(member).ok());
    end = member.state.applied;
    state = member.state.applier->hash() + member.state.members.hash();
    keys = member.state.applier->store().live_keys();
  }
  bool operator==(const Kept&) const = default;

  DataId data_id;
  raft::HardState hard_state;
  raft::Mark end;
  std::uint64_t state = 0;
  std::uint64_t keys = 0;
};

void add_some_of_everything(Etcd& etcd) {
  etcd.change(Kind::add_learner, 4);
  etcd.add(put("committed"));
  etcd.commit();
  etcd.add(kv::encode_command(proposal, kv::Method::lease_grant, kv::with_lease("", LeaseId(5), 1).view()));
  etcd.add(kv::encode_command(proposal, kv::Method::user_add, texts("root", "clear").view()));
  etcd.add(v2_put("/1/key", "of a client of v2"));
  etcd.add(kv::encode_command(proposal, kv::Method::txn, txn_of({{2, texts("not committed")}}).view()));
}

/// Interrupts `work` at each of its file operations, in each way, and then once more at another one.
void interrupt_everywhere(const auto& prepare, const auto& work, const auto& check_interrupted, const auto& check_end) {
  Etcd etcd;
  add_some_of_everything(etcd);
  Disk whole(etcd);
  prepare(whole);
  const std::uint64_t before = whole.files.operations();
  REQUIRE(work(whole));
  const std::uint64_t operations = whole.files.operations() - before;
  REQUIRE(operations > 50);
  for (std::uint64_t operation = 1; operation <= operations; ++operation) {
    for (std::uint64_t way = 0; way < 7; ++way) {
      CAPTURE(operation);
      CAPTURE(way);
      Disk disk(etcd, operation * 7 + way);
      FilesSim& files = disk.files;
      prepare(disk);
      if (way == 0) files.kill_at(files.operations() + operation);
      if (way == 1) files.break_at(files.operations() + operation, DiskFault::full);
      if (way == 2) files.break_at(files.operations() + operation, DiskFault::write_error);
      if (way > 2) files.power_off_at(files.operations() + operation);
      for (int attempt = 0; attempt < 2; ++attempt) {
        work(disk);
        files.power_off_at(0);
        files.repair();
        if (!files.powered()) files.power_on();
        check_interrupted(disk);
        if (attempt == 0) files.power_off_at(files.operations() + 1 + (operation * 7 + way) % 40);
      }
      REQUIRE(work(disk));
      files.power_off();
      files.power_on();
      check_end(disk);
    }
  }
}

TEST_CASE("a conversion that is interrupted at any file operation is completed, and etcd never sees a part") {
  Etcd etcd;
  add_some_of_everything(etcd);
  Disk whole(etcd);
  const auto original = whole.seen_by_etcd();
  const Kept expected(whole);
  CHECK(expected.keys == 3);
  CHECK(expected.hard_state == raft::HardState{Term(2), MemberId(2), LogIndex(7)});
  CHECK(expected.end == raft::Mark{etcd.last, Term(2), {{MemberId(1), MemberId(2), MemberId(3)}, {MemberId(4)}}});
  interrupt_everywhere([](Disk&) {}, [](Disk& disk) { return disk.start().ok(); },
                       [&](Disk& disk) { REQUIRE((disk.seen_by_etcd().empty() || disk.seen_by_etcd() == original)); },
                       [&](Disk& disk) {
                         REQUIRE(disk.seen_by_etcd().empty());
                         REQUIRE(disk.seen_by_etcd(".etcd-1") == original);
                         REQUIRE(Kept(disk) == expected);
                       });
}

TEST_CASE("a revert that is interrupted at any file operation is completed, and etcd never sees a part") {
  Etcd etcd;
  add_some_of_everything(etcd);
  Disk whole(etcd);
  const Kept expected(whole);
  REQUIRE(whole.revert().ok());
  const auto reverted = whole.seen_by_etcd();
  CHECK(reverted.size() == 3);
  const auto convert = [](Disk& disk) { REQUIRE(disk.start().ok()); };
  const auto revert = [](Disk& disk) { return disk.revert().ok(); };
  interrupt_everywhere(
      convert, revert, [&](Disk& disk) { REQUIRE((disk.seen_by_etcd().empty() || disk.seen_by_etcd() == reverted)); },
      [&](Disk& disk) {
        REQUIRE(disk.seen_by_etcd() == reverted);
        REQUIRE(Kept(disk) == expected);
      });
  // The operator may also start MetaStore again instead.
  interrupt_everywhere(convert, revert, [&](Disk& disk) { REQUIRE(Kept(disk) == expected); }, [](Disk&) {});
}

TEST_CASE("the incarnation rises through a revert and a second conversion") {
  Disk disk{Etcd()};
  REQUIRE(disk.start().ok());
  const Incarnation incarnation = disk.start().value().identity.incarnation;
  CHECK(incarnation.is_converted());
  REQUIRE(disk.revert().ok());
  CHECK(disk.start().value().identity == storage::Identity{DataId(77), incarnation.next()});
}

TEST_CASE("a revert gives a lease its whole time") {
  Etcd etcd;
  etcd.add_applied(kv::encode_command(proposal, kv::Method::lease_grant, kv::with_lease("", LeaseId(5), 60).view()));
  etcd.add(kv::encode_lease_checkpoint(proposal, {{LeaseId(5), 7}}));
  etcd.commit();
  Disk disk(etcd);
  REQUIRE(disk.start().ok());
  REQUIRE(disk.revert().ok());
  CHECK(disk.start().value().recovered.image->applier->hash() == etcd.stored.applier->hash());
}

TEST_CASE("the members are those of etcd's log, without the changes that etcd skips") {
  Etcd etcd;
  etcd.stored.members.restore(member_of(8));
  etcd.change(Kind::remove, 3);
  etcd.change(Kind::add, 3);
  etcd.change(Kind::promote, 1);
  etcd.change(Kind::add_learner, 4);
  etcd.change(Kind::add_learner, 5);
  etcd.add_applied(put("later"));
  const Image image = *Disk(etcd).start().value().recovered.image;
  CHECK(image.applied.conf_state == raft::ConfState{{MemberId(1), MemberId(2)}, {MemberId(4)}});
  CHECK(image.members.removed() == std::set{MemberId(3)});
  CHECK(image.members.is_provisional());
  CHECK_FALSE(image.members.find(MemberId(1))->data_id.is_known());
  CHECK(image.members.find(MemberId(2))->data_id == DataId::under_etcd());
  CHECK(image.members.find(MemberId(2))->name == "two");
}

TEST_CASE("a log is converted as etcd would read it") {
  Etcd etcd;
  etcd.add(put("stale"));
  etcd.add(put("also stale"));
  SUBCASE("entries of a later term replace earlier ones, and raise the term even without their hard state") {
    etcd.term = Term(3);
    etcd.last = LogIndex(5);
    etcd.add(put("kept"));
    Disk disk(etcd);
    const Kept kept(disk);
    CHECK(kept.keys == 2);
    CHECK(kept.hard_state == raft::HardState{Term(3), MemberId(), LogIndex(5)});
  }
  SUBCASE("a database that is ahead of the log replaces it") {
    etcd.stored.members.restore(member_of(1));
    for (const std::uint64_t index : {6, 9}) {
      etcd.stored.applied = {LogIndex(index), Term(3), {}};
      Disk disk(etcd);
      const Kept kept(disk);
      CHECK(kept.keys == 1);
      CHECK(kept.end == raft::Mark{LogIndex(index), Term(3), {{MemberId(1)}, {}}});
    }
  }
  SUBCASE("a snapshot from the leader counts only once it is committed, and then before it is renamed") {
    const raft::Mark mark{LogIndex(20), Term(3), {{MemberId(1)}, {}}};
    etcd.records.emplace_back(mark);
    Disk announced(etcd);
    CHECK(Kept(announced).keys == 3);
    etcd.records.emplace_back(raft::HardState{Term(3), MemberId(), mark.index});
    Disk disk(etcd);
    CHECK(disk.start().error().message().starts_with("the log lacks entries after 5"));
    etcd.stored.applied = mark;
    etcd.stored.members.restore(member_of(1));
    etcd.write_database(disk.files, "member/snap/0000000000000014.snap.db");
    const Bytes snap = backup::encode_snap_file(mark, etcd.stored.members, "3.5.0");
    REQUIRE(storage::write_file(disk.files, "member/snap/" + backup::snap_file_name(mark), snap.view()).ok());
    CHECK(Kept(disk).end == mark);
  }
}

TEST_CASE("an entry whose effect is in doubt is named, and etcd's files stay") {
  Etcd etcd;
  etcd.enable_authentication();
  const auth::Caller root = auth::Caller::user("root");
  const auto add_txn = [&](const std::vector<std::pair<std::uint32_t, Bytes>>& operations, const auth::Caller& caller) {
    etcd.add(kv::encode_command(proposal, kv::Method::txn, txn_of(operations).view(), caller));
  };
  // Every release denies these two.
  etcd.add(put("denied"));
  add_txn({{2, texts("denied")}}, {});
  Disk undisputed(etcd);
  CHECK(Kept(undisputed).keys == 1);

  SUBCASE("a change of members that is not committed") { etcd.change(Kind::add, 4); }
  SUBCASE("a nested transaction without permission") { add_txn({{4, txn_of({{2, texts("k")}})}}, {}); }
  SUBCASE("a write beside a range at a future revision") {
    add_txn({{1, kv::build_message([](auto& out) {
                out.text(1, "k");
                out.varint(4, 99);
              })},
             {2, texts("k")}},
            root);
  }
  SUBCASE("a name beyond our limit") {
    etcd.add(kv::encode_command(proposal, kv::Method::role_add, texts(std::string(501, 'r')).view(), root));
  }
  Disk disk(etcd);
  const std::vector<std::string> before = disk.files.all_files();
  const std::string refusal = disk.start().error().message();
  CHECK(refusal.starts_with("entry 11 "));
  CHECK(refusal.ends_with("stop it with SIGTERM"));
  CHECK(disk.files.all_files() == before);
}

TEST_CASE("a transaction of etcd's may read more than our former limit") {
  Etcd etcd;
  etcd.add_applied(kv::encode_command(proposal, kv::Method::put, texts("large", std::string(1 << 20, 'v')).view()));
  std::vector<std::pair<std::uint32_t, Bytes>> operations(40, {1, texts("large")});
  operations.emplace_back(2, texts("written"));
  etcd.add(kv::encode_command(proposal, kv::Method::txn, txn_of(operations).view()));
  Disk disk(etcd);
  CHECK(Kept(disk).keys == 3);
}

TEST_CASE("an anonymous caller revokes only a lease without keys, as in etcd") {
  Etcd etcd;
  for (const LeaseId lease : {LeaseId(5), LeaseId(6)}) {
    etcd.add_applied(kv::encode_command(proposal, kv::Method::lease_grant, kv::with_lease("", lease, 60).view()));
  }
  etcd.add_applied(kv::encode_command(proposal, kv::Method::put, std::string(texts("k").view()) + "\x18\x06"));
  etcd.enable_authentication();
  for (const LeaseId lease : {LeaseId(5), LeaseId(6)}) {
    etcd.add(kv::with_caller(kv::encode_lease_revoke(proposal, lease).view(), {}));
  }
  etcd.commit();
  Disk disk(etcd);
  REQUIRE(disk.start().ok());
  const auto member = backup::read_stopped_member(disk.files, disk.engines, nullptr);
  CHECK(member.value().state.applier->lessor().list() == std::vector{LeaseId(6)});
}

TEST_CASE("a revert refuses a tail that etcd would judge differently") {
  Etcd etcd;
  etcd.enable_authentication();
  Disk disk(etcd);
  SUBCASE("a change of members") { disk.append(encode({Kind::add, member_of(4)}, 0), raft::EntryType::conf_change); }
  SUBCASE("a compaction without permission") {
    disk.append(kv::with_caller(kv::encode_compaction(proposal, Revision(2)).view(), {}));
  }
  const Kept before(disk);
  CHECK(disk.revert().error().message().starts_with("entry 9 is not applied yet"));
  CHECK(disk.seen_by_etcd().empty());
  CHECK(Kept(disk) == before);
}

TEST_CASE("etcd gets no command of our own, and root stands for a member") {
  const auto for_etcd = [](const Bytes& data) { return backup::to_etcd({.data = data}); };
  CHECK(for_etcd(kv::encode_state_hash_point(proposal)).empty());
  CHECK(for_etcd(kv::encode_cluster_version(proposal, "3.7.0")).empty());
  CHECK(for_etcd(kv::encode_lease_checkpoint(proposal, {{LeaseId(1), 5}})).empty());
  const Bytes revoke = for_etcd(kv::encode_lease_revoke(proposal, LeaseId(5)));
  CHECK(kv::decode_command(revoke.view())->caller == auth::Caller::user("root"));
}

}  // namespace
}  // namespace metastore::sim::swap_test
