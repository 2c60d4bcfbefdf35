#include <algorithm>
#include <map>
#include <optional>
#include <ranges>
#include <set>
#include <utility>

#include "core/base/text.h"
#include "core/base/urls.h"
#include "tools/doctor/checks.h"
#include "tools/terminal/figures.h"

namespace metastore::tools::doctor {
namespace {

/// What happens if members differ in a flag.
constexpr std::pair<const char*, std::string_view> effects_of_settings[] = {
    {"quota-backend-bytes", "The smallest quota stops the writes of the whole cluster."},
    {"auto-compaction-retention", "Only the leader compacts, so an election changes how much history is kept."},
    {"heartbeat-interval", "Members may start elections although the leader is healthy."},
    {"election-timeout", "Elections come too early or too late, and the shortest lease differs by member."},
    {"pre-vote", "A member that was cut off can depose a healthy leader."},
    {"max-request-bytes", "A request succeeds at one member and fails at another."},
    {"max-txn-ops", "A transaction succeeds at one member and fails at another."},
    {"auth-token", "A token of one member is not valid at another."},
    {"prefix-quotas", "A write is refused at one member and accepted at another."},
    {"auto-disarm-nospace", "The alarm of a member without it stays, and stops the writes of the whole cluster."},
    {"auto-rejoin", "A damaged member may wait for a replacement that never comes."},
    {"limits", "A call succeeds at one member and fails at another."}};

class ClusterChecks {
 public:
  /// Requires: at least one page.
  ClusterChecks(const std::vector<Json>& pages, Diagnosis& diagnosis) : pages_(pages), diagnosis_(diagnosis) {}

  void run(Duration backup_age_max) {
    check_voters();
    check_alarms();
    check_settings();
    check_memory();
    check_history();
    check_backup(static_cast<std::uint64_t>(backup_age_max.milliseconds()));
  }

 private:
  void add(Level level, std::string_view check, std::string fact, std::string effect, std::string remedy) {
    diagnosis_.add("", {level, check, std::move(fact), std::move(effect), std::move(remedy)});
  }
  /// "1000 on m1,m2 and 5000 on m3". Empty if all members have the same.
  std::string differences(const auto& text_for) const {
    std::map<std::string, std::vector<std::string>> members;
    for (const Json& page : pages_) members[text_for(page)].push_back(own_name(page));
    std::string text;
    for (const auto& [value, names] : members)
      text += (text.empty() ? "" : " and ") + (value.empty() ? "unset" : value) + " on " + joined(names);
    return members.size() > 1 ? text : "";
  }
  /// The least of this figure. None if no member has it.
  std::optional<std::uint64_t> least(const char* name) const {
    std::optional<std::uint64_t> found;
    for (const Json& page : pages_) {
      if (member_of(page, name).is_number()) found = std::min(found.value_or(UINT64_MAX), number_of(page, name));
    }
    return found;
  }

  void check_voters() {
    std::size_t voters = 0;
    std::map<std::string, std::vector<std::string>> by_host;
    for (const Json& member : member_of(cluster_of(first_), "members")) {
      const std::string name = name_of(first_, text_of(member, "id"));
      if (member_of(member, "is_learner") == true) continue;
      ++voters;
      const Json& urls = member_of(member, "peer_urls");
      if (const auto url = parse_url(urls.empty() ? "" : text_of(urls.front())))
        by_host[url.value().host].push_back(name);
    }
    if (voters == 1) {
      add(Level::advice, "voters", "there is one voter", "Each restart or failure stops the store.",
          "Run three or five members on separate machines.");
    } else if (voters % 2 == 0) {
      add(voters == 2 ? Level::problem : Level::advice, "voters", "there are " + std::to_string(voters) + " voters",
          "They tolerate no more failures than " + std::to_string(voters - 1) + " would, and have more of them.",
          "Add or remove a voter.");
    }
    for (auto& [host, names] : by_host) {
      if (names.size() < 2) continue;
      std::sort(names.begin(), names.end());
      add(Level::advice, "machines", "the voters " + joined(names) + " have the one host " + host,
          "They fail together.", "Run them on separate machines.");
    }
  }

  void check_alarms() {
    for (const Json& page : pages_) {
      for (const Json& alarm : member_of(cluster_of(page), "alarms")) {
        const std::string type = text_of(alarm, "alarm");
        add(Level::problem, "alarm", name_of(page, text_of(alarm, "member_id")) + " has raised the alarm " + type,
            "The cluster refuses writes.",
            type == "NOSPACE" ? "Delete keys, compact and defragment. Then run 'etcdctl alarm disarm'."
                              : "Replace that member. Then run 'etcdctl alarm disarm'.");
      }
    }
  }

  void check_settings() {
    for (const auto& [flag, effect] : effects_of_settings) {
      const std::string text =
          differences([&](const Json& page) { return text_of(member_of(page, "settings"), flag); });
      if (text.empty()) continue;
      add(Level::problem, "settings", "--" + std::string(flag) + " is " + text, std::string(effect),
          "Give all members the same value, and restart one at a time.");
    }
    if (const std::string text = differences([](const Json& page) { return text_of(page, "version"); });
        !text.empty()) {
      add(Level::advice, "versions", "the version is " + text, "Features of the newer version stay off.",
          "Finish the upgrade.");
    }
  }

