#include "tools/terminal/keyboard_posix.h"

#include <poll.h>
#include <termios.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <csignal>
#include <optional>

namespace metastore::tools {
namespace {

constexpr std::array terminal_signals = {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGTSTP};
std::array<struct sigaction, NSIG> former_actions;
std::optional<termios> former_mode;

/// A job in the background is stopped if it reads from its terminal, or changes the mode.
bool owns_terminal() {
  const pid_t foreground = ::tcgetpgrp(STDIN_FILENO);
  return foreground < 0 || foreground == ::getpgrp();
}

bool read_single_keys() {
  termios mode{};
  if (!owns_terminal() || ::tcgetattr(STDIN_FILENO, &mode) != 0) return false;
  if (!former_mode) former_mode = mode;
  mode.c_lflag &= ~tcflag_t{ICANON | ECHO};
  mode.c_cc[VMIN] = 1;
  return ::tcsetattr(STDIN_FILENO, TCSANOW, &mode) == 0;
}

/// It fails only if the terminal is gone.
void restore_mode() {
  if (former_mode && owns_terminal()) ::tcsetattr(STDIN_FILENO, TCSANOW, &*former_mode);
}

/// Passes the signal on to its former action. That returns if the signal is ignored, or a stopped job continues.
extern "C" void restore_mode_and_raise(int number) {
  restore_mode();
  struct sigaction own{};
  ::sigaction(number, &former_actions[number], &own);
  std::raise(number);
  ::sigaction(number, &own, nullptr);
}

}  // namespace

Keyboard::Keyboard() {
  struct sigaction action{};
  action.sa_handler = restore_mode_and_raise;
  action.sa_flags = SA_NODEFER | SA_RESTART;
  for (const int number : terminal_signals) ::sigaction(number, &action, &former_actions[number]);
  read_single_keys();
}

Keyboard::~Keyboard() {
  restore_mode();
  for (const int number : terminal_signals) ::sigaction(number, &former_actions[number], nullptr);
}

bool Keyboard::wait_for(char key, Duration time) {
  using Clock = std::chrono::steady_clock;
  const auto end = Clock::now() + std::chrono::nanoseconds(time.nanoseconds());
  for (auto now = Clock::now(); now < end; now = Clock::now()) {
    // poll() ignores a negative descriptor, and only waits.
    pollfd input{has_input_ && read_single_keys() ? STDIN_FILENO : -1, POLLIN, 0};
    if (::poll(&input, 1, static_cast<int>(std::chrono::ceil<std::chrono::milliseconds>(end - now).count())) <= 0)
      continue;
    char pressed = 0;
    has_input_ = ::read(STDIN_FILENO, &pressed, 1) == 1;
    if (pressed == key) return true;
  }
  return false;
}

}  // namespace metastore::tools
