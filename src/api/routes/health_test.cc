#include "api/routes/health.h"

#include <doctest/doctest.h>

#include "api/testing/fake_ports.h"

namespace metastore::api::health_test {
namespace {

using testing::FakeFacts;

/// A page whose reads all end with `error`, or succeed without one, and which reads it made.
struct PageResult {
  HttpResponse page;
  std::string probes;  ///< "l": linearizable, "s": serializable.
};

PageResult get(std::string_view target, const FakeFacts& facts = {}, std::optional<std::string_view> error = {}) {
  auto check = HealthCheck::begin(target, facts);
  REQUIRE(check.has_value());
  PageResult result;
  while (const auto probe = check->next_probe()) {
    const bool serializable = probe->view() == "\x0a\x06health\x38\x01";
    if (!serializable) CHECK(probe->view() == "\x0a\x06health");
    result.probes += serializable ? 's' : 'l';
    check->on_answer(error);
  }
  result.page = check->response();
  return result;
}

FakeFacts with_alarm(std::string alarm) {
  FakeFacts facts;
  facts.raised = {std::move(alarm)};
  return facts;
}

TEST_CASE("/health fails while untracked memory makes the member refuse writes") {
  FakeFacts facts;
  facts.charged.resize(128 << 20);
  facts.charged.charge(Use::other, 110 << 20);
  CHECK(get("/health", facts).page.body.starts_with(R"({"health":"false","reason":"MEMORY FULL"})"));
  for (const char* target : {"/health?exclude=NOSPACE", "/livez", "/readyz"})
    CHECK(get(target, facts).page.status == 200);
  facts.charged.charge(Use::other, 100 << 20);
  CHECK(get("/health", facts).page.status == 200);
}

TEST_CASE("/health returns the first reason that it finds, as etcd's JSON") {
  CHECK(get("/health").page.status == 200);
  CHECK(get("/health").page.body == R"({"health":"true","reason":""})");
  CHECK(get("/health").probes == "l");
  CHECK(get("/health?serializable=true").probes == "s");

  const PageResult failed = get("/health", {}, "etcdserver: request timed out");
  CHECK(failed.page.status == 503);
  CHECK(failed.page.body == R"({"health":"false","reason":"RANGE ERROR:etcdserver: request timed out"})"
                            "\n");

  FakeFacts alone;
  alone.leader = false;
  CHECK(get("/health", alone).page.body == R"({"health":"false","reason":"RAFT NO LEADER"})"
                                           "\n");
  CHECK(get("/health", alone).probes.empty());
  CHECK(get("/health?serializable=true", alone).page.status == 200);

  CHECK(get("/health", with_alarm("NOSPACE")).page.body == R"({"health":"false","reason":"ALARM NOSPACE"})"
                                                           "\n");
  CHECK(get("/health?exclude=NOSPACE", with_alarm("NOSPACE")).page.status == 200);
  CHECK(get("/health?exclude=NOSPACE", with_alarm("CORRUPT")).page.status == 503);
  CHECK(get("/health?exclude=NOSPACE&exclude=CORRUPT", with_alarm("CORRUPT")).page.status == 200);
}

TEST_CASE("a learner is healthy if it has a leader and can read its own state") {
  FakeFacts learner;
  learner.learner = true;
  CHECK(get("/health", learner).page.status == 200);
  CHECK(get("/health", learner).probes == "s");
  CHECK(get("/readyz/linearizable_read", learner).page.status == 200);
  CHECK(get("/readyz", learner).page.status == 503);
  learner.leader = false;
  CHECK(get("/health", learner).page.status == 503);
  CHECK(get("/readyz/linearizable_read", learner).page.status == 503);
}

TEST_CASE("/livez checks only a local read") {
  FakeFacts facts = with_alarm("CORRUPT");
  facts.leader = false;
  CHECK(get("/livez", facts).page == HttpResponse{200, "text/plain; charset=utf-8", "ok\n"});
  CHECK(get("/livez", facts).probes == "s");
  CHECK(get("/livez?verbose").page.body == "[+]serializable_read ok\nok\n");
  CHECK(get("/livez/serializable_read").page.body == "ok\n");
  CHECK(get("/livez?exclude=serializable_read").probes.empty());
  const PageResult failed = get("/livez", {}, "etcdserver: server stopped");
  CHECK(failed.page.status == 503);
  CHECK(failed.page.body == "[-]serializable_read failed: etcdserver: server stopped\n\n");
}

TEST_CASE("/readyz makes every check, or the one that its path names") {
  CHECK(get("/readyz").page.body == "ok\n");
  CHECK(get("/readyz").probes == "sl");
  CHECK(get("/readyz?verbose=").page.body ==
        "[+]data_corruption ok\n[+]serializable_read ok\n[+]linearizable_read ok\n[+]non_learner ok\nok\n");
  CHECK(get("/readyz?exclude=linearizable_read&exclude=nonsense").probes == "s");
  CHECK(get("/readyz/linearizable_read").probes == "l");

  CHECK(get("/readyz/data_corruption", with_alarm("NOSPACE")).page.status == 200);
  const HttpResponse corrupt = get("/readyz", with_alarm("CORRUPT")).page;
  CHECK(corrupt.status == 503);
  CHECK(corrupt.body.starts_with("[-]data_corruption failed: alarm activated: CORRUPT\n[+]serializable_read ok\n"));
  FakeFacts learner;
  learner.learner = true;
  CHECK(get("/readyz/non_learner", learner).page.body == "[-]non_learner failed: not supported for learner\n\n");
}

TEST_CASE("other paths are not health pages") {
  for (const std::string_view target :
       {"/", "/healthy", "/livezz", "/livez/", "/livez/linearizable_read", "/readyz/x"}) {
    CHECK(!HealthCheck::begin(target, FakeFacts{}).has_value());
  }
}

TEST_CASE("a query parameter is found by its complete name") {
  using Values = std::vector<std::string_view>;
  CHECK(parameters("/health?serializable=true", "serializable") == Values{"true"});
  CHECK(parameters("/health?a=b&serializable=true&c&serializable", "serializable") == Values{"true", ""});
  CHECK(parameters("/health?xserializable=true", "serializable").empty());
  CHECK(parameters("/health?serializablex=true", "serializable").empty());
  CHECK(parameters("/serializable=true", "serializable").empty());
  CHECK(parameters("/health?", "serializable").empty());
  CHECK(path_of("/health?x=/y") == "/health");
}

TEST_CASE("the version is etcd's JSON") {
  CHECK(version_response({"3.7.1", "3.7.0", "3.7.0"}).body ==
        R"({"etcdserver":"3.7.1","etcdcluster":"3.7.0","storage":"3.7.0"})");
  CHECK(version_response({"3.7.1", "", ""}).body ==
        R"({"etcdserver":"3.7.1","etcdcluster":"not_decided","storage":"unknown"})");
}

}  // namespace
}  // namespace metastore::api::health_test
