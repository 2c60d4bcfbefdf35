#include <optional>
#include <utility>

#include "core/raft/wire_codec.h"

namespace metastore::raft {

void encode(Encoder& out, const ConfState& state) { Writer{out}.put(&state); }

std::optional<ConfState> decode_conf_state(Decoder& in) {
  ConfState state;
  Reader reader{in};
  reader.get(&state);
  in = reader;
  return in.ok() ? std::optional(std::move(state)) : std::nullopt;
}

}  // namespace metastore::raft
