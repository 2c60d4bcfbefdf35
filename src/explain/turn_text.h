// The inputs and effects of a recorded turn as lines of text, with requests, replies and events decoded. A message
// that is sent in parts is shown whole in the turn of its last part.
#ifndef METASTORE_EXPLAIN_TURN_TEXT_H_
#define METASTORE_EXPLAIN_TURN_TEXT_H_

#include <string>

#include "explain/dialogue.h"

namespace metastore::explain {

/// Without its time. The replica tells whose token it has, and the method of its stream.
std::string input_text(const Input& input, const Replica& replica);
/// Each line ends with a line break. Requires: the dialogue has seen this turn last.
std::string effects_text(Effects effects, const Dialogue& dialogue);
/// Like visible(), but it keeps the line breaks.
std::string visible_lines(std::string_view lines);
/// "put a=b" or "delete a".
std::string change_text(const Trail::Change& change);

}  // namespace metastore::explain

#endif  // METASTORE_EXPLAIN_TURN_TEXT_H_
