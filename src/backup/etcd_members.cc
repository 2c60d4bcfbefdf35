#include "backup/etcd_members.h"

#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "backup/etcd_schema.h"
#include "core/base/crc32c.h"
#include "core/kv/fields.h"
#include "core/kv/message.h"
#include "core/proto/field_numbers.h"
#include "core/replica/stored/conf_change.h"
#include "storage/wal_segment.h"

namespace metastore::backup {
namespace {

// The v2 store is a tree of nodes. A directory has "Children" by name, a key has a "Value".
using Json = nlohmann::json;

/// Null if there is no such field.
const Json* field_of(const Json* node, const char* name) {
  if (node == nullptr || !node->is_object()) return nullptr;
  const auto found = node->find(name);
  return found == node->end() ? nullptr : &*found;
}

const Json* child_of(const Json* node, const char* name) { return field_of(field_of(node, "Children"), name); }

std::vector<std::pair<std::optional<MemberId>, const Json*>> children_by_id(const Json* node) {
  std::vector<std::pair<std::optional<MemberId>, const Json*>> all;
  const Json* children = field_of(node, "Children");
  if (children == nullptr || !children->is_object()) return all;
  for (const auto& item : children->items()) all.emplace_back(decode_member_key(item.key()), &item.value());
  return all;
}

V2Keys keys_below(const Json* root) {
  V2Keys keys;
  for (std::vector<std::pair<std::string, const Json*>> left = {{"", root}}; !left.empty();) {
    const std::string path = std::move(left.back().first);
    const Json* node = left.back().second;
    left.pop_back();
    const auto text = [node](const char* name) {
      const Json* field = field_of(node, name);
      return field != nullptr && field->is_string() ? field->get_ref<const std::string&>() : std::string();
    };
    if (const Json* children = field_of(node, "Children"); children != nullptr && children->is_object()) {
      for (const auto& item : children->items()) left.emplace_back(path + "/" + item.key(), &item.value());
    } else if (node != root) {
      keys.restore(path, text("Value"), text("ExpireTime"));
    }
  }
  return keys;
}

/// Makes the node at `path`, and the directories above it.
Json& make_node(Json& root, const std::vector<std::string>& path) {
  Json* node = &root;
  std::string joined;
  for (const std::string& name : path) {
    node = &(*node)["Children"][name];
    (*node)["Path"] = joined += "/" + name;
  }
  return *node;
}

std::string text_of(const Json& json) { return json.dump(-1, ' ', false, Json::error_handler_t::replace); }

std::string v2_store_of(const Members& members, const std::string& cluster_version) {
  Json root = {{"Path", "/"}};
  make_node(root, {"1"})["Children"] = Json::object();
  make_node(root, {"0", "version"})["Value"] = cluster_version;
  for (const auto& [id, member] : members.all()) {
    make_node(root, {"0", "members", member_key(id), "raftAttributes"})["Value"] =
        text_of({{"peerURLs", member.peer_urls}, {"isLearner", member.is_learner}});
    make_node(root, {"0", "members", member_key(id), "attributes"})["Value"] =
        text_of({{"name", member.name}, {"clientURLs", member.client_urls}});
  }
  for (const MemberId id : members.removed()) make_node(root, {"0", "removed_members", member_key(id)})["Value"] = "";
  return text_of({{"Root", root}, {"CurrentVersion", 2}});
}

}  // namespace

std::optional<SnapFile> decode_snap_file(BytesView bytes) {
  std::uint32_t crc = 0;
  BytesView snapshot;
  BytesView store;
  BytesView metadata;
  SnapFile file;
  if (!kv::read_fields(bytes, kv::field(proto::SnapFile::crc, crc), kv::field(proto::SnapFile::data, snapshot)) ||
      crc != crc32c_extend(0, snapshot) ||
      !kv::read_fields(snapshot, kv::field(proto::Snapshot::data, store),
                       kv::field(proto::Snapshot::metadata, metadata)) ||
      !kv::read_fields(metadata, kv::field(proto::SnapshotMetadata::index, file.index))) {
    return std::nullopt;
  }
  const Json json = Json::parse(store, nullptr, false);
  const Json* cluster = child_of(field_of(&json, "Root"), "0");
  for (const auto& [id, node] : children_by_id(child_of(cluster, "members"))) {
    if (!id) return std::nullopt;
    Member member{.id = *id};
    for (const char* name : {"raftAttributes", "attributes"}) {
      const Json* value = field_of(child_of(node, name), "Value");
      if (value == nullptr) continue;
      if (!value->is_string() || !read_etcd_json(value->get_ref<const std::string&>(), member)) return std::nullopt;
    }
    file.members.restore(std::move(member));
  }
  for (const auto& [id, node] : children_by_id(child_of(cluster, "removed_members"))) {
    if (!id) return std::nullopt;
    file.members.restore_removed(*id);
  }
  if (file.members.all().empty()) return std::nullopt;
  file.v2_keys = keys_below(child_of(field_of(&json, "Root"), "1"));
  return file;
}

Bytes encode_snap_file(const raft::Mark& mark, const Members& members, const std::string& cluster_version) {
  const std::string store = v2_store_of(members, cluster_version);
  const Bytes snapshot = kv::build_message([&](auto& out) {
    out.text(proto::Snapshot::data, store);
    out.message(proto::Snapshot::metadata, [&] {
      out.message(proto::SnapshotMetadata::conf_state, [&] {
        for (const MemberId id : mark.conf_state.voters) out.varint(proto::ConfState::voters, id);
        for (const MemberId id : mark.conf_state.learners) out.varint(proto::ConfState::learners, id);
      });
      out.varint(proto::SnapshotMetadata::index, mark.index);
      out.varint(proto::SnapshotMetadata::term, mark.term);
    });
  });
  return kv::build_message([&](auto& out) {
    out.varint(proto::SnapFile::crc, crc32c_extend(0, snapshot.view()));
    out.text(proto::SnapFile::data, snapshot.view());
  });
}

std::string snap_file_name(const raft::Mark& mark) {
  // It has the form of a segment's name, with the term as the first number.
  const std::string name = storage::file_name({mark.term.value(), mark.index});
  return name.substr(0, name.find('.')) + ".snap";
}

raft::ConfState conf_state_of(const Members& members) {
  raft::ConfState conf_state;
  for (const auto& [id, member] : members.all()) {
    (member.is_learner ? conf_state.learners : conf_state.voters).push_back(id);
  }
  return conf_state;
}

std::string conf_state_json(const raft::ConfState& conf_state) {
  Json json = {{"auto_leave", false}};
  for (const MemberId id : conf_state.voters) json["voters"].push_back(id.value());
  for (const MemberId id : conf_state.learners) json["learners"].push_back(id.value());
  return text_of(json);
}

}  // namespace metastore::backup
