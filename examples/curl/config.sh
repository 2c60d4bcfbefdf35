#!/bin/bash
# Prints the key "config", and again whenever it changes.
# shellcheck source=examples/curl/store.sh
source "$(dirname "$0")/store.sh"

show='"config: " + if .version then .value // "" | @base64d else "(none)" end'
read=$(call kv/range "{\"key\": \"$(encode config)\"}")
jq -r ".kvs[0] | $show" <<<"$read"
curl -fsSN "$url/keys/config?watch" -H "Last-Event-ID: $(jq -r .header.revision <<<"$read")" |
  jq -Rr --unbuffered "select(startswith(\"data: \"))[6:] | fromjson | if .error then halt_error else $show end"
