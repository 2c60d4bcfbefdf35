#include <algorithm>
#include <utility>

#include "tools/doctor/checks.h"
#include "tools/terminal/figures.h"

namespace metastore::tools::doctor {
namespace {

constexpr std::uint64_t day_ms = 86'400'000;
// These two are the thresholds of our alerts.
constexpr std::uint64_t certificate_days_min = 14;
constexpr std::uint64_t full_percent = 80;

class MemberChecks {
 public:
  MemberChecks(const Json& page, Diagnosis& diagnosis) : page_(page), diagnosis_(diagnosis) {}

  void run() {
    check_service();
    check_data();
    for (const Json& port : member_of(page_, "ports")) check_port(port);
    check_access();
    for (const Json& certificate : member_of(page_, "certificates")) check_certificate(certificate);
    check_room();
    check_disk();
    check_options();
  }

 private:
  void problem(std::string_view check, std::string fact, std::string effect, std::string remedy) {
    diagnosis_.add(name_, {Level::problem, check, std::move(fact), std::move(effect), std::move(remedy)});
  }
  void advice(std::string_view check, std::string fact, std::string effect, std::string remedy) {
    diagnosis_.add(name_, {Level::advice, check, std::move(fact), std::move(effect), std::move(remedy)});
  }
  static bool is_nearly_full(std::uint64_t used, std::uint64_t limit) {
    return limit > 0 && used * 100 / full_percent > limit;
  }

  void check_service() {
    if (text_of(cluster_, "leader_id").empty()) {
      problem("leader", "no leader is known", "Writes and linearizable reads fail.",
              "Bring a majority of the voters back, and check the network between them.");
    }
    for (const Json& member : member_of(cluster_, "members")) {
      if (member_of(member, "is_connected") != false) continue;
      problem("peers", "no connection to " + name_of(page_, text_of(member, "id")),
              "The cluster serves only while a majority of its voters reach each other.",
              "Start that member, repair the network or its peer URL, or remove it.");
    }
  }

  void check_data() {
    if (member_of(page_, "data_differs") == true) {
      problem("data", "the data differs from that of the peers", "The member serves no keys.",
              "Follow the runbook \"Members have different data\".");
    }
    if (member_of(page_, "has_scrub_failed") == true) {
      problem("scrub", "the scrub has found damage", "The member may not be able to start again.",
              "Do not restart it. Save a backup, and replace the member.");
    }
    if (member_of(page_, "is_archive_failing") == true) {
      problem("archive", "the archive cannot be written", "It lacks the newest writes.",
              "Fix the error that the member logs, or give each cluster its own --archive-dir.");
    }
    if (member_of(page_, "has_archive_in_data") == true) {
      problem("archive", "the archive lies inside the data directory or --wal-dir",
              "It is lost together with the data, and a restore needs that directory empty.",
              "Stop the member, move the archive to another disk, and set --archive-dir.");
    }
    if (member_of(page_, "forces_new_cluster") == true) {
      problem("force_new_cluster", "--force-new-cluster is set", "Each restart removes all other members.",
              "Remove the flag, and restart the member.");
    }
    if (member_of(page_, "is_durable") == false) {
      problem("durability", "writes are not synced to a disk", "A crash can lose acknowledged writes.",
              "Remove --unsafe-no-fsync and --engine=memory.");
    }
  }

  void check_port(const Json& port) {
    if (member_of(port, "is_local") == true || member_of(port, "demands_certificate") == true) return;
    const std::string url = text_of(port, "url");
    if (text_of(port, "use") == "peer") {
      problem(
          "peer_port", "the peer port " + url + " demands no certificate",
          "Any program that reaches it can pose as a member, and so read and change all data.",
          "Use https with --peer-cert-file, --peer-key-file and --peer-trusted-ca-file, or close it by a firewall.");
    } else if (member_of(cluster_, "is_auth_enabled") != true) {
      problem("client_port", "the client port " + url + " demands neither a certificate nor a login",
              "Anyone who reaches it can read and delete all keys.",
              "Use https with --trusted-ca-file and --client-cert-auth, or add users and run 'etcdctl auth enable'.");
    } else if (member_of(port, "is_encrypted") != true) {
      problem("client_port", "the client port " + url + " has no TLS",
              "Passwords, tokens and values can be read on the network.", "Use https with --cert-file and --key-file.");
    }
  }

  void check_access() {
    const bool has_users = member_of(cluster_, "is_auth_enabled") == true;
    if (member_of(page_, "serves_any_origin") == true && !has_users) {
      problem("cors", "--cors has *, and authentication is off",
              "Any web page can read and delete all keys through a browser that reaches a client port.",
              "Name the origins in --cors, or add users and run 'etcdctl auth enable'.");
    }
    if (member_of(page_, "admits_clients_as_peers") != true) return;
    // Without users, each client's certificate already opens all keys.
    diagnosis_.add(name_, {has_users ? Level::problem : Level::advice, "shared_ca",
                           "the peer port trusts the CA of the client port",
                           "A client's certificate may pass as a member's, which no role restricts.",
                           "Give the peers their own CA, or set --peer-cert-allowed-cn. Then restart the member."});
  }

