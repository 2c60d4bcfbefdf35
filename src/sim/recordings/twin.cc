#include "sim/recordings/twin.h"

#include "core/base/field_codec.h"
#include "recorder/block_reader.h"
#include "recorder/block_writer.h"

namespace metastore::sim {

void Twin::on_boot() {
  replica_.reset();
  loads_at_ = turns_ + prng_.below(200 + turns_ / 4);
}

std::string Twin::on_input(const Input& input, BytesView encoded) {
  Input decoded;
  Decoder in(encoded);
  read_value(in, decoded);
  if (!in.ok() || !in.at_end() || decoded != input) return "an input does not decode to itself: " + describe(input);
  if (replica_ != nullptr) replica_->step(decoded, effects_);
  return "";
}

std::string Twin::on_effects(const Effects& effects, const Replica& original) {
  if (replica_ != nullptr) {
    ++compared_;
    effects_.log_lines = effects.log_lines;
    if (effects_ != effects)
      return "a loaded replica emits\n" + describe(effects_) + "in place of\n" + describe(effects);
    effects_ = {};
  }
  return is_loaded_ && ++turns_ >= loads_at_ && original.can_be_saved() ? load(original) : "";
}

std::string Twin::load(const Replica& original) {
  ++loads_;
  // Ever more rarely, because a load takes longer as the state grows.
  loads_at_ = turns_ + prng_.below(200 + turns_);
  recorder::AnchorLoader loader(recorder::head_of(original));
  if (const auto status = recorder::visit_records(original.store(), loader); !status) return status.error().message;
  auto loaded = loader.load(recorder::BlockWriter().anchor(original), {});
  if (!loaded) return "a saved state cannot be loaded: " + loaded.error();
  replica_ = std::move(loaded).value();
  replica_->check_invariants();
  return "";
}

void Twin::count(Counts& counts) const {
  counts.add("judged: twin, states saved and loaded", loads_);
  counts.add("judged: twin, turns compared", compared_);
}

}  // namespace metastore::sim
