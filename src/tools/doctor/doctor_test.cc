#include <doctest/doctest.h>

#include "tools/doctor/checks.h"

namespace metastore::tools::doctor {
namespace {

using Names = std::vector<std::string>;
constexpr std::uint64_t hour_ms = 3'600'000;

/// Three members that follow the checklist, and have run for a week.
struct Doctor {
  Doctor() {
    Json page = Json::parse(R"({
      "cluster": {"cluster_id": "c", "leader_id": "1", "now_ms": 1000000, "compact_revision": 9, "alarms": [],
        "size_bytes": 100, "size_in_use_bytes": 100, "quota_bytes": 1000, "memory_limit_bytes": 8000,
        "is_auth_enabled": false, "members": []},
      "version": "0.10.0", "settings": {"auto-compaction-retention": "3600s", "election-timeout": "1000",
        "prefix-quotas": "/a/=5", "auto-rejoin": "true", "auto-disarm-nospace": "true"},
      "ports": [{"use": "client", "is_local": false, "is_encrypted": true, "demands_certificate": true},
                {"use": "peer", "is_local": false, "is_encrypted": true, "demands_certificate": true},
                {"use": "client", "is_local": true, "is_encrypted": false, "demands_certificate": false}],
      "certificates": [{"use": "peer", "kind": "ca", "expires_ms": 9000000000}],
      "has_memory_limit": true, "has_own_token": true, "has_archive": true, "is_durable": true,
      "store_memory_bytes": 100, "store_memory_limit_bytes": 1000, "history_bytes": 10, "disk_room_bytes": 1000,
      "syncs": 5000, "syncs_above_16_ms": 50, "open_files": 100, "open_files_max": 1000,
      "serving_age_ms": 604800000, "compaction_age_ms": null, "backup_age_ms": 3600000})");
    for (const std::string id : {"1", "2", "3"}) {
      page["cluster"]["members"].push_back({{"id", id},
                                            {"name", "m" + id},
                                            {"is_connected", true},
                                            {"peer_urls", {"https://10.0.0." + id + ":2380"}},
                                            {"client_urls", {"https://10.0.0." + id + ":2379"}}});
    }
    for (const char* id : {"1", "2", "3"}) pages.emplace_back(page)["cluster"]["member_id"] = id;
  }