  void check_certificate(const Json& certificate) {
    const std::uint64_t now = number_of(cluster_, "now_ms");
    const std::uint64_t end = number_of(certificate, "expires_ms");
    if (end > now + certificate_days_min * day_ms) return;
    const std::string kind = text_of(certificate, "kind");
    const bool is_peer = text_of(certificate, "use") == "peer";
    const std::string flag = std::string(is_peer ? "--peer-" : "--") + (kind == "ca"       ? "trusted-ca-file"
                                                                        : kind == "client" ? "client-cert-file"
                                                                                           : "cert-file");
    problem("certificate",
            "a certificate of " + flag + (end > now ? " expires in " + age_text(end - now) : " has expired"),
            is_peer ? "Then members cannot connect to each other again." : "Then clients cannot connect.",
            "Overwrite the file with a new certificate. That needs no restart.");
  }

  void check_room() {
    const std::uint64_t kept = number_of(page_, "store_memory_bytes");
    if (const std::uint64_t limit = number_of(page_, "store_memory_limit_bytes"); is_nearly_full(kept, limit)) {
      problem("memory", "the store takes " + percent_text(kept, limit) + " of the memory that it may have",
              "At 100%, the whole cluster refuses writes.", "Raise the memory limit, or delete keys and compact.");
    }
    const std::uint64_t size = number_of(cluster_, "size_bytes");
    if (const std::uint64_t quota = number_of(cluster_, "quota_bytes"); is_nearly_full(size, quota)) {
      problem("quota", "the store takes " + percent_text(size, quota) + " of its quota of " + bytes_text(quota),
              "At 100%, the whole cluster refuses writes.",
              "Raise --quota-backend-bytes, or delete keys, compact and defragment.");
    }
    const std::uint64_t files = number_of(page_, "open_files");
    if (const std::uint64_t limit = number_of(page_, "open_files_max"); is_nearly_full(files, limit)) {
      problem("open_files", std::to_string(files) + " of " + std::to_string(limit) + " files are open",
              "Further clients will be refused.", "Raise the hard limit of open files, as by LimitNOFILE.");
    }
  }

  void check_disk() {
    if (member_of(page_, "is_durable") == false) return;
    // The store may grow to its quota, and a defragmentation or a snapshot needs a copy of it.
    const std::uint64_t needed = std::max(number_of(cluster_, "quota_bytes"), number_of(cluster_, "size_in_use_bytes"));
    if (member_of(page_, "disk_room_bytes").is_null()) {
      diagnosis_.unchecked["the room on the disk, which a member measures after a write"].push_back(name_);
    } else if (const std::uint64_t room = number_of(page_, "disk_room_bytes"); room < needed) {
      problem("disk", "the disk has room for " + bytes_text(room) + ", but the store may need " + bytes_text(needed),
              "A member exits when its disk is full. A defragmentation fails earlier.",
              "Enlarge the disk, or lower --quota-backend-bytes.");
    }
    // With fewer syncs, a few slow ones at the start would decide.
    constexpr std::uint64_t syncs_min = 1'000;
    const std::uint64_t syncs = number_of(page_, "syncs");
    const std::uint64_t slow = number_of(page_, "syncs_above_16_ms");
    if (slow * 100 > std::max(syncs, syncs_min)) {
      problem("syncs", percent_text(slow, syncs) + " of the log's syncs took more than 16 ms",
              "Writes wait as long, and very slow syncs cause elections.",
              "Move the data directory or --wal-dir to an SSD that other programs leave alone.");
    } else if (syncs < syncs_min) {
      diagnosis_.unchecked["the speed of syncs, because there were too few"].push_back(name_);
    }
  }

  void check_options() {
    const auto is_set_to = [&](const char* flag, std::string_view value) {
      return member_of(member_of(page_, "settings"), flag) == value;
    };
    if (member_of(page_, "has_memory_limit") == false) {
      advice("memory_limit", "there is no memory limit", "The member may take memory that other programs need.",
             "Set --memory-limit, or a limit of the cgroup.");
    }
    if (is_set_to("auto-disarm-nospace", "false")) {
      advice("auto_disarm", "--auto-disarm-nospace is off",
             "After the store was full, writes fail until someone defragments and disarms the alarm.",
             "Set --auto-disarm-nospace.");
    }
    if (is_set_to("prefix-quotas", "")) {
      advice("prefix_quotas", "there are no prefix quotas", "One client can fill the store, and so stop all writes.",
             "Set --prefix-quotas.");
    }
    if (member_of(page_, "has_archive") == false) {
      advice("archive", "there is no archive", "A restore loses all writes since the last backup.",
             "Set --archive-dir, on another disk.");
    }
    if (member_of(cluster_, "members").size() < 2) return;
    if (is_set_to("auto-rejoin", "false")) {
      advice("auto_rejoin", "--auto-rejoin is off", "A wiped or damaged member stays down until someone replaces it.",
             "Set --auto-rejoin.");
    }
    if (member_of(page_, "has_own_token") == false) {
      advice("token", "--initial-cluster-token has its default",
             "An empty member cannot tell this cluster from another one at the same addresses.",
             "Give the token that the cluster began with. If that is the default, use another in the next restore.");
    }
  }

  const Json& page_;
  const Json& cluster_ = cluster_of(page_);
  const std::string name_ = own_name(page_);
  Diagnosis& diagnosis_;
};

}  // namespace

std::string age_text(std::uint64_t milliseconds) {
  const std::uint64_t seconds = milliseconds / 1'000;
  if (seconds < 120) return std::to_string(seconds) + " s";
  if (seconds < 7'200) return std::to_string(seconds / 60) + " min";
  return milliseconds < 2 * day_ms ? std::to_string(seconds / 3'600) + " h"
                                   : std::to_string(milliseconds / day_ms) + " days";
}

void check_member(const Json& page, Diagnosis& diagnosis) { MemberChecks(page, diagnosis).run(); }

}  // namespace metastore::tools::doctor
