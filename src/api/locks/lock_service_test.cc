#include "api/locks/lock_service.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "api/testing/fake_ports.h"
#include "core/kv/applier.h"
#include "core/kv/command.h"
#include "core/kv/message.h"

namespace metastore::api::lock_service_test {
namespace {

/// A service over a real store. The test decides when each step is executed, and plays the watches.
struct LockRig final : port::ClientExecutor {
  explicit LockRig(const Limits& limits = {}) : service(limits, loop, inbox, facts) {
    facts.limits = limits;
    service.answer_to(*this);
    for (const int lease : {1, 2}) {
      const auto grant = [&](auto& out) {
        out.varint(1, 60);
        out.varint(2, lease);
      };
      execute({kv::Method::lease_grant, kv::build_message(grant)});
    }
  }
  void serve() override {}
  void reply(std::vector<Reply> replies) override { CHECK(replies.empty()); }
  void stream(std::vector<Chunk>, std::vector<StreamEnd> ended) override {
    ends.insert(ends.end(), ended.begin(), ended.end());
  }

  RequestId lock(std::int64_t lease) {
    last_id = last_id.next();
    const auto request = [&](auto& out) {
      out.text(1, "n");
      out.varint(2, lease);
    };
    service.post_call(StreamOpened{last_id, kv::Method::lock}, {.token = "t"});
    service.post(StreamRequest{last_id, kv::build_message(request)});
    return last_id;
  }
  Bytes execute(const StoreRequest& request) {
    const Bytes command = kv::encode_command(std::uint64_t{1} << 63, request.method, request.message.view());
    kv::Applied applied = store.apply(command.view(), {}, loop.now());
    return applied.answer.has_value() ? applied.answer->whole(store.store()) : applied.reply.value();
  }
  ClientRequest take_step() {
    REQUIRE(inbox.requests.size() == 1);
    return std::exchange(inbox.requests, {}).front();
  }
  void answer(const ClientRequest& step) { service.reply({{step.id, execute({step.method, step.message})}}); }
  void settle() {
    do {
      while (!inbox.requests.empty()) answer(take_step());
      loop.settle();
    } while (!inbox.requests.empty());
  }
  bool has_key(const std::string& key) {
    const Bytes response = execute(txn_request({{{key}}}, {}));
    return !view_txn(response.view()).has_succeeded;
  }

  testing::ManualLoop loop;
  testing::FakeInbox inbox;
  testing::FakeFacts facts;
  kv::Applier store;
  LockService service;
  RequestId last_id;
  std::vector<StreamEnd> ends;
};

TEST_CASE("Observe reports a former leader with a revision at which it led") {
  LockRig rig;
  const auto read = [&](const RecipeStep& step) {
    const StoreRequest& range = step.requests.front();
    return rig.store.list(kv::decode(range.method, range.message, {}).value(), {}).value().whole(rig.store.store());
  };
  Observation observation("n");
  CHECK(observation.on_answer(read(observation.begin())).responses.empty());
  rig.execute(put_request("n/1", "v", 1));
  rig.execute(delete_request({"n/1"}));
  const Bytes event_of_put =
      kv::build_message([](auto& out) { out.message(11, [&] { out.message(2, [&] { out.varint(3, 2); }); }); });
  const RecipeStep step = observation.on_answer(read(observation.on_answer(event_of_put)));
  REQUIRE(step.responses.size() == 1);
  CHECK(header_of(step.responses.front().view()).revision == 2);
}

TEST_CASE("a Lock call that is canceled while it writes its key removes the key, with its caller's token") {
  LockRig rig;
  rig.service.post(StreamClosed{rig.lock(1)});
  rig.answer(rig.take_step());
  CHECK(rig.has_key("n/1"));
  rig.service.reply({{rig.take_step().id, ErrorCode::timeout}});
  rig.settle();
  CHECK(!rig.has_key("n/1"));
  CHECK(rig.inbox.callers == std::vector<port::Credentials>(3, {.token = "t"}));
  CHECK(rig.ends.empty());
  CHECK(rig.service.held_bytes() == 0);
}

TEST_CASE("a late clean-up does not take the lock from the same client's next call") {
  LockRig rig;
  rig.service.post(StreamClosed{rig.lock(1)});
  rig.answer(rig.take_step());
  const ClientRequest clean_up = rig.take_step();
  const RequestId retry = rig.lock(1);
  rig.settle();
  CHECK(rig.ends == std::vector<StreamEnd>{{retry, {}}});
  rig.answer(clean_up);
  CHECK(rig.has_key("n/1"));
}

TEST_CASE("a holder keeps the lock if it cancels a second call for it") {
  LockRig rig;
  rig.lock(1);
  rig.settle();
  rig.service.post(StreamClosed{rig.lock(1)});
  rig.settle();
  CHECK(rig.has_key("n/1"));
}

TEST_CASE("a Lock call keeps the value of a candidate with its name and lease") {
  LockRig rig;
  rig.execute(put_request("n/1", "candidate", 1));
  const RequestId call = rig.lock(1);
  rig.settle();
  CHECK(rig.ends == std::vector<StreamEnd>{{call, {}}});
  const Bytes response = rig.execute(txn_request({}, {put_request("n/1", "", 1, true)}));
  CHECK(kvs_of(view_txn(response.view()).responses.at(0)).at(0).value == "candidate");
}

TEST_CASE("a contender whose key was deleted and made again does not get the lock by its former place") {
  LockRig rig;
  rig.lock(1);
  rig.settle();
  const RequestId second = rig.lock(2);
  rig.answer(rig.take_step());
  rig.execute(delete_request(with_prefix("n/")));
  rig.execute(put_request("n/2", "", 2));
  rig.settle();
  CHECK(rig.ends.back() == StreamEnd{second, ErrorCode::session_expired});
  CHECK(rig.has_key("n/2"));
}

TEST_CASE("a caller is told that its call has failed before its key is removed") {
  LockRig rig;
  rig.lock(1);
  rig.settle();
  const RequestId second = rig.lock(2);
  rig.answer(rig.take_step());
  rig.service.reply({{rig.take_step().id, ErrorCode::too_many_requests}});
  CHECK(rig.inbox.requests.empty());
  rig.loop.settle();
  CHECK(rig.ends.back() == StreamEnd{second, ErrorCode::too_many_requests});
  rig.settle();
  CHECK(!rig.has_key("n/2"));
  CHECK(rig.service.held_bytes() == 0);
}

TEST_CASE("Lock calls beyond their memory limit are refused until others end") {
  LockRig rig({.lock_calls_bytes_max = 3'000});
  const RequestId first = rig.lock(1);
  const RequestId second = rig.lock(1);
  rig.settle();
  const RequestId third = rig.lock(1);
  rig.settle();
  CHECK(rig.ends == std::vector<StreamEnd>{{second, ErrorCode::too_many_requests}, {first, {}}, {third, {}}});
}

}  // namespace
}  // namespace metastore::api::lock_service_test
