# shellcheck shell=bash
# What the tests in the guest share. A test ends at its first failing command.
set -eEu
trap 'echo "${BASH_SOURCE[0]:-}:$LINENO (${FUNCNAME[*]:-}) fails: $BASH_COMMAND" >&2' ERR
trap '(($? == 0)) || journalctl -n 25 -o cat | cut -c -300' EXIT

not() { ! "$@"; }
equal() { [[ $1 == "$2" ]] || { echo "expected '$1', got '$2'"; false; }; }
prints() { "${@:2}" 2>&1 | grep -e "$1" >/dev/null; }  # PATTERN COMMAND...

eventually() {  # COMMAND...
  local deadline=$((SECONDS + 120))
  until "$@"; do
    ((SECONDS < deadline)) || return
    sleep 1
  done
}

put() { etcdctl --command-timeout=60s put greeting "$1" >/dev/null; }
holds() { equal "$1" "$(etcdctl --command-timeout=60s get greeting --print-value-only)"; }

block() {  # PAGE HEADING [NUMBER]: prints a code block of that section of the docs
  awk -v heading="## $2" -v wanted="${3:-1}" '
    /^## / { in_section = $0 == heading }
    in_section && /^ *```/ { ++fences; next }
    fences == 2 * wanted - 1 { print; found = 1 }
    END { exit !found }' "/root/docs/$1.md"
}

follow() {  # PAGE HEADING [NUMBER]: runs that block
  local commands
  commands=$(block "$@")
  # Following a log would never end.
  eval "${commands//journalctl -fu/journalctl -n 1 -u}"
}