  void set(std::size_t member, const char* path, const Json& value) { pages[member][Json::json_pointer(path)] = value; }
  void set_all(const char* path, const Json& value) {
    for (std::size_t member = 0; member < pages.size(); ++member) set(member, path, value);
  }
  Diagnosis diagnosis() const {
    std::vector<EndpointAnswer> answers;
    for (const Json& page : pages) answers.push_back({"https://10.0.0." + id_of(page) + ":2379", {200, page.dump()}});
    return diagnose(answers, Duration::seconds(26 * 3'600));
  }
  /// Advice ends with a question mark.
  Names found() const {
    Names checks;
    for (const Finding& finding : diagnosis().findings)
      checks.push_back(std::string(finding.check) + (finding.level == Level::advice ? "?" : ""));
    return checks;
  }

  std::vector<Json> pages;
};

TEST_CASE_FIXTURE(Doctor, "doctor: a cluster that follows the checklist has no finding") {
  set(1, "/cluster/memory_limit_bytes", 7'900);
  CHECK(found() == Names{});
  CHECK(diagnosis().unchecked.empty());
  CHECK(diagnosis().is_ok());
}

TEST_CASE("doctor: each fault of one member has its finding") {
  const std::tuple<const char*, Json, std::string> faults[] = {
      {"/cluster/leader_id", nullptr, "leader"},
      {"/cluster/members/0/is_connected", false, "peers"},
      {"/cluster/alarms/0", {{"alarm", "NOSPACE"}, {"member_id", "2"}}, "alarm"},
      {"/cluster/size_bytes", 810, "quota"},
      {"/cluster/memory_limit_bytes", 1'000, "settings"},
      {"/settings/election-timeout", "5000", "settings"},
      {"/settings/auto-compaction-retention", "0", "settings"},
      {"/ports/0/demands_certificate", false, "client_port"},
      {"/ports/1/demands_certificate", false, "peer_port"},
      {"/certificates/0/expires_ms", 13 * 24 * hour_ms, "certificate"},
      {"/certificates/0/expires_ms", -1, "certificate"},
      {"/is_durable", false, "durability"},
      {"/data_differs", true, "data"},
      {"/has_scrub_failed", true, "scrub"},
      {"/is_archive_failing", true, "archive"},
      {"/has_archive_in_data", true, "archive"},
      {"/serves_any_origin", true, "cors"},
      {"/admits_clients_as_peers", true, "shared_ca?"},
      {"/forces_new_cluster", true, "force_new_cluster"},
      {"/store_memory_bytes", 810, "memory"},
      {"/disk_room_bytes", 999, "disk"},
      {"/syncs_above_16_ms", 51, "syncs"},
      {"/open_files", 810, "open_files"},
      {"/version", "0.11.0", "versions?"},
      {"/has_archive", false, "archive?"},
      {"/has_own_token", false, "token?"},
      {"/has_memory_limit", false, "memory_limit?"}};
  for (const auto& [path, value, check] : faults) {
    Doctor doctor;
    doctor.set(2, path, value);
    CHECK(doctor.found() == Names{check});
    CHECK(doctor.diagnosis().is_ok() == check.ends_with('?'));
  }
}

TEST_CASE_FIXTURE(Doctor, "doctor: logins guard a client port only with TLS") {
  set_all("/cluster/is_auth_enabled", true);
  set_all("/ports/0/demands_certificate", false);
  CHECK(found() == Names{});
  set_all("/ports/0/is_encrypted", false);
  REQUIRE(found() == Names{"client_port"});
  CHECK(diagnosis().findings[0].members == Names{"m1", "m2", "m3"});
}

TEST_CASE_FIXTURE(Doctor, "doctor: users make any origin harmless, and a shared CA harmful") {
  set_all("/cluster/is_auth_enabled", true);
  set_all("/serves_any_origin", true);
  set_all("/admits_clients_as_peers", true);
  CHECK(found() == Names{"shared_ca"});
}

TEST_CASE_FIXTURE(Doctor, "doctor: a client that compacts is no finding, also just after a restart") {
  set_all("/settings/auto-compaction-retention", "0");
  CHECK(found() == Names{"history?"});
  set_all("/history_bytes", 101);
  CHECK(found() == Names{"history"});
  set(1, "/compaction_age_ms", 300'000);
  CHECK(found() == Names{});
  set_all("/compaction_age_ms", nullptr);
  set_all("/serving_age_ms", 60'000);
  CHECK(found() == Names{});
  CHECK(diagnosis().unchecked.size() == 1);
  set_all("/cluster/compact_revision", 0);
  CHECK(found() == Names{"history"});
}

TEST_CASE_FIXTURE(Doctor, "doctor: a backup is missing only if every member would remember it") {
  set_all("/backup_age_ms", nullptr);
  set(0, "/backup_age_ms", 27 * hour_ms);
  CHECK(found() == Names{"backup"});
  set(1, "/serving_age_ms", hour_ms);
  CHECK(found() == Names{});
  pages.erase(pages.begin() + 1);
  CHECK(found() == Names{});
  CHECK(diagnosis().unchecked.size() == 1);
}

TEST_CASE_FIXTURE(Doctor, "doctor: members behind one client URL do not count as checked") {
  for (const char* member : {"0", "1", "2"})
    set_all(("/cluster/members/" + std::string(member) + "/client_urls/0").c_str(), "https://shared:2379");
  const std::string page = pages[0].dump();
  const Diagnosis shared = diagnose({{"https://shared:2379", {200, page}}}, Duration::seconds(26 * 3'600));
  CHECK(!shared.is_ok());
  REQUIRE(shared.failures.size() == 2);
  CHECK(shared.failures[0].starts_with("m2: another member answers at its client URL"));
  CHECK(diagnosis().is_ok());
}

TEST_CASE_FIXTURE(Doctor, "doctor: any page gives printable text") {
  set_all("/cluster/members/0/name", "\x1b[2J\u202e");
  set_all("/is_durable", false);
  set(1, "/settings", 7);
  set(1, "/ports", "text");
  set(1, "/cluster/members/1", nullptr);
  set(2, "/cluster/cluster_id", "another");
  CHECK(diagnosis().failures.size() == 1);
  for (const std::string& text : {diagnosis().text(), diagnosis().json()}) {
    CHECK(!text.contains('\x1b'));
    CHECK(!text.contains("\u202e"));
  }
}

}  // namespace
}  // namespace metastore::tools::doctor
