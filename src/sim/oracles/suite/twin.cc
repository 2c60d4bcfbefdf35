#include "sim/oracles/suite/twin.h"

#include <bit>

#include "core/base/field_codec.h"
#include "recorder/block_reader.h"
#include "recorder/block_writer.h"

namespace metastore::sim {

std::string Twin::on_boot(const Replica& original, const explain::TracePoint& at) {
  end_checking();
  replica_.reset();
  loads_at_ = turns_ + prng_.below(200 + turns_ / 4);
  return cluster_ != nullptr && original.can_be_saved() ? load(original, {at.wall, at.now, events_}) : "";
}

void Twin::end_checking() {
  if (oracles_) checked_ = checked_ + oracles_->checked();
  oracles_.reset();
}

std::string Twin::on_input(const Input& input, BytesView encoded) {
  Input decoded;
  Decoder in(encoded);
  read_value(in, decoded);
  if (!in.ok() || !in.at_end() || decoded != input) return "an input does not decode to itself: " + describe(input);
  if (replica_ != nullptr) replica_->step(decoded, effects_);
  if (cluster_ != nullptr) inputs_.push_back(std::move(decoded));
  return "";
}

std::string Twin::on_effects(const Effects& effects, const Replica& original, WallTime wall) {
  const std::vector<Input> inputs = std::exchange(inputs_, {});
  const explain::TracePoint first{wall, inputs.empty() ? Instant() : inputs.front().now, events_ + 1};
  events_ += inputs.size();
  if (replica_ != nullptr) {
    ++compared_;
    effects_.log_lines = effects.log_lines;
    if (effects_ != effects)
      return "a loaded replica emits\n" + describe(effects_) + "in place of\n" + describe(effects);
    effects_ = {};
    if (oracles_ && !finding_) {
      dialogue_.on_turn(*replica_, inputs, effects, first);
      finding_ = oracles_->on_turn(inputs, effects, first);
    }
  }
  const bool is_due = (is_loaded_ && ++turns_ >= loads_at_) || (cluster_ != nullptr && replica_ == nullptr);
  return is_due && original.can_be_saved() ? load(original, {wall, first.now, events_}) : "";
}

std::string Twin::load(const Replica& original, const explain::TracePoint& at) {
  end_checking();
  ++loads_;
  // Ever more rarely, because a load takes longer as the state grows.
  loads_at_ = turns_ + prng_.below(200 + turns_);
  const recorder::Block anchor = recorder::BlockWriter().anchor(original);
  recorder::LogEntries log;
  if (std::has_single_bit(loads_) && !recorder::can_skip(anchor, log)) return "a saved state does not have its shapes";
  recorder::AnchorLoader loader(recorder::head_of(original), anchor, log);
  if (const auto status = recorder::visit_records(original.store(), loader); !status) return status.error().message();
  auto loaded = loader.load();
  if (!loaded) return "a saved state cannot be loaded: " + loaded.error();
  replica_ = std::move(loaded).value();
  if (checks_invariants_) replica_->check_invariants();
  if (cluster_ == nullptr) return "";
  dialogue_.on_anchor(*replica_, at);
  oracles_.emplace(*replica_, dialogue_, at, *cluster_, source_);
  return "";
}

void Twin::count(Counts& counts) const {
  counts.add("judged: twin, states saved and loaded", loads_);
  counts.add("judged: twin, turns compared", compared_);
  if (cluster_ == nullptr) return;
  const RecordingOracles::Checked checked = oracles_ ? checked_ + oracles_->checked() : checked_;
  counts.add("judged: recordings, entries", checked.entries);
  counts.add("judged: recordings, replies", checked.replies);
  counts.add("judged: recordings, watch events", checked.events);
}

}  // namespace metastore::sim
