// Asks other members who belongs to the cluster, before this member takes part in it. A joining member must learn the
// cluster's id, its own id and its peers. It asks all URLs at once, and again after a pause; the first useful answer
// counts. Answers are trusted, as the flags are that name the URLs.
#ifndef METASTORE_NET_PEER_PEER_INQUIRY_H_
#define METASTORE_NET_PEER_PEER_INQUIRY_H_

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/base/tagged.h"
#include "core/host/port/loop.h"
#include "core/host/port/network.h"
#include "net/peer/peer_address.h"
#include "net/peer/peer_codec.h"

namespace metastore::net {

/// What the request of an etcd member says about its cluster: the id, and the member that it calls. The roster has no
/// sender and no URLs. None for any other bytes.
std::optional<Roster> decode_etcd_call(BytesView request);
/// False if the roster came by HTTP, as such a call or as the page /members.
inline bool has_sender(const Roster& roster) { return roster.from.member != MemberId(); }

class PeerInquiry final : private port::Task {
 public:
  struct Subject {
    std::vector<std::string> urls;    ///< To ask.
    std::vector<std::string> wanted;  ///< Sorted peer URLs: an answer is useful if it has a member there.
    ClusterId cluster;                ///< An answer is useful if it comes from this cluster; 0: from any.
    Duration patience;                ///< The inquiry ends after this time without a useful answer.
    bool asks_again = true;           ///< False: it ends as soon as every URL has failed.
    /// Also asks for etcd's page /members. Its answer counts only once the other questions of a round have failed.
    bool asks_etcd = false;
    bool is_one_process = false;  ///< All URLs lead to one process, so it also ends if that process is no member yet.
    /// How long to ask again if a peer objects. It may only be slow to drop the wanted member's removed predecessor.
    /// Its objection stands until that same peer answers otherwise.
    Duration doubt = {};
  };

  /// Starts at once, and runs `done` once at the end. The ports and `done` outlive it.
  PeerInquiry(port::Loop& loop, PeerNetworks networks, Subject subject, port::Task& done);
  ~PeerInquiry();
  PeerInquiry(const PeerInquiry&) = delete;
  PeerInquiry& operator=(const PeerInquiry&) = delete;

  /// The useful answer, else the newest one. The member that gave it is among `peers`, with the URL that was asked.
  /// In an answer of etcd's, only the cluster of `from` is set, and members that have run have DataId::under_etcd().
  const std::optional<Roster>& roster() const {
    if (!objections_.empty()) return objections_.begin()->second;
    return !is_helpful(roster_) && page_ && (!roster_ || is_helpful(page_)) ? page_ : roster_;
  }
  /// How a process has answered that is no member yet.
  const std::optional<PeerIdentity>& waiting() const { return waiting_; }
  /// Why the last connection could not be opened. Empty if none has failed in that way.
  const std::string& failure() const { return failure_; }
  bool has_ended() const { return has_ended_; }

 private:
  class Question;
  friend class Question;

  void ask();
  void on_answered(Roster roster, const std::string& url);
  void on_members_page(Roster roster);
  void on_failed();
  bool is_helpful(const std::optional<Roster>& roster) const;
  /// Whether the answer lists the wanted member as started already.
  bool objects(const std::optional<Roster>& roster) const;
  /// Null if it is not listed.
  const Peer* wanted_in(const Roster& roster) const;
  /// Whether the answer from /members ends the inquiry.
  bool is_page_enough() const;
  Instant ends_at() const { return objections_.empty() ? ends_at_ : std::min(ends_at_, objected_at_ + subject_.doubt); }
  void end();
  void run() override;

  port::Loop& loop_;
  const PeerNetworks networks_;
  const Subject subject_;
  const Instant ends_at_;
  port::Task& done_;
  std::vector<std::unique_ptr<Question>> questions_;
  std::size_t open_ = 0;
  bool has_ended_ = false;
  std::optional<Roster> roster_;
  std::optional<Roster> page_;                            ///< From /members.
  std::map<MemberId, std::optional<Roster>> objections_;  ///< The answers that object, by their senders.
  Instant objected_at_;
  std::optional<PeerIdentity> waiting_;
  std::string failure_;
};

}  // namespace metastore::net

#endif  // METASTORE_NET_PEER_PEER_INQUIRY_H_
