# shellcheck shell=bash
# What the examples share: the key API and the JSON gateway, with curl and jq.
set -euo pipefail
url=http://${ENDPOINT:-127.0.0.1:2379}

fail() { echo "$1" >&2; exit 1; }
encode() { printf %s "$1" | base64 | tr -d '\n'; }
escape() { jq -rn --arg key "$1" '$key | @uri'; }
call() { curl -fsS "$url/v3/$1" -d "${@:2}"; }  # ROUTE JSON [OPTION...]

wait_for_change() {  # PREFIX REVISION
  local line
  while read -r line && [[ $line != event:* ]]; do :; done \
    < <(exec curl -fsSN "$url/keys/$1?prefix&watch" -H "Last-Event-ID: $2")
  kill $! 2>/dev/null || true
}

keep_alive() {
  while sleep 3 && kill -0 $$; do
    call lease/keepalive "{\"ID\": $lease}" --max-time 5 | jq -e .result.TTL || kill -USR1 $$
  done
}

end_session() {
  jobs -pr | xargs -r kill || true
  curl -sS -o /dev/null "$url/v3/lease/revoke" -d "{\"ID\": $lease}"
}

# Sets $lease, and keeps it alive in the background. The script ends if that fails. The lease's keys end with it.
begin_session() {
  lease=$(call lease/grant '{"TTL": 15}' | jq -r .ID)
  keep_alive >/dev/null &
  trap end_session EXIT
  trap 'fail "the lease is lost"' USR1
}
