#include "recorder/state_json.h"

#include "core/base/field_codec.h"
#include "core/base/text.h"
#include "core/raft/state.h"
#include "core/replica/parts.h"

namespace metastore::recorder {
namespace {

class StateJson {
 public:
  explicit StateJson(const mvcc::Values& values) : values_(values) {}

  template <typename T>
  void add(const T& value) {
    if constexpr (std::is_same_v<T, bool>) {
      word(value ? "true" : "false");
    } else if constexpr (std::is_same_v<T, raft::Role> || std::is_same_v<T, MemberId>) {
      text(raft::describe(value));
    } else if constexpr (std::is_same_v<T, ErrorCode> || std::is_same_v<T, kv::Method>) {
      text(name(value));
    } else if constexpr (std::is_enum_v<T>) {
      add(static_cast<std::int64_t>(value));
    } else if constexpr (IsNumber<T>) {
      word(std::to_string(value));
    } else if constexpr (IsTagged<T>) {
      add(value.value());
    } else if constexpr (IsTime<T>) {
      add(value.nanoseconds());
    } else if constexpr (IsText<T> || std::is_same_v<T, BytesView>) {
      text({value.data(), value.size()});
    } else if constexpr (IsOptional<T> || IsOwner<T>) {
      value ? add(*value) : word("null");
    } else if constexpr (IsVariant<T>) {
      visit([this](const auto& held) { this->add(held); }, value);
    } else if constexpr (IsPair<T>) {
      open('[');
      add(value.first);
      add(value.second);
      close(']');
    } else if constexpr (IsList<T>) {
      open('[');
      for (const auto& item : value) add(item);
      close(']');
    } else if constexpr (std::is_empty_v<T>) {
      word("{}");
    } else if constexpr (std::is_same_v<T, mvcc::Record>) {
      (*this)("key, value, create_revision, mod_revision, version, lease", value.key(), values_.recall_value(value),
              value.create_revision(), value.mod_revision(), value.version(), value.lease());
    } else {
      Fields::visit(value, *this);
    }
  }
  void operator()(std::string_view names, const auto&... fields) {
    open('{');
    ((key(names), add(fields)), ...);
    close('}');
  }
  std::string take() {
    close('\n');
    out_.pop_back();
    return std::move(out_);
  }

 private:
  void word(std::string_view value) { out_.append(value) += ','; }
  void text(std::string_view value) { word(json_string(value, JsonStyle::bytes)); }
  void key(std::string_view& names) {
    const std::string_view first = take_field_name(names);
    out_.append(json_string(first.substr(0, first.find_last_not_of('_') + 1), JsonStyle::bytes)) += ':';
  }
  void open(char bracket) { out_ += bracket; }
  void close(char bracket) {
    if (out_.ends_with(',')) out_.pop_back();
    word({&bracket, 1});
  }

  const mvcc::Values& values_;
  std::string out_;
};

}  // namespace

std::string state_json(const Replica& replica) {
  std::vector<mvcc::Record> keys;
  replica.store().range(mvcc::KeyRange::all(), replica.store().current_revision(), [&keys](mvcc::Record record) {
    keys.push_back(record);
    return true;
  });
  const lease::Lessor& lessor = replica.applier().lessor();
  std::map<LeaseId, std::vector<std::string>> leased_keys;
  for (const LeaseId id : lessor.list()) {
    const std::vector<BytesView> attached = lessor.keys(id).value();
    leased_keys[id].assign(attached.begin(), attached.end());
  }
  StateJson json(replica.store().values());
  json("config, replica, keys, leased_keys", replica.config(), replica, keys, leased_keys);
  return json.take();
}

}  // namespace metastore::recorder
