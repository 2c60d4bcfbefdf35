// Reads single keys from the terminal at standard input, without an echo. It restores the terminal's mode at the end,
// also if a signal ends the process. A process in the background or without a terminal reads nothing.
#ifndef METASTORE_TOOLS_TERMINAL_KEYBOARD_POSIX_H_
#define METASTORE_TOOLS_TERMINAL_KEYBOARD_POSIX_H_

#include "core/base/time.h"

namespace metastore::tools {

/// At most one may exist.
class Keyboard {
 public:
  Keyboard();
  ~Keyboard();
  Keyboard(const Keyboard&) = delete;
  Keyboard& operator=(const Keyboard&) = delete;

  /// Returns true as soon as `key` is pressed, or false after `time`.
  bool wait_for(char key, Duration time);

 private:
  bool has_input_ = true;
};

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_TERMINAL_KEYBOARD_POSIX_H_
