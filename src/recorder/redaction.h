// Replaces the values in a trace by others of the same length. A first pass over the trace collects them. The
// replacements keep their order and equality and nothing else, so that comparisons and sorted lists come out as they
// did. Password hashes are replaced in the same way. The hosts of clients get numbers in place of their addresses.
#ifndef METASTORE_RECORDER_REDACTION_H_
#define METASTORE_RECORDER_REDACTION_H_

#include <map>
#include <set>
#include <string>

#include "core/replica/maintenance/state_hashes.h"
#include "core/replica/maintenance/state_vote.h"
#include "core/replica/replica.h"
#include "core/replica/snapshots/snapshot_sender.h"
#include "core/replica/stored/image_reader.h"

namespace metastore::recorder {

class Redaction {
 public:
  /// In the first pass: this member's state had this hash. A redacted replica has 0 in its place.
  void learn_own_hash(std::uint64_t hash) { hashes_[hash] = 0; }
  /// Ends the first pass.
  void decide();
  bool is_decided() const { return is_decided_; }
  std::size_t values() const { return values_.size(); }
  std::size_t password_hashes() const { return password_hashes_.size(); }
  std::size_t hosts() const { return hosts_.size(); }

  /// These collect in the first pass, and replace in the second.
  void apply(Config& config);
  void apply(auth::User& user) { replace(Message::password_hash, user.password_hash); }
  void apply(auth::Accounts& accounts) const;
  void apply(raft::Entry& entry) { in_command(entry.type, entry.data); }
  void apply(Proposal& proposal) { in_command(proposal.type, proposal.command); }
  void apply(ProposalForward& forward) { in_command(forward.type, forward.data); }
  void apply(ClientRequest& request) { in_request(request.method, request.message); }
  void apply(kv::Request& request);
  void apply(SnapshotPart& part);
  void apply(RowWriter& writer);
  void apply(ImageReader& reader);
  void apply(SnapshotSender::Transfer& transfer) const { transfer.checksum = is_decided_ ? 0 : transfer.checksum; }
  void apply(BackupRead& slice) const;
  void apply(StateHash& state) { in_hash(state.hash); }
  void apply(StateHashes::Point& point);
  void apply(StateVote::Point& point) const;
  void apply(mvcc::Digest& digest) const { digest.hash = is_decided_ ? 0 : digest.hash; }
  void apply(mvcc::HashOfKeys& keys) const { keys.hash = is_decided_ ? 0 : keys.hash; }
  /// For the value of a row of Table::records.
  Bytes in_record(BytesView row);
  /// "10.0.0.5:4312" becomes "host1:4312". Hosts are numbered in the order in which they appear.
  void in_address(Bytes& address);

 private:
  enum class Message : std::uint8_t {
    value,
    password_hash,
    base64_hash,
    rows,
    command,
    put,
    txn,
    compare,
    operation,
    key_value,
    user,
    user_add,
    password_change,
    cluster_version,
  };
  using Replacements = std::map<std::string, std::string, std::less<>>;

  static void decide(Replacements& replacements);
  void in_command(raft::EntryType type, Bytes& data);
  void in_request(kv::Method method, Bytes& message);
  void in_hash(std::uint64_t& hash);
  Bytes replaced(Message kind, BytesView bytes, std::size_t skipped = 0);
  void replace(Message kind, std::string& bytes) { replace(kind, bytes.data(), bytes.size(), 0); }
  void replace(Message kind, char* bytes, std::size_t size, int depth);
  /// These three return false if the bytes are broken.
  bool replace_in_base64(char* bytes, std::size_t size);
  bool replace_in_rows(char* bytes, std::size_t size);
  bool replace_in_fields(Message kind, char* bytes, std::size_t size, int depth);

  bool is_decided_ = false;
  Replacements values_;
  Replacements password_hashes_;
  std::map<std::uint64_t, std::uint64_t> hashes_;
  std::map<std::string, std::size_t> hosts_;
};

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_REDACTION_H_
