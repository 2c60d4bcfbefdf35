#include "tools/top/top_command_asio.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "api/accounting/rates.h"
#include "api/grpc/grpc.h"
#include "tools/client/accounting_client_asio.h"
#include "tools/terminal/keyboard_posix.h"
#include "tools/top/top_screen.h"

namespace metastore::tools {
namespace {

/// The rows of a table, unless --rows or the terminal decides.
constexpr std::size_t usual_rows = 20;

struct TopCommand {
  ClientSettings client;
  bool asks_cluster = false;  ///< Also the other members, at their advertised URLs.
  bool writes_json = false;
  bool is_once = false;
  Duration interval;
  Duration window;
  std::uint64_t rows = 0;             ///< 0: as many as fit.
  std::optional<std::string> prefix;  ///< Its children are shown instead of the tables.
};

TopCommand top_command_of(cli::Arguments& flags) {
  static_assert(api::accounted_seconds == 300, "the longest window");
  return {.client = client_settings(flags),
          .asks_cluster = flags.is_on("cluster"),
          .writes_json = flags.writes_json(),
          .is_once = flags.is_on("once") || flags.writes_json(),
          .interval = flags.duration("interval", "1ms", "24h"),
          .window = flags.duration("window", "1s", "5m"),
          .rows = flags.number("rows", 0, 100),
          .prefix = flags.has("prefix") ? std::optional(api::percent_decode(flags.text("prefix"))) : std::nullopt};
}

/// Writes over the last screen, so that it does not flicker.
void draw(const std::vector<EndpointAnswer>& answers, std::size_t rows) {
  winsize size{};
  if (::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_row < 2 || size.ws_col < 2) size = {24, 80};
  std::vector<ScreenLine> lines = top_screen(answers, rows, size.ws_row - 1U);
  lines.resize(std::min<std::size_t>(lines.size(), size.ws_row - 1U));
  std::string text = "\x1b[H";
  for (const ScreenLine& line : lines) {
    text += (line.is_heading ? "\x1b[1m" : "") + first_columns(line.text, size.ws_col - 1U) + "\x1b[m\x1b[K\n";
  }
  std::fputs((text + "\x1b[J").c_str(), stdout);
  std::fflush(stdout);
}

}  // namespace

cli::Exit run_top_command(cli::Arguments& arguments) {
  const TopCommand command = top_command_of(arguments);
  if (arguments.mistake) return *arguments.mistake;
  const std::size_t rows = command.rows > 0 ? command.rows : usual_rows;
  // More than is shown, so that sums and shares are right.
  const std::string target = command.prefix
                                 ? "/accounting/keys?limit=500&prefix=" + url_encoded(*command.prefix)
                                 : "/accounting/top?limit=" + std::to_string(command.writes_json ? rows : 100) +
                                       "&seconds=" + std::to_string(command.window.milliseconds() / 1'000);
  AccountingClient client(command.client, command.asks_cluster);
  if (const auto opened = client.open(); !opened) return cli::failed(opened.error());

  std::vector<EndpointAnswer> answers = client.ask(target);
  cli::Exit exit;
  std::vector<EndpointAnswer> pages;
  for (const EndpointAnswer& answer : answers) {
    const std::string failure = failure_of(answer);
    if (failure.empty()) pages.push_back(answer);
    if (!failure.empty()) exit = {1, {}, exit.to_stderr + cli::failed(failure).to_stderr};
  }
  if (command.is_once || pages.empty() || ::isatty(STDOUT_FILENO) == 0) {
    if (command.writes_json) return {exit.status, top_json(answers), exit.to_stderr};
    for (const ScreenLine& line : top_screen(pages, rows, SIZE_MAX)) exit.to_stdout += line.text + "\n";
    return exit;
  }
  for (Keyboard keyboard;; answers = client.ask(target)) {
    draw(answers, rows);
    if (keyboard.wait_for('q', command.interval)) return {};
  }
}

}  // namespace metastore::tools
