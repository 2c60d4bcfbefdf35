#!/bin/bash
# election.sh NAME waits until it is elected, and leads until it is stopped.
# shellcheck source=examples/curl/store.sh
source "$(dirname "$0")/store.sh"

(($# == 1)) || fail 'usage: election.sh NAME'
begin_session
call election/campaign "{\"name\": \"$(encode leader)\", \"lease\": $lease, \"value\": \"$(encode "$1")\"}" >/dev/null
echo "$1 leads"
wait $!