  void check_memory() {
    const auto limit_of = [](const Json& page) { return number_of(cluster_of(page), "memory_limit_bytes"); };
    const auto [low, high] = std::ranges::minmax(pages_ | std::views::transform(limit_of));
    // Machines of one size report slightly different memory.
    if (low >= high / 10 * 9) return;
    add(Level::problem, "settings",
        "the memory limit is " + differences([&](const Json& page) { return bytes_text(limit_of(page)); }),
        "The smallest member is full first, and then stops the writes of the whole cluster.",
        "Give all members the same --memory-limit.");
  }

  void check_history() {
    // Kubernetes compacts every five minutes, and other clients at least daily.
    constexpr std::uint64_t observed_ms_min = 900'000;
    constexpr std::uint64_t compaction_age_ms_max = 26 * 3'600'000;
    const auto compacts = [](const Json& page) {
      return text_of(member_of(page, "settings"), "auto-compaction-retention") != "0";
    };
    const std::optional<std::uint64_t> age = least("compaction_age_ms");
    if (std::ranges::any_of(pages_, compacts) || age.value_or(UINT64_MAX) <= compaction_age_ms_max) return;
    // Every member applies every compaction, so the one that has run longest knows.
    std::uint64_t observed = 0;
    for (const Json& page : pages_) observed = std::max(observed, number_of(page, "serving_age_ms"));
    const Json& cluster = cluster_of(first_);
    const std::uint64_t history = number_of(first_, "history_bytes");
    const std::uint64_t quota = number_of(cluster, "quota_bytes");
    const bool is_large = history > (quota > 0 ? quota : number_of(cluster, "memory_limit_bytes")) / 10;
    const bool has_never = number_of(cluster, "compact_revision") == 0;
    if (observed < observed_ms_min && !(has_never && is_large)) {
      diagnosis_.unchecked.try_emplace("whether a client compacts, because no member has run for 15 minutes");
      return;
    }
    const std::string since =
        has_never ? "it was never compacted" : "it was not compacted for " + age_text(age.value_or(observed));
    add(is_large ? Level::problem : Level::advice, "history",
        "the history has " + bytes_text(history) + ", and " + since,
        "It grows until the store is full, and then the cluster refuses writes.",
        "Set --auto-compaction-retention=1h on all members.");
  }

  void check_backup(std::uint64_t age_ms_max) {
    const std::optional<std::uint64_t> age = least("backup_age_ms");
    if (age.value_or(UINT64_MAX) <= age_ms_max) return;
    // Any member may have served one, and forgets it when it restarts.
    const std::uint64_t observed = least("serving_age_ms").value_or(0);
    if (pages_.size() < member_of(cluster_of(first_), "members").size()) {
      diagnosis_.unchecked.try_emplace("the last backup, which a missing member may have served");
    } else if (observed <= age_ms_max) {
      diagnosis_.unchecked.try_emplace("the last backup, because a member has run for only " + age_text(observed));
    } else {
      add(Level::problem, "backup",
          "no member has served a backup for " + age_text(std::min(age.value_or(observed), observed)),
          "A mistake or the loss of all disks would cost at least the writes of that time.",
          "Schedule 'metastore snapshot save', or raise --max-backup-age.");
    }
  }

  const std::vector<Json>& pages_;
  const Json& first_ = pages_.front();
  Diagnosis& diagnosis_;
};

/// Why a member has no page, if no failure of an endpoint says so.
std::optional<std::string> silence_of(const Json& member, const std::vector<std::string>& failures) {
  const Json& urls = member_of(member, "client_urls");
  if (urls.empty()) return "it has never started";
  const auto url = parse_url(text_of(urls.front()));
  const auto names_it = [&](const std::string& failure) { return failure.starts_with(to_string(url.value()) + ":"); };
  if (!url || std::ranges::any_of(failures, names_it)) return std::nullopt;
  return "another member answers at its client URL; give its own address in --endpoints";
}

}  // namespace

Diagnosis diagnose(const std::vector<EndpointAnswer>& answers, Duration backup_age_max) {
  Diagnosis diagnosis;
  std::vector<Json> pages;
  std::set<std::string> ids;
  const auto cluster_id = [](const Json& page) { return text_of(cluster_of(page), "cluster_id"); };
  for (const EndpointAnswer& answer : answers) {
    if (std::string failure = failure_of(answer); !failure.empty()) {
      diagnosis.failures.push_back(std::move(failure));
    } else if (Json page = parsed(answer); !pages.empty() && cluster_id(page) != cluster_id(pages.front())) {
      diagnosis.failures.push_back(answer.endpoint + ": it belongs to another cluster than " + own_name(pages.front()));
    } else if (ids.insert(id_of(page)).second) {
      pages.push_back(std::move(page));
    }
  }
  std::ranges::stable_sort(pages, {}, own_name);
  for (const Json& page : pages) {
    diagnosis.members.push_back(own_name(page));
    check_member(page, diagnosis);
  }
  if (pages.empty()) return diagnosis;
  for (const Json& member : member_of(cluster_of(pages.front()), "members")) {
    const std::string id = text_of(member, "id");
    if (const auto why = ids.contains(id) ? std::nullopt : silence_of(member, diagnosis.failures))
      diagnosis.failures.push_back(name_of(pages.front(), id) + ": " + *why);
  }
  ClusterChecks(pages, diagnosis).run(backup_age_max);
  return diagnosis;
}

}  // namespace metastore::tools::doctor
