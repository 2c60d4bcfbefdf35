#!/bin/bash
# discovery.sh ADDRESS registers an address for as long as it runs. Without one, it lists those that are alive.
# shellcheck source=examples/curl/store.sh
source "$(dirname "$0")/store.sh"

if (($# == 0)); then
  curl -fsS "$url/keys/services/?prefix" | jq -r '.value // "" | @base64d'
  exit
fi
begin_session
curl -fsS -X PUT "$url/keys/services/$(escape "$1")?lease=$lease" --data-raw "$1"
echo "registered $1"
wait $!
