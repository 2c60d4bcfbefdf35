#include "sim/oracles/storage/defragments.h"

#include <utility>

namespace metastore::sim {
namespace {

struct RowSearch final : port::RowVisitor {
  explicit RowSearch(BytesView key) : wanted(key) {}
  BytesView first_key() const override { return wanted; }
  bool wants_more() const override { return !has_row; }
  port::StorageStatus row(BytesView key, BytesView) override {
    has_row = true;
    is_found = key == wanted;
    return Done{};
  }

  BytesView wanted;
  bool has_row = false;
  bool is_found = false;
};

}  // namespace

void DefragmentOracle::on_booted() {
  last_erased_ = due_ = "";
  finished_at_.reset();
}

void DefragmentOracle::fail(std::string what) const {
  subject_.verdict.fail({Oracle::defragment_frees, subject_.world.now(), std::move(what)});
}

void DefragmentOracle::on_input(const Input& input) {
  const auto* done = get_if<Defragmented>(&input.event);
  if (done == nullptr || !done->failure.empty()) return;
  finished_at_ = subject_.replica().status().applied_index;
  if (due_.empty() || subject_.member->checkpointer() == nullptr) return;
  ++checked_;
  RowSearch search(due_);
  if (subject_.member->checkpointer()->jobs().engine->read(Table::records, search).ok() && search.is_found)
    fail("the engine has a compacted record after a Defragment");
}

void DefragmentOracle::on_turn(const ReplicaStatus& status, const Effects& effects) {
  const bool is_unchanged = std::exchange(finished_at_, std::nullopt) == status.applied_index &&
                            !subject_.replica().applier().is_half_applied();
  if (is_unchanged && status.size_bytes > std::max(status.size_in_use_bytes, in_use_bytes_))
    fail("dbSize stays high after a Defragment");
  in_use_bytes_ = status.size_in_use_bytes;
  if (effects.checkpoint) {
    const BytesView rows = effects.checkpoint->rows.view();
    RowReader erases(rows.substr(rows.size() - effects.checkpoint->erases_bytes));
    while (const std::optional<Row> erase = erases.next()) last_erased_ = erase->key;
  }
  if (effects.defragment) due_ = last_erased_;
  // A snapshot replaces the engine's file.
  if (!effects.image_steps.empty()) last_erased_ = due_ = "";
}

}  // namespace metastore::sim
